package job

import (
	"cmp"
	"context"
	"slices"
	"time"

	"halorun/internal/rankstats"
	"halorun/internal/sleep"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// Load is what a host did for a job.
type Load struct {
	Threads    int     `json:"threads"`
	CPUSeconds float64 `json:"cpu_seconds"`
	// BusySeconds and WaitSeconds are means over the threads. Their sum is the time of the host's ranks.
	BusySeconds   float64 `json:"busy_seconds"`
	WaitSeconds   float64 `json:"wait_seconds"`
	DiskSeconds   float64 `json:"disk_seconds"`
	BytesSent     int64   `json:"bytes_sent"`
	BytesReceived int64   `json:"bytes_received"`
	Share         float64 `json:"share"` // of all computed rows, or of the pixels of many images

	steps rankstats.Seconds // sums over threads
}

// process is a member of a job, with its last result.
type process struct {
	ranks.Result
	rank    int
	host    string
	threads int          // 0 for a head that is not a rank
	ended   time.Time    // when the launcher got the result; zero for a lost member
	lost    *roster.Lost // nil for the last member of a rank
}

// busy returns for how many seconds the threads worked, as a sum. The times of the steps do not show
// that, since all except computing include other waits.
func (p *process) busy() float64 { return max(p.Seconds.Compute, p.runnable()) }

// runnable returns for how many seconds the threads ran or waited for a processor. QueuedSeconds also
// counts threads of the Go runtime, so it is capped at StalledSeconds for each worker thread.
func (p *process) runnable() float64 {
	return p.CPUSeconds + min(p.QueuedSeconds, float64(max(1, p.threads))*p.StalledSeconds)
}

// IdleCodeSeconds returns the part of the threads' busy time in which user code needed no processor, as
// when it waits for a GPU.
func (r *Report) IdleCodeSeconds() float64 { return r.figures.idleCode }

// processesOf returns the members that a rank has had. lostOn has the hosts of replaced members.
func processesOf(rank *roster.RankResult, lostOn map[uint32]string) (all []process) {
	add := func(host string, result []byte, ended time.Time, lost *roster.Lost) {
		if len(result) > 0 { // a rank that failed early has none
			all = append(all, process{*decodeResult(result), rank.Rank, host, rank.Threads, ended, lost})
		}
	}
	for _, lost := range rank.Lost {
		add(cmp.Or(lostOn[lost.Member], rank.Host), lost.Result, time.Time{}, &lost)
	}
	add(rank.Host, rank.Result, rank.Ended, nil)
	return all
}

// watchUsage samples the usage of this process until stop is called, which returns it.
func watchUsage(ctx context.Context) (stop func() rankstats.Usage) {
	before := ranks.OwnUsage()
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		began := time.Now()
		for sleep.For(ctx, 250*time.Millisecond+min(time.Since(began)/3, 2*time.Second)) {
			ranks.OwnUsage()
		}
	}()
	return func() rankstats.Usage {
		cancel()
		return ranks.OwnUsage().Minus(before)
	}
}

// addLoads sets the loads of the hosts. own is the usage of the launcher, whose children are ssh and the
// ranks on the head.
func (r *Report) addLoads(own rankstats.Usage) {
	work := func(p *process) float64 {
		if r.Images != nil {
			return float64(p.DecodedPixels)
		}
		return float64(cmp.Or(p.Computed, p.Rows))
	}
	var longest, all float64
	on := make(map[string][]process)
	for _, p := range r.processes {
		longest, all, on[p.host] = max(longest, p.AgeSeconds), all+work(&p), append(on[p.host], p)
	}
	longest = min(longest, own.AgeSeconds)
	for i := range r.Hosts {
		h := &r.Hosts[i]
		var sum rankstats.Report
		var busy, present, oldest float64
		for _, p := range on[h.Host] {
			if r.Epochs == 1 {
				p.AgeSeconds = longest // a rank that ends early waits for the others
			}
			if r.figures.code && r.Images == nil { // one thread waits while the code has the cores of all
				p.Seconds.Compute = min(p.Seconds.Compute, p.AgeSeconds) * float64(max(1, p.threads))
			}
			sum.Add(&p.Report)
			h.CPUSeconds += p.CPUSeconds
			h.DiskSeconds = max(h.DiskSeconds, p.DiskSeconds)
			h.Share += work(&p) / max(1, all)
			offered := p.AgeSeconds * float64(max(1, p.threads))
			busy, present, oldest = busy+min(p.busy(), offered), present+offered, max(oldest, p.AgeSeconds)
			h.Threads += p.threads
			if r.figures.code {
				r.figures.idleCode += min(p.busy(), offered) - min(p.runnable(), offered)
			}
		}
		if present > 0 {
			h.BusySeconds = oldest * (busy / present)
			h.WaitSeconds = oldest - h.BusySeconds
		}
		h.BytesSent, h.BytesReceived, h.steps = sum.BytesSent, sum.BytesReceived, sum.Seconds
		delete(on, h.Host) // a host that came back is listed again
	}
	if len(r.Hosts) == 0 {
		return
	}
	head := &r.Hosts[0]
	r.figures.seconds = own.AgeSeconds
	byCPU := slices.SortedFunc(slices.Values(r.processes), func(a, b process) int { return cmp.Compare(b.CPUSeconds, a.CPUSeconds) })
	r.figures.headLeads = len(byCPU) > 1 && byCPU[0].host == head.Host && byCPU[0].CPUSeconds > 2*byCPU[1].CPUSeconds
	head.CPUSeconds, head.DiskSeconds = max(head.CPUSeconds, own.CPUSeconds), max(head.DiskSeconds, own.DiskSeconds, r.opening)
	if r.Images != nil { // the launcher is the other end of each rank's link
		head.BytesSent, head.BytesReceived = 0, 0
		for _, h := range r.Hosts[1:] {
			head.BytesSent, head.BytesReceived = head.BytesSent+h.BytesReceived, head.BytesReceived+h.BytesSent
		}
	}
}

package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/launcher/roster"
)

// The limits of a job. Scripts rely on their names.
const (
	LimitComputing = "computing"
	LimitDecoding  = "decoding" // in one place
	LimitEncoding  = "encoding" // in one place
	LimitDisk      = "disk"
	LimitNetwork   = "network"
	LimitSlowHost  = "slow_host"
	LimitStart     = "start"
)

// Verdict says what kept a job from ending sooner.
type Verdict struct {
	Limit     string  `json:"limit"`      // "" unless ranks ran to the end
	LimitHost string  `json:"limit_host"` // "" if the limit is not on one host
	Waited    float64 `json:"waited"`     // the part of their time that hosts waited, except the busiest
}

// figures are all that a Verdict depends on.
type figures struct {
	hosts     []HostReport // the head comes first
	serial    bool         // one thread must decode all of INPUT
	gzipped   bool         // the head may inflate INPUT for all hosts
	whole     bool         // one thread must encode all of OUTPUT
	joined    bool         // OUTPUT is a video, of which the head may encode more than its share
	headLeads bool         // a process on the head has used over twice the CPU time of any other
	code      bool         // the job has python or exec, whose time depends on the content of a block
	seconds   float64      // of the whole job
	idleCode  float64      // see Report.IdleCodeSeconds
}

const (
	muchTime  = 1.0 / 3 // waiting for this part of the time needs an explanation
	mostTime  = 0.6     // what takes this part of the time is an explanation
	slowSpeed = 0.7     // of the usual host
	slowLoss  = 0.05    // the part of all hosts' speed that slow ones must cost, if nobody waits for them
	// In a shorter job, speeds and waits are mostly chance.
	leastSeconds = 1
	longSeconds  = 5
	// With fewer bytes a second, the head has only coordinated.
	leastTraffic = 50e3
)

func (l *Load) seconds() float64 { return l.BusySeconds + l.WaitSeconds }

// part returns seconds as a part of the host's time.
func (l *Load) part(seconds float64) float64 { return seconds / max(l.seconds(), 1e-9) }

// threadSeconds returns the busy time as a sum over threads.
func (l *Load) threadSeconds() float64 { return l.BusySeconds * float64(max(1, l.Threads)) }

// verdict names the limit. The network cannot be observed, so it is what remains if all other hosts
// waited for a head that was held up by nothing else.
func (f figures) verdict() Verdict {
	workers := slices.DeleteFunc(slices.Clone(f.hosts), func(h HostReport) bool { return h.Threads == 0 })
	if len(workers) == 0 {
		return Verdict{}
	}
	head, waited := f.hosts[0], waitedPart(workers)
	is := func(limit, host string) Verdict { return Verdict{limit, host, waited} }
	slow, loss := slowest(workers, f.code)
	disk := slices.MaxFunc(f.hosts, func(a, b HostReport) int { return cmp.Compare(a.DiskSeconds, b.DiskSeconds) })
	blocked := head.steps.Write - head.threadSeconds() // at pipes, which the kernel does not count as disks
	// The head was mostly busy, and spent much time outside the operations, presumably in codecs.
	coding := head.part(head.threadSeconds()-head.steps.Compute) > muchTime && head.part(head.threadSeconds()) > mostTime
	// Other hosts had ranks, and each of those hosts waited for much of its time.
	starved := slices.ContainsFunc(f.hosts[1:], func(h HostReport) bool { return h.Threads > 0 }) &&
		!slices.ContainsFunc(f.hosts[1:], func(h HostReport) bool { return h.part(h.BusySeconds) > 1-muchTime })
	servesThem := starved && head.part(float64(head.BytesSent+head.BytesReceived)) > leastTraffic
	alone := head.part(f.headAlone())
	switch {
	case head.DiskSeconds > max(leastSeconds, head.seconds()): // mostly before ranks began
		return is(LimitDisk, head.Host)
	case loginSeconds(f.hosts) > max(leastSeconds, head.seconds()), f.waitsForLogins():
		return is(LimitStart, "")
	case f.joined && (alone > mostTime || f.headLeads):
		return is(LimitEncoding, head.Host)
	case waited < muchTime && loss < slowLoss:
		return is(LimitComputing, "")
	case waited < muchTime:
		return is(LimitSlowHost, slow)
	case head.part(max(head.DiskSeconds, blocked)) > waited*mostTime:
		return is(LimitDisk, head.Host)
	case disk.part(disk.DiskSeconds) > mostTime:
		return is(LimitDisk, disk.Host)
	case slow != "" && slow != head.Host:
		return is(LimitSlowHost, slow)
	case coding && f.whole && head.steps.Write > head.steps.Read:
		return is(LimitEncoding, head.Host)
	case coding && f.serial, f.gzipped && alone > muchTime:
		return is(LimitDecoding, head.Host)
	case slow != "" && !servesThem:
		return is(LimitSlowHost, slow)
	case head.seconds() < leastSeconds:
		return is(LimitStart, "")
	case servesThem && alone > mostTime, f.onlyHeadWorks():
		return is(LimitComputing, head.Host)
	case f.code && head.part(head.steps.Compute)/float64(max(1, head.Threads)) > mostTime:
		return is(LimitComputing, "")
	case servesThem:
		return is(LimitNetwork, head.Host)
	}
	return is(LimitComputing, "")
}

// waitsForLogins reports whether the logins took most of the job's time, and longer than any host worked meanwhile.
func (f figures) waitsForLogins() bool {
	login := loginSeconds(f.hosts[1:])
	return login > f.seconds/2 && f.seconds > 0 && !slices.ContainsFunc(f.hosts, func(h HostReport) bool { return h.BusySeconds > login })
}

// onlyHeadWorks reports whether the plan has left all rows to a head that has the files, since sending them would not pay.
func (f figures) onlyHeadWorks() bool {
	if len(f.hosts) < 2 {
		return false
	}
	head := f.hosts[0]
	return head.Share > 0.99 && !f.code && head.part(float64(head.BytesSent)) < leastTraffic
}

// headAlone returns for how many seconds the head worked for the other hosts, beyond its share as a
// rank. It is 0 unless that was more than the work of their average thread.
func (f figures) headAlone() float64 {
	var others Load
	for _, h := range f.hosts[1:] {
		others.Threads += h.Threads
		others.Share += h.Share
		others.CPUSeconds += h.CPUSeconds
		others.BusySeconds += h.threadSeconds()
	}
	if others.Share == 0 || others.CPUSeconds == 0 {
		return 0
	}

	head := f.hosts[0]
	cpu := head.CPUSeconds - head.Share*others.CPUSeconds/others.Share
	if cpu < others.CPUSeconds/float64(others.Threads) {
		return 0
	}
	return cpu * max(1, others.BusySeconds/others.CPUSeconds) // under a quota, a CPU second takes longer
}

// loginSeconds returns the seconds until all hosts had answered. Sending the program happens once,
// and does not count.
func loginSeconds(hosts []HostReport) (seconds float64) {
	for _, h := range hosts {
		if h.SentBytes == 0 && !h.Fetched {
			seconds = max(seconds, h.ConnectSeconds)
		}
	}
	return seconds
}

// waitedPart returns the part of their time that hosts waited. Of several hosts, the busiest does not
// count: the others may have waited for it.
func waitedPart(hosts []HostReport) float64 {
	hosts = slices.SortedFunc(slices.Values(hosts), func(a, b HostReport) int { return cmp.Compare(a.BusySeconds, b.BusySeconds) })
	var sum Load
	for _, h := range hosts[:max(1, len(hosts)-1)] {
		sum.BusySeconds += h.BusySeconds
		sum.WaitSeconds += h.WaitSeconds
	}
	return sum.part(sum.WaitSeconds)
}

// slowest returns the slowest of the busy hosts that are much slower than usual, or "", and the part of
// all hosts' speed that they cost.
func slowest(hosts []HostReport, code bool) (name string, loss float64) {
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(h HostReport) bool { return h.Share == 0 || h.BusySeconds == 0 })
	relative := func(of func(HostReport) float64) func(HostReport) float64 {
		var all []float64
		for _, h := range hosts {
			all = append(all, of(h))
		}
		slices.Sort(all)
		return func(h HostReport) float64 { return of(h) / all[len(all)/2] }
	}
	// Each measure is relative to the median host: work per busy second, work per second in the
	// operations, and CPU time per busy second.
	speed := relative(func(h HostReport) float64 { return h.Share / h.threadSeconds() })
	operations := relative(func(h HostReport) float64 { return h.Share / h.steps.Compute })
	granted := relative(func(h HostReport) float64 { return h.CPUSeconds / h.threadSeconds() })
	least := slowSpeed
	for _, h := range hosts {
		// Fewer rows a second are no proof: some rows are harder to decode, and the head serves files.
		proven := granted(h) < slowSpeed || !h.Local && !code && operations(h) < slowSpeed
		if s := speed(h); s < slowSpeed && proven && h.BusySeconds >= leastSeconds && h.part(h.BusySeconds) > mostTime {
			loss += (1 - s) / float64(len(hosts))
			if s < least {
				name, least = h.Host, s
			}
		}
	}
	return name, loss
}

// DecodingRemedy says what helps against LimitDecoding.
func DecodingRemedy(input string) string {
	if input == "-" || strings.HasPrefix(input, "/dev/") { // a pipe cannot be read again
		input = "INPUT"
	}
	command := readable.Shell("halorun", "convert", "--block", "512", storage.Public(input), "tiled.tif")
	return "INPUT has only one decoder; convert it once to a file that all ranks can decode: " + command
}

// Remedy returns a line that says why hosts mostly waited and what helps. It is "" if they did not, and
// for a job shorter than leastSeconds. On one host, only a decoder that limits a long job gets a line.
func (r *Report) Remedy() string {
	switch {
	case len(r.Hosts) == 1 && len(r.processes) > 1 && !r.figures.headLeads: // ranks may have waited for cores
		return ""
	case r.Limit == LimitDecoding && (r.Hosts[0].seconds() >= longSeconds || len(r.Hosts) > 1 && r.Hosts[0].seconds() >= leastSeconds):
		return fmt.Sprintf("ranks waited %.0f%% of the time for %s: %s", 100*r.Waited, r.LimitHost, DecodingRemedy(r.Input.Path))
	case len(r.Hosts) < 2 || r.Hosts[0].seconds() < leastSeconds:
		return ""
	case r.Limit == LimitStart:
		return fmt.Sprintf("logging in to the hosts took %.0f s, longer than the work; use fewer hosts, or a head with more cores", loginSeconds(r.Hosts))
	case r.Waited <= 0.5:
		return ""
	case slices.ContainsFunc(r.Events, func(e roster.Event) bool { return e.Cause == roster.Slow }): // its line has the reason
		return ""
	}
	head, why := r.Hosts[0], "the work has too few parts for them; use fewer hosts"
	if r.figures.code && r.Images == nil {
		why += ", or a smaller block"
	}
	switch r.Limit {
	case LimitComputing:
		if r.LimitHost != "" {
			why = "the processor of " + r.LimitHost + " is busy serving them; use a shared folder or a faster head"
		}
		if r.figures.onlyHeadWorks() {
			why = r.LimitHost + " computes these rows sooner than it sends them; put INPUT and OUTPUT in a shared folder or a store"
		}
	case LimitEncoding:
		why = "only " + r.LimitHost + " can encode OUTPUT; write TIFF, PNG or JPEG, which all hosts can encode"
		if r.figures.joined {
			why = r.LimitHost + " has encoded most of the video; give all hosts its PyAV, or use fewer hosts for a short video"
		}
	case LimitDisk:
		why = "the disk or pipe of " + r.LimitHost + " is the limit; use a faster disk or compressed files"
	case LimitNetwork: // either end of a link may be the slow one
		why = fmt.Sprintf("the network between %s and the other hosts is the limit (%s/s); %s",
			r.LimitHost, readable.Bytes(head.part(float64(head.BytesSent+head.BytesReceived))), r.networkRemedy())
	case LimitSlowHost:
		why = "host " + r.LimitHost + " is slow; leave it out or give it fewer slots"
	}
	return fmt.Sprintf("hosts waited %.0f%% of the time: %s", 100*r.Waited, why)
}

// networkRemedy says what would take bytes off the head's link.
func (r *Report) networkRemedy() string {
	head := r.Hosts[0]
	switch {
	case head.BytesReceived > 2*head.BytesSent:
		return "write OUTPUT to a shared folder or a store, compress it more, or leave out hosts with slow links"
	case r.figures.serial:
		return DecodingRemedy(r.Input.Path)
	}
	return "put INPUT and OUTPUT in a shared folder or a store, or leave out hosts with slow links"
}

// IsLong reports whether a job took so long that its Remedy belongs in a log, too.
func (r *Report) IsLong() bool { return len(r.Hosts) > 1 && r.figures.seconds >= 2*longSeconds }

package scaling

import (
	"slices"

	"halorun/job"
)

func imageOf(p job.ImageReport) Image {
	return Image{Width: p.Width, Height: p.Height, Channels: p.Channels, Depth: p.Depth, Format: p.Format, Codec: p.Codec}
}

// runOf extracts a run from a job's report.
func runOf(r *job.Report) (run Run) {
	run.Ranks, run.Wall, run.Restarts = r.Size, r.WallSeconds, r.Restarts
	n := float64(len(r.Ranks))
	most, sum := 0.0, 0.0
	mean, slowest := run.steps.Steps(), run.slowest.Steps()
	for _, rank := range r.Ranks {
		seconds := Steps{rank.Seconds} // sums over threads, except for the start
		for i, s := range seconds.Steps() {
			a := *s
			if s != &seconds.Start { // the threads share the start
				a /= float64(max(1, rank.Threads))
			}
			*mean[i] += a / n
			*slowest[i] = max(*slowest[i], a)
		}
		most, sum = max(most, rank.Seconds.Compute), sum+rank.Seconds.Compute
		run.Bytes += rank.BytesSent
		run.mostBytes = max(run.mostBytes, rank.BytesSent+rank.BytesReceived)
	}
	if sum > 0 {
		run.Imbalance = most/(sum/n) - 1
	}
	// A head that is a separate process reads and writes for all ranks.
	if h := r.Head; h != nil {
		seconds := Steps{h.Seconds}
		for i, s := range seconds.Steps() {
			*slowest[i] = max(*slowest[i], *s)
		}
		run.Bytes += h.BytesSent
		run.mostBytes = max(run.mostBytes, h.BytesSent+h.BytesReceived)
	}
	run.addCPU(r)
	run.timeline = r.Timeline()
	if r.Serial() {
		run.rawBytes = imageOf(r.Input).bytes() - float64(r.BytesBefore)
	}
	return run
}

// addCPU adds the figures about processors. They leave out the launcher and ssh, which empty jobs measure.
func (run *Run) addCPU(r *job.Report) {
	all, on := r.Ranks, make(map[string]float64)
	if r.Head != nil {
		all = append(slices.Clip(all), *r.Head)
	}
	for _, rank := range all {
		run.CPU, run.mostCPU = run.CPU+rank.CPUSeconds, max(run.mostCPU, rank.CPUSeconds)
		run.decoded += float64(rank.DecodedPixels)
		on[rank.Host] += rank.CPUSeconds
	}
	run.Limit, run.LimitHost, run.spread = r.Limit, r.LimitHost, len(on) > 1
	run.idleCode = r.IdleCodeSeconds()
	for _, h := range r.Hosts {
		run.busy += h.BusySeconds * float64(max(1, h.Threads))
		if h.Local {
			run.disk, run.serving = h.DiskSeconds, max(0, on[h.Host]-h.Share*ratio(run.CPU-on[h.Host], 1-h.Share))
		}
	}
}

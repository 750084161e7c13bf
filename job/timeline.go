package job

import (
	"slices"
)

// Span is the time in which a rank had tiles or images. Scripts rely on its JSON names.
type Span struct {
	Rank int `json:"rank"`
	// From and To are seconds since the job began.
	From float64 `json:"from"`
	To   float64 `json:"to"`
	// For so many seconds of that, a thread has waited for the head, and for other ranks, disks or
	// stores.
	Head    float64 `json:"head"`
	Waiting float64 `json:"waiting"`
}

// Timeline returns the spans of the ranks that have ended the job.
func (r *Report) Timeline() (all []Span) {
	for _, p := range r.processes {
		if p.threads == 0 || p.ended.IsZero() {
			continue
		}

		// The clocks of hosts differ, so a process reports only its age.
		born := p.ended.Sub(r.began).Seconds() - p.AgeSeconds
		length := max(0, p.Worked.Until-p.Seconds.Start)
		s := Span{Rank: p.rank, From: born + p.Seconds.Start}
		s.To = s.From + length

		// Ranks also wait in the background while they compute.
		threads := float64(p.threads)
		if r.figures.code && r.Images == nil { // one thread waits while the code has the cores of all
			threads = 1
		}
		working := min(p.Seconds.Read+p.Seconds.Compute+p.Seconds.Checkpoint+p.Seconds.Write, p.busy())
		waits := p.Worked.ForHead + p.Worked.ForOthers
		idle := max(0, length-working/threads)
		if waits > 0 {
			s.Head = min(p.Worked.ForHead/threads, idle*p.Worked.ForHead/waits)
		}
		s.Waiting = idle - s.Head
		// An earlier launch, such as that of a trial call, belongs to the start.
		all = slices.DeleteFunc(all, func(earlier Span) bool { return earlier.Rank == s.Rank })
		all = append(all, s)
	}
	return all
}

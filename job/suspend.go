package job

import (
	"time"

	"halorun/launcher/roster"
)

// handleSuspend answers Suspend until stop is called. It is needed while no ranks run; later the
// launcher answers.
func (r *run) handleSuspend() (stop func()) {
	quit, ended := make(chan struct{}), make(chan []roster.Event)
	go func() {
		var events []roster.Event
		for {
			select {
			case pause := <-r.Suspend: // nil if jobs cannot be suspended
				events = append(events, roster.Event{Time: time.Now(), Kind: roster.JobSuspended, Rank: roster.AgentRank, What: "suspended"})
				pause()
			case <-quit:
				ended <- events
				return
			}
		}
	}()
	return func() {
		close(quit)
		r.report.Events = append(r.report.Events, <-ended...)
	}
}

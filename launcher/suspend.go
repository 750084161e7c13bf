package launcher

import (
	"context"
	"time"

	"halorun/launcher/control"
	"halorun/launcher/roster"
)

// suspendTime is how long the agents may take to stop their ranks.
const suspendTime = time.Second

// pausing is the state of a suspension, as the launcher knows it.
type pausing struct {
	stopped func()                 // called when the ranks have stopped
	waiting map[*agentProcess]bool // agents that have not answered; nil before Suspend is sent
	due     *time.Timer            // fires when all have answered, or have had their time
}

func (p *pausing) ready(a *agentProcess) {
	if p != nil && p.waiting[a] {
		delete(p.waiting, a)
		if len(p.waiting) == 0 {
			p.due.Reset(0)
		}
	}
}

// ranksStopped returns a channel that fires when a suspension has stopped the ranks. It stops them
// once all are connected, because connecting ranks would take a pause for a failure.
func (j *job) ranksStopped() <-chan time.Time {
	p := j.pause
	if p == nil || (p.waiting == nil && (!j.roster.Connected() || j.roster.AwaitsVerdicts())) {
		return nil
	}
	if p.waiting == nil {
		p.waiting, p.due = make(map[*agentProcess]bool), time.NewTimer(suspendTime)
		for _, a := range j.running() {
			p.waiting[a] = true
			a.patience.Store(0)
			a.out.Post(&control.Suspend{})
		}
	}
	return p.due.C
}

// awaitResume calls the function that waits for the end of the suspension, and then continues the
// ranks.
func (j *job) awaitResume(ctx context.Context) {
	began := time.Now()
	j.event(ctx, roster.Event{Time: began, Kind: roster.JobSuspended, Rank: roster.AgentRank, What: "suspended"})
	j.pause.stopped()
	j.pause = nil
	j.event(ctx, roster.Event{Time: time.Now(), Kind: roster.JobResumed, Rank: roster.AgentRank, What: "resumed after " + time.Since(began).Round(time.Millisecond).String()})
	for _, a := range j.running() {
		a.patience.Store(int64(j.config.Heartbeat))
		a.out.Post(&control.Resume{})
	}
}

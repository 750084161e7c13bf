package launcher

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/roster"
)

// step gives the roster inputs and does its actions. It returns nil unless the job ends or waits for its commit.
func (j *job) step(ctx context.Context, inputs ...roster.Input) *roster.End {
	actions := j.roster.Step(time.Now(), inputs...)
	if slices.ContainsFunc(actions, changesHosts) {
		j.config.Fleet.update(j.roster.Hosts()...) // before events and answers tell of it
	}
	j.noteStart(ctx)
	if j.config.Waiting != nil {
		j.config.Waiting(j.roster.Standstill())
	}
	return j.do(ctx, actions)
}

func (j *job) do(ctx context.Context, actions []roster.Action) *roster.End {
	c := j.config
	for i, action := range actions {
		switch a := action.(type) {
		case roster.Send:
			j.send(j.agents[a.Host], a.Message)
		case roster.Reach:
			j.reach(ctx, a)
		case roster.Dismiss:
			j.dismiss(a)
		case roster.Answer:
			a.Ticket.(*ticket).answer(a.Err)
		case roster.Event:
			j.event(ctx, a)
		case roster.Attached: // the agent drops messages for a rank that it has not started yet
			if link := j.links.get(a.Member); link != nil {
				j.ending.Go(func() { c.Serve(a.Member, link) })
			}
		case roster.Vacated:
			j.links.close(a.Member, a.Err)
			j.tunnels.Remove(a.Member)
		case roster.Printed:
			if c.Lines != nil {
				j.reporter.report(ctx, func() { c.Lines(a.Rank, a.Label, a.Stream, a.Line) })
			}
		case roster.Progressed:
			if c.Progress != nil {
				j.reporter.reportLatest(a.Member, func() { c.Progress(a.Rank, a.Member, a.Label, a.Result) })
			}
		case roster.HeadLost:
			if a.PID > 0 { // its agent may have ended before it
				platform.AwaitEnd(a.PID, process.KillTime)
			}
			if c.HeadLost != nil {
				c.HeadLost()
			}
		case roster.HeadInterrupted:
			if c.HeadInterrupted != nil {
				c.HeadInterrupted(a.Why)
			}
		case roster.Commit:
			j.afterCommit = actions[i+1:]
			return new(roster.End)
		case roster.End:
			return &a
		}
	}
	return nil
}

// changesHosts reports whether an action may come with a new state of a host.
func changesHosts(action roster.Action) bool {
	switch a := action.(type) {
	case roster.Event, roster.Answer, roster.Reach:
		return true
	case roster.Send:
		_, starts := a.Message.(*control.Start)
		return starts
	}
	return false
}

// send completes a Start with the job's description and the epoch's key.
func (j *job) send(a *agentProcess, m control.Message) {
	if s, ok := m.(*control.Start); ok {
		if s.Epoch != j.epoch {
			j.epoch, j.key = s.Epoch, make([]byte, 32)
			rand.Read(j.key) // never fails
		}
		if stop := j.checks[a.id]; stop != nil && slices.ContainsFunc(s.Ranks, func(r control.Assigned) bool { return r.Rank < s.Size }) {
			stop() // the ranks need its memory and its GPU
		}
		c := j.config
		s.Key, s.Job, s.Threads, s.Spec, s.Args = j.key, c.Job, c.Threads, c.Spec, c.RankArgs
		s.Env, s.Dir, s.Bind, s.NoticeURL = c.Env, c.Dir, c.Bind, c.NoticeURL
		s.Unsplit = c.Unsplit
		if !a.local && !a.started {
			s.Ended, a.started = j.ended(), true
		}
		for _, r := range s.Ranks {
			j.tunnels.Add(r.Member, a.out.Post)
			if c.Serve != nil {
				j.links.open(r.Member, a.Conn)
			}
		}
	}
	a.out.Post(m)
}

// reach starts an agent in the background.
func (j *job) reach(ctx context.Context, r roster.Reach) {
	via := j.transportTo(r.Entry)
	if t, ok := r.Ticket.(*ticket); ok && t.offered != nil {
		via, t.offered = *t.offered, nil
	}
	j.reaching++
	go func() {
		out := reached{Reach: r}
		if r.Host == j.head {
			out.agent, out.err = j.local(ctx, r.Entry)
		} else {
			out.agent, out.err = j.remote(ctx, r.Entry, via)
		}
		j.reached <- out
	}()
}

func (j *job) dismiss(d roster.Dismiss) {
	a := j.agents[d.Host]
	delete(j.agents, d.Host)
	switch {
	case d.Lost: // its ranks end as well: by the kernel here, elsewhere by the end of the stream
		j.ending.Go(func() { a.end(0) })
	case a.relayed.inUse():
		j.relaying = append(j.relaying, a)
		a.out.Post(new(control.Start)) // ends its ranks
	default:
		a.out.Post(&control.Stop{Refused: notice.Quote(d.Refused)})
		j.ending.Go(func() { a.end(stopTime) })
	}
}

func (j *job) event(ctx context.Context, e roster.Event) {
	if e.Kind == roster.HostLeft && slices.ContainsFunc(j.relaying, func(a *agentProcess) bool { return a.host.Name == e.Host }) {
		e.Action = "it runs no ranks, but the connections to other hosts still pass through it"
	}
	j.result.Events = append(j.result.Events, e)
	if j.config.Events != nil {
		j.reporter.report(ctx, func() { j.config.Events(e) })
	}
}

package launcher

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"syscall"
	"time"

	"halorun/launcher/control"
)

// handle handles a message from an agent. An error means that the message is invalid.
func (j *job) handle(ctx context.Context, e event) error {
	switch m := e.message.(type) {
	case *control.Started:
		return j.withMember(e, m.Member, func(r *member) { j.started(r, m) })
	case *control.Attached:
		return j.withMember(e, m.Member, func(r *member) { j.hasAttached(r) })
	case *control.Fence:
		return j.withCurrentMember(e, m.Member, m.Epoch, func(r *member) { j.cameToFence(r, m) })
	case *control.Joined:
		return j.withCurrentMember(e, m.Member, m.Epoch, func(r *member) { j.hasJoined(r) })
	case *control.Suspended:
		j.pause.ready(e.from)
		return nil
	case *control.Line:
		return j.withMember(e, m.Member, func(r *member) { j.printed(ctx, r, m) })
	case *control.Progress:
		return j.withMember(e, m.Member, func(r *member) { j.progressed(r, m.Result) })
	case *control.Drained:
		return j.withMember(e, m.Member, func(r *member) {
			r.drained, r.seat.MaxRSSBytes = true, m.MaxRSSBytes
			j.progressed(r, m.Result)
		})
	case *control.Interruption:
		j.interrupted(ctx, e.from, m.Why)
		return nil
	case *control.Warning:
		j.notice(ctx, "host %s: %s", e.from.host.Name, m.Text)
		return nil
	case *control.Stuck:
		return j.withCurrentMember(e, m.Member, m.Epoch, func(r *member) { j.addComplaint(r, m) })
	case *control.Finished:
		return j.withMember(e, m.Member, func(r *member) { j.rankFinished(ctx, r, m) })
	case *control.Exited:
		return j.withMember(e, m.Member, func(r *member) { j.rankExited(ctx, r, m) })
	}
	return fmt.Errorf("unexpected message %T", e.message)
}

// withMember calls f with a member, which must belong to the agent that sent e. It ignores members
// that have been replaced.
func (j *job) withMember(e event, id uint32, f func(*member)) error {
	m := j.members[id]
	if m == nil || m.agent != e.from {
		return fmt.Errorf("message about member %d of another host", id)
	}
	if m.seat.member == m {
		f(m)
	}
	return nil
}

// withCurrentMember is withMember for messages that only matter in their own epoch.
func (j *job) withCurrentMember(e event, id, epoch uint32, f func(*member)) error {
	return j.withMember(e, id, func(m *member) {
		if epoch == j.epoch && !j.broken {
			f(m)
		}
	})
}

func (j *job) started(r *member, m *control.Started) {
	r.seat.PID, r.seat.CPUs = m.PID, m.CPUs
	if r.seat == j.headSeat {
		j.headPID = m.PID
	}
}

func (j *job) hasAttached(r *member) {
	delete(j.unstarted, r.agent)
	// The agent drops messages for a rank that it has not started yet.
	if f := j.config.Serve; f != nil && !r.attached {
		j.serving.Go(func() { f(r.id, r.link) })
	}
	r.attached = true
}

func (j *job) cameToFence(r *member, m *control.Fence) {
	if !r.atFence {
		r.atFence = true
		j.atFence++
	}
	maps.Copy(j.put, m.Values)
}

// resetFence prepares the next fence.
func (j *job) resetFence() {
	j.linked = j.linked || j.put[linkedKey] != nil
	j.atFence, j.put = 0, make(map[string][]byte)
	for _, m := range j.current {
		m.atFence = false
	}
}

func (j *job) hasJoined(r *member) {
	if r.joined {
		return
	}
	r.joined = true
	if j.joined++; j.joined == len(j.current) {
		j.recovered()
	}
}

func (j *job) printed(ctx context.Context, r *member, m *control.Line) {
	if j.config.Lines != nil {
		rank, host := r.seat.Rank, r.seat.Host
		j.reporter.report(ctx, func() { j.config.Lines(rank, host, m.Stream, string(m.Text)) })
	}
}

func (j *job) progressed(r *member, result []byte) {
	r.result = result
	if f := j.config.Progress; f != nil {
		rank, id, host := r.seat.Rank, r.id, r.seat.Host
		j.reporter.reportLatest(id, func() { f(rank, id, host, result) })
	}
}

func (j *job) rankFinished(ctx context.Context, r *member, m *control.Finished) {
	if r.finished || m.Epoch != j.epoch && (m.Status == 0 || m.Consequence) {
		return
	}
	r.finished = true
	if !j.broken {
		j.finished++
	}
	s := r.seat
	s.Result, s.MaxRSSBytes = m.Result, max(s.MaxRSSBytes, m.MaxRSSBytes)
	j.progressed(r, m.Result)
	if m.Status != 0 {
		j.failed(ctx, r, &RankFailed{Rank: s.Rank, Host: s.Host, Status: m.Status, Message: m.Message}, m.Consequence)
	}
}

func (j *job) rankExited(ctx context.Context, r *member, m *control.Exited) {
	if r.exited {
		return
	}
	r.exited = true
	if !j.broken {
		j.exited++
	}
	s := r.seat
	s.Status, s.Signal = m.Status, syscall.Signal(m.Signal)
	if s.MaxRSSBytes == 0 {
		s.MaxRSSBytes = m.MaxRSSBytes
	}
	how, cause := howEnded(s.Status, s.Signal), causeOfEnd(s.Signal)
	switch {
	case m.Memory:
		cause, how = OutOfMemory, "was killed by the kernel because memory ran out"
	case m.Hung != 0:
		cause, how = Silent, fmt.Sprintf("hung and was killed: no sign of life for %v", time.Duration(m.Hung))
	}
	switch {
	case m.Error != "":
		j.notStarted(ctx, r, errors.New(m.Error))
	case r.finished && !j.broken:
		// Its result counts, not how the process exited.
	case !r.attached:
		j.notStarted(ctx, r, fmt.Errorf("the process %s", how))
	default:
		if m.Memory && j.config.MaxRestarts > 0 && j.shrunk != j.epoch {
			j.shrunk = j.epoch // only once, however many of its ranks were killed
			j.shrink++
		}
		j.lose(ctx, r, &RankDied{Rank: s.Rank, Host: s.Host, Cause: cause, How: how})
	}
}

// notStarted handles a member whose process did not start. In the first epoch that ends the job,
// because another attempt would most likely fail as well.
func (j *job) notStarted(ctx context.Context, m *member, err error) {
	start := &StartError{Rank: m.seat.Rank, Host: m.seat.Host, Err: err}
	if j.epoch == firstEpoch || j.config.MaxRestarts == 0 {
		j.failed(ctx, m, start, false)
		return
	}
	j.unstarted[m.agent]++
	j.lose(ctx, m, start)
}

// failed handles a rank's failure. Failures after the first one, and failures because the job is
// being stopped, are not events.
func (j *job) failed(ctx context.Context, r *member, err error, consequence bool) {
	switch {
	case j.stopping || j.released || j.failure != nil:
		return
	case r.seat.arrival != nil:
		j.refuse(ctx, r.seat.arrival, err)
		return
	case !consequence:
		j.failure = err
	case j.consequence == nil && !j.broken:
		j.consequence = err
	default:
		return
	}
	s := r.seat
	j.event(ctx, Event{Time: time.Now(), Kind: JobFailed, Cause: causeOf(err), Member: r.id, Rank: s.Rank, Host: s.Host, What: err.Error(), Action: "the job ends"})
}

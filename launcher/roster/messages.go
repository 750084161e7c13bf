package roster

import (
	"cmp"
	"fmt"
	"syscall"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

func (in Received) apply(r *Roster) {
	h := r.hosts.all[in.Host]
	h.heard++
	if err := r.receive(h, in.Message); err != nil {
		Invalid(in.Host, err).apply(r)
	}
}

// Invalid returns the loss of an agent that has broken the protocol.
func Invalid(host int, why error) Disconnected {
	return Disconnected{host, Nonsense, notice.Textf("is lost: its agent sent an invalid message: %v", why)}
}

// receive returns an error if the message is invalid.
func (r *Roster) receive(h *host, message control.Message) error {
	switch message := message.(type) {
	case *control.Pong:
		return nil
	case *control.Interruption:
		r.interrupted(h, message.Why)
		return nil
	}
	id := control.MemberOf(message)
	if id == nil {
		return fmt.Errorf("unexpected message %T", message)
	}
	if int64(*id) >= int64(len(r.seats.members)) || r.seats.members[*id].host != h {
		return fmt.Errorf("message about member %d of another host", *id)
	}
	if m := r.seats.members[*id]; m.seat.member == m { // otherwise it has been replaced
		r.hear(m, message)
	}
	return nil
}

// hear handles a message about a member.
func (r *Roster) hear(m *member, message control.Message) {
	s, e := m.seat, &r.epoch
	current := func(epoch uint32) bool { return epoch == e.number && !e.broken && !r.stopping }
	switch message := message.(type) {
	case *control.Started:
		s.PID, s.CPUs = message.PID, message.CPUs
		r.awaitStart()
		if s == r.seats.head {
			r.seats.headPID = message.PID
		}
	case *control.Attached:
		if !m.attached {
			m.attached, m.attachedAt = true, r.now
			m.host.unstarted, m.host.reaches = 0, 0
			r.awaitStart()
			r.do(Attached{m.Who})
		}
	case *control.Fence:
		if !current(message.Epoch) {
			return
		}
		if table := e.fence(m, message.Values); table != nil {
			r.toAgents(table)
		}
	case *control.Joined:
		if current(message.Epoch) && e.pass(m, joined) && e.allHave(joined) {
			for _, s := range r.seats.all {
				s.settle(r.now)
			}
			r.noteRanks()
			r.linksWork()
		}
	case *control.Stuck:
		if current(message.Epoch) {
			e.complain(m, message, r.now)
		}
	case *control.Activity:
		r.answered(m, message)
	case *control.Loading:
		r.loading(m, message.Files)
	case *control.CutOff:
		r.detoured(m, message.Why)
	case *control.Stalled:
		r.stalled(m, message)
	case *control.Called:
		r.called(m, message)
	case *control.Piece:
		r.passPiece(m, message)
	case *control.Retried:
		r.retried(m, message)
	case *control.Line:
		r.do(Printed{m.Who, message.Stream, string(message.Text)})
	case *control.Progress:
		r.progressed(m, message.Result)
	case *control.Drained:
		m.drained, s.MaxRSSBytes = true, message.MaxRSSBytes
		r.progressed(m, message.Result)
	case *control.Finished:
		r.hasFinished(m, message)
	case *control.Exited:
		r.hasExited(m, message)
	}
}

func (r *Roster) progressed(m *member, result []byte) {
	m.result = result
	r.do(Progressed{m.Who, result})
}

func (r *Roster) hasFinished(m *member, f *control.Finished) {
	if r.restartBlindHost(m, f) || r.giveUp(m, f) {
		return
	}
	if f.Status == 0 {
		m.finishedIn = f.Epoch
		r.refuseLateHosts()
	}
	if f.Epoch != r.epoch.number && (f.Status == 0 || f.Consequence) || !r.epoch.pass(m, finished) {
		return
	}
	m.seat.Ended = r.now
	m.seat.Result, m.seat.MaxRSSBytes = f.Result, max(m.seat.MaxRSSBytes, f.MaxRSSBytes)
	r.progressed(m, f.Result)
	if f.Status != 0 {
		err := &RankFailed{Rank: m.Rank, Host: m.Label, Status: f.Status, Message: f.Message, Blame: f.Blame, Spoiled: f.Spoiled, UserCode: f.UserCode}
		if f.UserCode {
			line, rest := f.Message.Cut("\n")
			err.Message, err.Traceback = line, rest.String()
		}
		if f.Status == control.StatusStart && f.UserCode && r.standsInForAll(m) {
			err.Status, err.Message = control.StatusRanks, "no host is left, and the head cannot take over: "+err.Message
		}
		r.failed(m, err, f.Consequence)
	}
}

func (r *Roster) hasExited(m *member, x *control.Exited) {
	s, e := m.seat, &r.epoch
	if !e.pass(m, exited) {
		return
	}
	s.Status, s.Signal, s.MaxRSSBytes = x.Status, syscall.Signal(x.Signal), cmp.Or(s.MaxRSSBytes, x.MaxRSSBytes)
	cause, how := Exited, control.HowEnded(s.Status, s.Signal)
	switch {
	case x.Memory && s.Signal == 0:
		cause, how = OutOfMemory, "ran out of address space (ulimit -v)"
	case x.Memory:
		cause, how = OutOfMemory, "was killed by the kernel because memory ran out"
	case x.Hung != 0:
		cause, how = Silent, fmt.Sprintf("hung and was killed: no sign of life for %v", time.Duration(x.Hung))
	case s.Signal != 0:
		cause = Killed
	case s.Status == control.StatusAbandoned:
		cause, how = Unconnected, "exited because its agent was silent"
	}
	switch {
	case x.Error != "":
		r.notStarted(m, x.Error.Err())
	case m.has[finished] && !e.broken:
		// Its result counts, not how the process exited.
	case !m.attached:
		r.notStarted(m, fmt.Errorf("the process %s", how))
	default:
		e.starved = e.starved || x.Memory && r.config.MaxRestarts > 0
		r.lose(m, &RankDied{Rank: m.Rank, Host: m.Label, Cause: cause, How: notice.Quote(how)})
	}
}

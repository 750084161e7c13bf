package roster

import (
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

func (d Disconnected) apply(r *Roster) {
	h := r.hosts.all[d.Host]
	err := &RankDied{Rank: AgentRank, Host: h.label, Cause: d.Cause, How: d.How}
	r.hosts.disconnect(h)
	r.do(Dismiss{Host: h.id, Lost: d.Cause != Slow}) // a slow agent may still relay other hosts
	// Logins may work although large packets vanish. Such a host must not use up all restarts.
	again := (r.isRecent(h.lostAt) || h.unstarted > 0) && r.recalls(h)
	h.lostAt, h.lostBy = r.now, d.Cause
	if h != r.hosts.head {
		unreliable := d.Cause == Silent || d.Cause == Nonsense || h.reaches > r.config.MaxRestarts || r.flaps(h)
		h.barred = h.barred || unreliable || again || h.offered || h.departure != nil
	}
	if r.isDecided() {
		for _, m := range r.epoch.members {
			if m.host == h {
				r.epoch.pass(m, exited)
			}
		}
		return
	}
	expected := h.departure != nil || h.arrival != nil && h.arrival.fresh
	if !expected {
		r.beginRecall(h)
	}
	if h.arrival != nil {
		r.refuse(h, err)
	}
	lost := filter(r.seats.all, func(s *seat) bool { return s.member != nil && s.host == h })
	for _, s := range lost {
		r.lose(s.member, err)
	}
	if len(lost) == 0 && !expected { // a spare host, or a host whose ranks have moved
		r.hostFailure(AgentLost, h, err, "no rank was running there")
		if r.config.MaxRestarts == 0 {
			r.failure = err
		}
	}
}

// lose handles the loss of a member, which ends the epoch.
func (r *Roster) lose(m *member, err error) {
	s, most := m.seat, r.config.MaxRestarts
	if r.isDecided() || s.member != m {
		return
	}
	this := loss{Who: m.Who, at: r.now, err: err}
	this.done = r.weighLoss(m, err)
	neverStarted := !m.attached && !m.host.running
	neverJoined := s.lost != nil && causeOf(err) == Isolated
	switch {
	case m.first > r.epoch.number:
		s.member = nil // its process has not been started
	case s.arriving:
		r.refuse(s.host, err)
	case s == r.seats.head && s.aside && s.host.running && r.seats.anyStays():
		r.replaceHead()
		s.lost = &this
		r.reportLoss(s, RankDropped, "the other ranks take over its rows")
	case s != r.seats.head && (m.leaving || s.mustLeave() && r.seats.anyStays()):
		r.drop(s, err)
		s.host.drained = append(s.host.drained, s.Rank)
		if !m.drained {
			s.lost = &this
			r.reportLoss(s, RankDropped, "the other ranks compute what it has not handed over")
		}
	case causeOf(err) == Slow, s.Restarts > 0 && m.host.barred && (neverStarted || neverJoined):
		r.vacate(s, err) // no restart; one outage takes many hosts, which are noticed one by one
		s.settle(r.now)
		s.lost = &this
		r.breakEpoch(m, err)
	case most == 0:
		r.failed(m, err, false)
	case r.restarts(s) >= most && !r.config.excuses(m.Who):
		r.failed(m, &tooOften{err, s.Rank, r.restarts(s)}, false)
	default:
		r.vacate(s, err)
		s.settle(r.now) // an earlier loss may still be open
		s.Restarts, s.losses, s.lost = s.Restarts+1, append(s.losses, this), &this
		r.breakEpoch(m, err)
	}
}

// settleTime is how long a member without finished work must have run, so that its loss is not part of a crash loop.
const settleTime = 2 * time.Second

// weighLoss forgets the earlier losses of a lost member's seat if the job has made progress since, and looks for a crash
// loop. It returns how much of the job is done.
func (r *Roster) weighLoss(m *member, err error) float64 {
	if !r.config.RestartsInRow || r.config.Measure == nil {
		return 0
	}
	done, worked := r.config.Measure(m.result, r.epoch.results())
	settled := worked || m.attached && r.now.Sub(m.attachedAt) >= settleTime
	if settled && !slices.ContainsFunc(m.seat.losses, func(l loss) bool { return l.done >= done }) {
		m.seat.losses = nil
	}
	r.checkCrashLoop(m, err, worked)
	return done
}

// results returns the latest results of all members.
func (e *epoch) results() (all [][]byte) {
	for _, m := range e.members {
		all = append(all, m.result)
	}
	return all
}

// restarts returns how many losses of a seat count against MaxRestarts.
func (r *Roster) restarts(s *seat) int {
	if within := r.config.RestartWindow; within > 0 {
		s.losses = filter(s.losses, func(l loss) bool { return r.now.Sub(l.at) < within })
	}
	return len(filter(s.losses, func(l loss) bool { return !r.config.excuses(l.Who) }))
}

func (c *Config) excuses(w Who) bool { return c.Excused != nil && c.Excused(w.Member) }

// drop gives up the seat of a member that was arriving or leaving. Its work is not to blame.
func (r *Roster) drop(s *seat, err error) {
	r.breakEpoch(s.member, err)
	r.vacate(s, control.ErrStopped)
	s.dropped = true
}

// vacate removes the member, which is lost because of err, from its seat.
func (r *Roster) vacate(s *seat, err error) {
	m := s.member
	if isBlameless(err) {
		err = control.ErrStopped
	}
	r.do(Vacated{m.Who, err})
	s.member, s.Result, s.Lost = nil, nil, append(s.Lost, Lost{m.Member, m.first, m.numbers, m.result})
}

// breakEpoch ends the epoch because m is lost.
func (r *Roster) breakEpoch(m *member, err error) { r.endEpoch(m.number(), howOf(err)) }

// endEpoch tells the ranks once that the epoch is over. After that they wait for the next one.
func (r *Roster) endEpoch(lost int, why string) {
	if !r.epoch.broken {
		r.epoch.broken = true
		r.toAgents(&control.Gone{Epoch: r.epoch.number, Rank: lost, Why: why})
	}
}

// reportLoss sends one event about a seat's loss and what follows from it.
func (r *Roster) reportLoss(s *seat, kind Kind, action string) {
	if l := s.lost; l != nil && !l.told {
		l.told = true
		r.do(Event{
			Time: l.at, Kind: kind, Cause: causeOf(l.err), Member: l.Member, Rank: l.Rank, Host: l.Label,
			What: l.err.Error(), Words: notice.TextOf(l.err), Action: action, Routine: causeOf(l.err) == Slow,
		})
	}
}

// notStarted handles a member whose process did not start. In the first epoch or on a required host
// that ends the job, because another attempt would most likely fail as well.
func (r *Roster) notStarted(m *member, err error) {
	start := &StartError{Rank: m.Rank, Host: m.Label, Err: err}
	if r.epoch.number == firstEpoch || m.required {
		r.failed(m, start, false)
		return
	}
	m.host.unstarted++
	r.lose(m, start)
}

// failed handles a rank's failure. Failures after the first one, and failures because the job is
// being stopped, are not events.
//
// consequence means that another failure may have caused err. The roster then waits for causeTime,
// so that it can report that failure instead.
func (r *Roster) failed(m *member, err error, consequence bool) {
	switch e := &r.epoch; {
	case r.isDecided():
		return
	case m.seat.arriving && !m.required:
		r.refuse(m.host, err)
		return
	case !consequence:
		r.failure = err
	case e.consequence == nil && !e.broken:
		e.consequence, e.endBy = err, r.now.Add(causeTime)
	default:
		return
	}
	r.do(Event{Time: r.now, Kind: JobFailed, Cause: causeOf(err), Member: m.Member, Rank: m.Rank, Host: m.Label, What: err.Error(), Words: notice.TextOf(err), Action: "the job ends"})
}

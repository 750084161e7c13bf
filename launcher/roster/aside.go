package roster

import (
	"errors"
	"math/bits"
	"slices"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

// apply counts a failure against the member on which it happened. After repeated failures, the
// member or its whole host is set aside: it hands over its work and leaves the job. Failures count
// as repeated if two of a living member's blocks or images fail in a row, or three of its last
// eight, or if two have ended members on the host.
func (b Blame) apply(r *Roster) {
	m, second := r.seats.members[b.Member], r.seats.members[b.Second]
	if r.isDecided() || !m.host.running || m.host.departure != nil || m.seat.aside {
		return
	}
	where := "host " + second.Label
	if second.Label == m.Label {
		where = RankLabel(second.Rank)
	}
	r.do(Event{Time: r.now, Kind: Retried, Cause: Failed, Member: m.Member, Rank: m.Rank, Host: m.Label, What: b.Failure, Action: "it succeeded on " + where})
	// A single failure may be bad luck, and must not cost a long job one host after the other.
	var repeated bool
	if m.isAlive() {
		m.failures = m.failures<<(max(0, b.Successes)+1) | 1
		repeated = m.failures&0b11 == 0b11 || bits.OnesCount8(m.failures) >= 3
	} else {
		m.host.fatalFailures++
		repeated = m.host.fatalFailures >= 2
	}
	// Without a spare, a host with one broken GPU keeps its other ranks.
	partly := slices.ContainsFunc(r.seats.ranks(), func(s *seat) bool { return s.Host == m.Label && s.stays() && s.member.health == healthy })
	switch {
	case !repeated:
	case second.Label != m.Label && (r.hasSpare() || r.hasOtherHost(m) && !partly):
		r.setHostAside(m, Failed, ", because its failures succeed on other hosts")
	case m.isAlive() && slices.ContainsFunc(r.seats.all, func(s *seat) bool { return s != m.seat && s.stays() }):
		r.setRankAside(m)
	}
}

func (r *Roster) hasSpare() bool {
	return slices.ContainsFunc(r.hosts.all, func(h *host) bool { return r.isWaiting(h) && h.mayJoin() })
}

// hasOtherHost reports whether a rank on another machine than that of m stays or arrives.
func (r *Roster) hasOtherHost(m *member) bool {
	return slices.ContainsFunc(r.seats.ranks(), func(s *seat) bool { return s.Host != m.Label && !s.mustLeave() })
}

// setRankAside makes a member leave, but not its host.
func (r *Roster) setRankAside(m *member) {
	m.seat.aside, m.host.setAside = true, append(m.host.setAside, m)
	r.do(Event{
		Time: r.now, Kind: SetAside, Cause: Failed, Member: m.Member, Rank: m.Rank, Host: m.Label,
		What: process(m.Rank, m.Label) + " is set aside, because its failures succeed on other ranks", Action: "the other ranks take over its work",
	})
}

// setHostAside makes all ranks on a member's machine leave. They hand over what they have finished.
func (r *Roster) setHostAside(m *member, cause Cause, why string) {
	for _, h := range filter(r.hosts.running, func(h *host) bool { return h.label == m.Label }) {
		if h.arrival != nil && h.arrival.seats == nil {
			r.refuse(h, errors.New("it is set aside"))
		}
		if h != r.hosts.head {
			if h.running {
				r.beginDeparture(h)
			}
			continue
		}
		h.reserve, h.spare = true, false
		for _, s := range r.seats.ranks() {
			s.aside = s.aside || s.host == h
		}
	}
	told := len(r.actions)
	action := "the other hosts take over its work"
	if spare := r.callSpare(); spare != nil {
		action = "spare host " + spare.Name + " takes over"
	}
	r.actions = slices.Insert(r.actions, told, Action(Event{
		Time: r.now, Kind: SetAside, Cause: cause, Member: m.Member, Rank: AgentRank, Host: m.Label,
		What: "host " + m.Label + " is set aside" + why, Action: action,
	}))
}

// mostCrashes leaves room for a first loss that came after some work, within the default of three restarts.
const mostCrashes = 3

// maySuspect reports whether a member's host may be set aside although the work itself may be to blame. The fault would
// then follow to the next host, so only a few hosts go in this way.
func (r *Roster) maySuspect(m *member) bool {
	return r.hasOtherHost(m) && r.hasFewSuspects()
}

func (r *Roster) hasFewSuspects() bool { return r.suspects < max(2, len(r.hosts.running)/4) }

// checkCrashLoop sets a host aside on which a rank has died mostCrashes times in a row before it had finished any
// work. With Config.Excused, the caller knows more and sends a Blame, so this is the last resort before the job would end.
func (r *Roster) checkCrashLoop(m *member, err error, worked bool) {
	s := m.seat
	died, ok := errors.AsType[*RankDied](err)
	if !ok || died.Rank != m.Rank || died.Cause == Isolated || worked || !s.stays() {
		s.crashes = 0
		return
	}
	s.crashes++
	if r.config.Excused != nil && r.restarts(s) < r.config.MaxRestarts {
		return
	}
	if s.crashes >= mostCrashes && !r.config.FixedSize && r.maySuspect(m) {
		r.suspects++
		r.setHostAside(m, died.Cause, ", because "+RankLabel(m.Rank)+" keeps dying there")
	}
}

// detoured handles a host that cannot reach the store, but can still work. It stays unless a spare can replace it,
// because on some clusters only the head can reach the store.
func (r *Roster) detoured(m *member, why string) {
	if r.isDecided() || m.seat.mustLeave() || slices.ContainsFunc(r.hosts.running, func(h *host) bool { return h.label == m.Label && h.detours }) {
		return
	}
	m.host.detours = true
	if r.hasSpare() {
		r.setHostAside(m, CutOff, ": "+why)
		return
	}
	r.do(Event{
		Time: r.now, Kind: Detoured, Cause: CutOff, Member: m.Member, Rank: AgentRank, Host: m.Label,
		What: "host " + m.Label + ": " + why, Action: "the head reads and writes for it, which puts more load on the head",
	})
}

// giveUp reports whether a member has failed only because of its host, which is then given up. Its ranks cannot hand over
// their work, so they count as lost. A scratch disk that is too small may be so on all hosts, and
// a file may be unreadable for all.
func (r *Roster) giveUp(m *member, f *control.Finished) bool {
	cause := Failed
	switch {
	case m.host == r.hosts.head || r.isDecided() || r.config.MaxRestarts == 0:
		return false
	case (f.Scratch || f.Disk) && r.hasSpare():
	case f.Scratch && r.maySuspect(m), f.Disk && r.hasFewSuspects():
		r.suspects++
	case f.CutOff:
		cause = CutOff
	default:
		return false
	}
	r.progressed(m, f.Result)
	r.abandon(m.host, cause, whyFailed(m, f))
	return true
}

// whyFailed returns a member's message without its host and without a reader's traceback.
func whyFailed(m *member, f *control.Finished) notice.Text {
	line, _ := f.Message.Cut("\n")
	return line.Without("host " + m.Label + ": ")
}

// abandon sets a host aside without waiting for its work.
func (r *Roster) abandon(h *host, cause Cause, why notice.Text) {
	h.barred = true
	how := "is set aside: " + why
	if h.Name != h.label { // one machine has several names
		how = notice.Textf("(%s) %s", h.Name, how)
	}
	Disconnected{Host: h.id, Cause: cause, How: how}.apply(r)
	r.endRecall(h)
}

// restartBlindHost gives a host new members if one of them no longer finds a file of INPUT, and
// reports whether it did. The new members compare their files with the head's, and get from it what
// they lack.
func (r *Roster) restartBlindHost(m *member, f *control.Finished) bool {
	others := filter(r.epoch.members, func(o *member) bool { return o.host == m.host && o.isAlive() })
	spent := slices.ContainsFunc(others, func(o *member) bool { return r.restarts(o.seat) >= r.config.MaxRestarts })
	// The only host gets a second try after a fault of its mount, since the head may lack what the
	// job needs.
	secondTry := f.Disk && !r.hasOtherHost(m) && !r.hasSpare() && r.restarts(m.seat) == 0
	if !(f.Unseen || secondTry) || m.Label == r.hosts.head.label || r.isDecided() || spent {
		return false
	}
	r.progressed(m, f.Result)
	err := &RankDied{Rank: AgentRank, Host: m.Label, Cause: Failed, How: "has lost sight of a file of INPUT"}
	if secondTry {
		err.How = "has failed: " + whyFailed(m, f)
	}
	for _, o := range others {
		r.lose(o, err)
	}
	return true
}

// replaceHead gives INPUT and OUTPUT to a new process that does not compute, because the rank that has them must leave.
// Its checkpoints are on the same machine.
func (r *Roster) replaceHead() {
	old := r.seats.head
	r.drop(old, &RankDied{Rank: old.Rank, Host: old.Host, Cause: Failed, How: "is set aside"})
	old.host.drained = append(old.host.drained, old.Rank)
	r.seats.addHead(r.hosts.head, r.epoch.number+1)
}

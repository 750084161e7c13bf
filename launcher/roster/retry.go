package roster

import (
	"cmp"
	"slices"
	"time"

	"halorun/launcher/control"
)

// proofTime is how long the job's first retry waits for a member whose own calls succeed. Broken hosts fail
// quickly, so they are known by then.
const proofTime = time.Second

// health is how a member's latest call of user code has ended.
type health int

const (
	healthy health = iota - 1
	unproven
	failing
)

// retry is a block that has failed on one member, and that a second one is to compute.
type retry struct {
	id            uint32
	first, second *member // second is nil until one is chosen
	isCopy        bool    // the call has not failed, but still runs; see slow.go
}

// retries are those that have not ended, oldest first.
type retries struct {
	open    []*retry
	lastID  uint32
	begun   bool
	proofBy time.Time
}

// called handles the end of a member's own call.
func (r *Roster) called(m *member, c *control.Called) {
	rs := &r.retries
	if c.Running {
		rs.open = append(rs.open, &retry{first: m, isCopy: true})
		return
	}
	if !c.Failed {
		m.health = healthy
		return
	}
	if !rs.begun {
		rs.begun, rs.proofBy = true, r.now.Add(proofTime)
	}
	m.health, rs.open = failing, append(rs.open, &retry{first: m})
}

// pairRetries finds a second member for each retry that has none, or has lost it.
func (r *Roster) pairRetries() {
	for _, t := range r.retries.open {
		switch {
		case !t.first.isAlive():
			r.endRetry(t)
		case t.second != nil && t.second.isAlive(), r.epoch.broken:
		default:
			t.second = nil
			r.pair(t)
		}
	}
}

// pair chooses a rank on another host, or else on the same one. It prefers ranks whose own calls succeed, and waits
// until one of them is free. A copy needs a rank on another host that has no work of its own.
func (r *Roster) pair(t *retry) {
	others := filter(r.seats.ranks(), func(s *seat) bool { return s.member != t.first && s.member.isAlive() && !s.mustLeave() })
	if t.isCopy {
		others = filter(others, func(s *seat) bool {
			return s.host != t.first.host && (s.member.load.isIdle() || r.retries.isSecond(s.member))
		})
	} else if away := filter(others, func(s *seat) bool { return s.Host != t.first.Label }); len(away) > 0 {
		others = away
	} else if r.epoch.count[exited] == 0 && (len(r.hosts.arriving) > 0 || r.callSpare() != nil) {
		// Wait for another host. None can join once a member has exited.
		return
	}
	if len(others) == 0 {
		r.do(Send{t.first.host.id, &control.Paired{Member: t.first.Member}})
		r.endRetry(t)
		return
	}
	trust := func(a, b *seat) int {
		return cmp.Or(cmp.Compare(a.member.health, b.member.health), cmp.Compare(a.member.failures, b.member.failures))
	}
	best := slices.MinFunc(others, trust)
	if best.member.health == unproven && len(others) > 1 && !r.retries.proofBy.IsZero() {
		return
	}
	for _, s := range others {
		m := s.member
		if trust(s, best) == 0 && m.attached && !r.retries.isSecond(m) {
			r.retries.lastID++
			t.id, t.second = r.retries.lastID, m
			r.do(Send{m.host.id, &control.Paired{Member: m.Member, Retry: t.id, Second: true}})
			r.do(Send{t.first.host.id, &control.Paired{Member: t.first.Member, Retry: t.id, Host: m.Label}})
			return
		}
	}
}

func (rs *retries) isSecond(m *member) bool {
	return slices.ContainsFunc(rs.open, func(t *retry) bool { return t.second == m })
}

// passPiece forwards a part of a retry's data from one of its two members to the other.
func (r *Roster) passPiece(from *member, p *control.Piece) {
	for _, t := range r.retries.open {
		to := t.second
		if from == t.second {
			to = t.first
		}
		if t.id == p.Retry && to != nil && to.isAlive() {
			r.do(Send{to.host.id, &control.Piece{Member: to.Member, Retry: p.Retry, Body: p.Body, More: p.More}})
		}
	}
}

// retried ends a member's retry.
func (r *Roster) retried(m *member, outcome *control.Retried) {
	for _, t := range filter(r.retries.open, func(t *retry) bool { return t.first == m }) {
		r.endRetry(t)
		switch {
		case t.isCopy && outcome.Succeeded:
			overtaken{m, outcome}.apply(r)
		case outcome.Succeeded && t.second != nil:
			Blame{Member: m.Member, Second: t.second.Member, Failure: outcome.Failure, Successes: outcome.Successes}.apply(r)
		}
	}
}

// overtaken is a call whose copy has ended first. One such call may have stalled by chance.
type overtaken struct {
	member  *member
	outcome *control.Retried
}

func (o overtaken) apply(r *Roster) {
	m, outcome := o.member, o.outcome
	isRepeated := m.wasOvertaken && outcome.Successes == 0
	m.wasOvertaken, m.health = true, failing
	switch {
	case r.isDecided() || m.seat.mustLeave():
	case isRepeated && r.seats.anyStays(m.host):
		r.setSlowAside(m, outcome.Failure)
	default:
		r.do(Event{
			Time: r.now, Kind: Retried, Cause: Slow, Member: m.Member, Rank: m.Rank, Host: m.Label,
			What: "host " + m.Label + ": " + outcome.Failure, Action: "the job uses the result of that copy",
		})
	}
}

func (r *Roster) endRetry(t *retry) {
	r.retries.open = filter(r.retries.open, func(o *retry) bool { return o != t })
	if m := t.second; m != nil && m.isAlive() {
		r.do(Send{m.host.id, &control.Paired{Member: m.Member, Second: true}})
	}
}

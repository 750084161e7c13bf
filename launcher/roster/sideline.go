package roster

import (
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

// A slow host departs like a removed one. A hand-over keeps all ranks waiting, so while the host stalls its members
// are parked: they keep their results outside the epochs, and the others go on as if they were lost.
//
//	evidence ──► parked ──it is ready, and its turn has come──► hand-over ──► it has left ──► recall
//	             │ ▲                                                │
//	             │ └───────────────────new evidence─────────────────┘
//	             └──its processor has recovered──► it works again
//
// A plan takes each row from whichever member has it, so the first result counts.

// sidelined is the departure of a slow host.
type sidelined struct {
	parkedAt time.Time // zero during a hand-over
	turnAt   time.Time // the earliest time for the next hand-over
	// usualSpeed is that of the other hosts' processors if this one is slow, and otherwise 0.
	usualSpeed float64
}

// isSidelined reports whether a host leaves only because it is slow.
func (h *host) isSidelined() bool { return h.departure != nil && h.departure.slow != nil }

// setSlowAside ends the epoch, and gives a member's host no more work. It costs no restart.
func (r *Roster) setSlowAside(m *member, why string) {
	h := m.host
	seats := filter(r.seats.ranks(), func(s *seat) bool { return s.host == h })
	switch {
	case h.isSidelined():
		return
	case h == r.hosts.head:
		r.setHostAside(m, Slow, ": "+why)
		for _, s := range seats {
			r.lose(s.member, &RankDied{Rank: s.Rank, Host: s.Host, Cause: Slow, How: "is set aside"})
		}
		return
	}

	r.do(Event{
		Time: r.now, Kind: SetAside, Cause: Slow, Member: m.Member, Rank: AgentRank, Host: m.Label,
		What: "host " + h.Name + " is set aside: " + why, Action: "the other hosts take over its work",
	})
	h.barred = true
	mustGoNow := h.departure != nil || h.arrival != nil
	if mustGoNow || !slices.ContainsFunc(seats, func(s *seat) bool { return s.member.load.Holds }) {
		Disconnected{Host: h.id, Cause: Slow, How: "is set aside: " + notice.Quote(why)}.apply(r)
		h.recall.postpone()
		return
	}

	r.beginDeparture(h)
	h.departure.slow = new(sidelined)
	r.endEpoch(m.number(), "is set aside")
	for _, s := range seats {
		s.member.leaving = true
	}
	for _, s := range seats { // a rank stands in wherever one would after a loss
		switch to, crowded := r.seats.placeFor(s, &r.hosts, &r.config); {
		case to == nil:
		case to.running:
			r.seats.add(to, r.seats.newRank(), r.config.Threads, r.epoch.number+1).crowded = crowded
		default:
			_ = r.add(to, Order{Host: to.Host}) // an error means that it is already arriving
		}
	}
}

// slowMember is the result of an examination.
type slowMember struct {
	*member
	why        string
	usualSpeed float64 // of the other hosts' processors
}

// sideline sets a slow member's host aside. If its members still run, it takes them out of the next epochs.
func (r *Roster) sideline(m slowMember) {
	h := m.host
	if m.seat.member != m.member || m.seat.parked { // another rank of its host was slow
		return
	}
	if !r.seats.anyStays(h) {
		h.barred = false
		return
	}
	r.setSlowAside(m.member, m.why)
	if !h.isSidelined() {
		return
	}
	r.endEpoch(m.number(), "is set aside")

	// Hand-overs that stall may take a fifth of the job's time.
	stalled := r.now.Sub(h.departure.began)
	turnAt := r.now.Add(5 * stalled)
	if stalled == 0 {
		turnAt = r.holdup.jobBegan.Add(leastAge)
	}
	*h.departure.slow = sidelined{parkedAt: r.now, turnAt: turnAt}
	if speeds := m.load.speeds; len(speeds) > 0 && speeds[0]*slowFactor < m.usualSpeed {
		h.departure.slow.usualSpeed = m.usualSpeed
	}
	for _, s := range filter(r.seats.ranks(), func(s *seat) bool { return s.host == h }) {
		s.parked, s.member.load.starved = true, 0
	}
}

// isParked reports whether the members of a slow host are in no epoch.
func (h *host) isParked() bool { return h.isSidelined() && !h.departure.slow.parkedAt.IsZero() }

// surveyFor returns the survey for a host. Parked members always say whether they are ready.
func (h *host) surveyFor(all *control.Survey, now time.Time) *control.Survey {
	if !h.isParked() {
		return all
	}
	return &control.Survey{Asked: now, Examine: h.departure.slow.usualSpeed > 0}
}

// unpark gives the parked hosts their turn, and reports whether that needs a new epoch.
func (r *Roster) unpark() (changed bool) {
	ranks := r.seats.ranks()
	if isSpread(ranks) && slices.ContainsFunc(ranks, func(s *seat) bool { return s.member.load.starved > 0 }) {
		return false // another slow host would hold up the hand-over, and so its own examination
	}
	for _, h := range filter(r.hosts.departing, (*host).isParked) {
		slow := h.departure.slow
		seats := filter(r.seats.all, func(s *seat) bool { return s.host == h && s.member != nil })
		isBusy := func(s *seat) bool {
			l := &s.member.load
			return !l.Asked.After(slow.parkedAt) || l.Awaits != "" || s.member.answers.latest.Doing != ""
		}
		isSlow := func(s *seat) bool { return s.member.load.Speed*slowFactor < slow.usualSpeed }
		hasRecovered := slow.usualSpeed > 0 && !slices.ContainsFunc(seats, isSlow) && !r.flaps(h)
		if slices.ContainsFunc(seats, isBusy) || (r.now.Before(slow.turnAt) && !hasRecovered) {
			continue
		}

		changed = true
		for _, s := range seats {
			s.parked, s.member.leaving, s.member.drained = false, !hasRecovered, false
		}
		if hasRecovered {
			r.endDeparture(h)
			h.barred, h.recall.back = false, r.now
			r.hostEvent(HostJoined, h, "has recovered", r.seats.relieve(h, r.hosts.head, len(seats)))
		} else {
			slow.parkedAt, h.departure.began = time.Time{}, r.now
		}
	}
	return changed
}

// postpone makes a slow host wait longer than a lost one.
func (c *recall) postpone() {
	if c.wait > 0 {
		c.first = max(c.first, slowRecall)
		c.wait = max(c.wait, c.first)
	}
}

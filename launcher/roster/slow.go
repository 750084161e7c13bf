package roster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

// A slow host is replaced like a lost one, but costs no restart. It must hold up the others, and there
// must be evidence that its work is not merely costly:
//
//	half of the hosts idle ──► examination ─┬─ processor   the same loop is slow there, twice; or even its answers are
//	or a host leaves                        ├─ disk, link  it waits, and moves few bytes (load.go)
//	                                        └─ user code   a copy of its call ends far sooner elsewhere (retry.go)

const (
	// slowFactor is how many times slower than most others a host must be.
	slowFactor = 5
	// The first examination follows after leastPatience. It waits for a tenth of the job's time more, up to
	// morePatience, since a host that is set aside takes its unsaved work with it.
	leastPatience, morePatience = 3 * time.Second, time.Minute
	// A host must have waited for its disk or link for more than leastStarved. One survey must not be
	// enough, since a host that has only paused answers late, too.
	leastStarved = longestSample
	// longestSample limits what one survey counts for, since the job may have been suspended.
	longestSample = 5 * time.Second
	// slowRecall is the least time after which a slow host is tried again. If it is still slow, the job
	// loses about 12 s.
	slowRecall = time.Minute
)

// holdup is what the roster knows of hosts that idle.
type holdup struct {
	jobBegan  time.Time
	idled     time.Duration // it shrinks half as fast while the hosts work
	examineAt time.Time     // the earliest time for the next examination
}

// watchSlowness judges the answers to the previous survey, and returns the next one.
func (r *Roster) watchSlowness(sample time.Duration) *control.Survey {
	u, ranks := &r.holdup, r.seats.ranks()
	u.jobBegan = cmp.Or(u.jobBegan, r.now)
	isSpread := slices.ContainsFunc(ranks, func(s *seat) bool { return s.host != ranks[0].host })
	if !isSpread || r.epoch.broken || r.held || r.isDecided() || r.epoch.allHave(finished) {
		u.idled = 0
		return &control.Survey{}
	}

	sample = min(sample, longestSample)
	usual := newYardstick(ranks)
	blameLinks(r.epoch.members, r.hosts.head)
	for _, m := range r.epoch.members {
		m.load.countWait(sample, usual.rate.without(m.host))
	}
	if hostsIdle(ranks, &r.seats.head.member.load) {
		u.idled += sample
	} else {
		u.idled = max(0, u.idled-sample/2)
	}

	next, isDue := &control.Survey{Asked: r.now}, u.idled >= u.patience(ranks, r.now)
	for _, s := range ranks {
		m, h := s.member, s.host
		if !isDue && (h.departure == nil || r.now.Sub(h.departure.began) < leastPatience) {
			m.load.speeds = nil
			continue
		}
		next.Examine = next.Examine || !r.now.Before(u.examineAt)
		if h.label == r.hosts.head.label || m.loadingFiles != "" || !r.seats.anyStays(h) {
			continue
		}
		if usual.lagsAlone(m, r.config.Heartbeat) {
			r.setSlowAside(m, fmt.Sprintf("its processor or link is slow: an answer takes over %.0f s", m.load.lateness().Seconds()))
			return &control.Survey{}
		}
		if m.load.speeds == nil {
			continue
		}

		speeds, speed := m.load.speeds, usual.speed.without(h)
		switch best := slices.Max(speeds); {
		case len(speeds) > 1 && best*slowFactor < speed:
			r.setSlowAside(m, fmt.Sprintf("its processor is %.0f times slower than those of the other hosts", speed/best))
			return &control.Survey{}
		case speeds[0]*slowFactor < speed: // the host may only have paused
			next.Examine = true
		case usual.starvesAlone(m) && (h.departure != nil || r.hosts.fewHaveStarved(r.now)):
			h.starvedAt = r.now
			r.setSlowAside(m, fmt.Sprintf("%s is slow: it has waited for %.0f s", m.load.Awaits, m.load.starved.Seconds()))
			return &control.Survey{}
		}
	}
	if next.Examine {
		u.examineAt = r.now.Add(2*leastPatience + u.idled/5)
	}
	return next
}

// hostsIdle reports whether half of the hosts idle, although the head does not keep them waiting.
func hostsIdle(ranks []*seat, head *load) bool {
	all, working := make(map[*host]bool), make(map[*host]bool)
	for _, s := range ranks {
		all[s.host] = true
		if !s.member.load.isIdle() {
			working[s.host] = true
		}
	}
	return 2*len(working) <= len(all) && head.Busy < idleShare && head.Awaits == ""
}

// patience returns how long hosts idle before the first examination. Two usual calls of user code are
// part of it, since any stage ends with a wait for the last call.
func (u *holdup) patience(ranks []*seat, now time.Time) time.Duration {
	var call time.Duration
	for _, s := range ranks {
		if own := s.member.load.UsualCall; own > 0 {
			call = min(own, cmp.Or(call, own))
		}
	}
	return leastPatience + min(now.Sub(u.jobBegan)/10, morePatience) + 2*call
}

// lagsAlone reports whether a member is too slow to answer in time. Two examinations would take such a
// host half a minute. A silent host first gets its heartbeat timeout, without the extension for an overloaded machine.
func (y yardstick) lagsAlone(m *member, heartbeat time.Duration) bool {
	l := &m.load
	isOverdue := !l.Asked.IsZero() && l.unanswered > max(heartbeat, longestSample)+lateAnswer
	return (isOverdue || l.lagged > leastStarved) && l.lateness().Seconds() > slowFactor*y.delay.without(m.host)
}

// starvesAlone reports whether a member waits for a disk or link. If the other hosts have had such waits,
// too, a server is slow for all.
func (y yardstick) starvesAlone(m *member) bool {
	l := &m.load
	return l.Awaits != "" && l.starved > leastStarved && l.starved.Seconds() >= 3*y.longest.without(m.host)
}

// fewHaveStarved reports whether one more host may be set aside for its waits. A server may have slowed
// down for all only now. The waits then follow the work to the next host, which must stay.
func (hs *hosts) fewHaveStarved(now time.Time) bool {
	away := filter(hs.all, func(h *host) bool { return !h.running && now.Sub(h.starvedAt) < steadyTime })
	return len(away) < max(1, len(hs.running)/4)
}

// setSlowAside goes on without a member's host, and does not wait for its work.
func (r *Roster) setSlowAside(m *member, why string) {
	h := m.host
	r.holdup.idled, r.holdup.examineAt = 0, time.Time{}
	if h == r.hosts.head {
		r.setHostAside(m, Slow, ": "+why)
		for _, s := range filter(r.seats.ranks(), func(s *seat) bool { return s.host == h }) {
			r.lose(s.member, &RankDied{Rank: s.Rank, Host: s.Host, Cause: Slow, How: "is set aside"})
		}
		return
	}

	r.do(Event{
		Time: r.now, Kind: SetAside, Cause: Slow, Member: m.Member, Rank: AgentRank, Host: m.Label,
		What: "host " + h.Name + " is set aside: " + why, Action: "the other hosts take over its work",
	})
	h.barred = true
	Disconnected{Host: h.id, Cause: Slow, How: "is set aside: " + notice.Quote(why)}.apply(r)
	if c := &h.recall; c.wait > 0 {
		c.first = max(c.first, slowRecall)
		c.wait = max(c.wait, c.first)
	}
}

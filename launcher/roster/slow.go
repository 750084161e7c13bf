package roster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"halorun/launcher/control"
)

// A host is slow if the job waits for it, and there is evidence that its work is not merely costly:
//
//	a host idles ────► examination ─┬─ processor   the same loop is slow there, twice; or even its answers are
//	or a host leaves                ├─ disk, link  it waits, and moves far fewer bytes than the others have (load.go)
//	                                └─ user code   a copy on another host overtakes its call, twice (retry.go)
//
// It then gets no more work, but keeps what it has finished (sideline.go).

const (
	// slowFactor is how many times slower than the others a host must be.
	slowFactor = 5
	// The first examination follows after leastPatience. It waits for a tenth of the job's time more, up to
	// slowRecall, since a long job loses little by a short stall.
	leastPatience = 3 * time.Second
	// longestSample limits what one survey counts for, since the job may have been suspended. Waits must add up
	// to more, since a host that has only paused answers late, too.
	longestSample = 5 * time.Second
	// leastAge is that of a job in which a hand-over may stall, and an examination may delay the head.
	leastAge = 30 * time.Second
	// slowRecall is the least time after which a slow host gets work again. If it is still slow, the job
	// loses about 12 s.
	slowRecall = time.Minute
)

// holdup is what the roster knows of hosts that idle.
type holdup struct {
	jobBegan  time.Time
	idled     time.Duration // it shrinks half as fast while the hosts work
	examineAt time.Time     // the earliest time for the next examination
	headAt    time.Time     // the same while the head is the limit
	headTold  bool
}

// watchSlowness judges the answers to the previous survey, and returns the next one.
func (r *Roster) watchSlowness(sample time.Duration) *control.Survey {
	u, ranks := &r.holdup, r.seats.ranks()
	u.jobBegan = cmp.Or(u.jobBegan, r.now)
	if !isSpread(ranks) || r.epoch.broken || r.held || r.isDecided() || r.epoch.allHave(finished) {
		u.idled = 0
		return &control.Survey{}
	}

	// Blame links first, or a host that waits for its link counts as idle and sets the usual rate.
	blameLinks(r.epoch.members, r.hosts.head)
	usual := newYardstick(&r.seats, r.hosts.head)
	countWaits(r.epoch.members, sample, usual)
	headIsLimit := r.seats.head.member.load.limitsAll()
	anyIdles := onIdleHosts(ranks) != nil
	if anyIdles && !headIsLimit {
		u.idled += sample
	} else {
		u.idled = max(0, u.idled-sample/2)
	}

	next := &control.Survey{Asked: r.now, UsualCall: usualCall(ranks)}
	if headIsLimit && anyIdles {
		var slowHead *Event
		if slowHead, next.Examine = u.judgeHead(r.seats.head.member, usual, r.now); slowHead != nil {
			r.do(*slowHead)
		}
	}
	isDue := u.idled >= leastPatience+min(r.now.Sub(u.jobBegan)/10, slowRecall)+2*next.UsualCall // any stage ends with a wait for a call
	anyWorks := slices.ContainsFunc(ranks, func(s *seat) bool { return s.member.works() })
	var slow []slowMember
	for _, s := range ranks {
		m, h := s.member, s.host
		leavesSlowly := h.departure != nil && r.now.Sub(h.departure.began) >= leastPatience
		if !isDue && !leavesSlowly {
			if !headIsLimit {
				m.load.speeds = nil
			}
			continue
		}
		next.Examine = next.Examine || !r.now.Before(u.examineAt)

		// A member that does not work holds up the job only at its next collective call.
		isAwaited := m.works() || !anyWorks || h.departure != nil
		if !isAwaited || h.label == r.hosts.head.label || m.loadingFiles != "" || !r.seats.anyStays(h) {
			continue
		}
		why, isUnsure := usual.evidence(m, r.config.Heartbeat)
		if leavesSlowly && h.isSidelined() && !m.has[joined] && !r.epoch.linked { // no survey shows these waits
			why = "it is too slow to connect"
		}
		if why != "" {
			forgetRates(ranks, &m.load)
			slow = append(slow, slowMember{m, why, usual.speed.without(h)})
			h.barred = true // before any rank stands in
		}
		next.Examine = next.Examine || isUnsure
	}
	for _, m := range slow {
		r.sideline(m)
	}
	if next.Examine && !headIsLimit {
		u.examineAt = r.now.Add(2*leastPatience + u.idled/slowFactor)
	}
	return next
}

// limitsAll reports whether a head with this load is what the others wait for.
func (l *load) limitsAll() bool { return l.Busy >= idleShare || l.Awaits != "" }

// forgetRates makes the ranks show again how fast the way is for which a slow member waits. A server or the head may
// have slowed down only now. The waits then follow the work to the next host, which must stay. Waits that
// have already begun keep their yardstick, since the others may have nothing left to move.
func forgetRates(ranks []*seat, slow *load) {
	for _, s := range ranks {
		if slow.Awaits != "" {
			l := &s.member.load
			l.forgottenRate = l.usualRate
			clear(l.rates[slow.AwaitsOn][:])
		}
	}
}

// works reports whether a member is busy with the job, and not only with its neighbours on the host.
func (m *member) works() bool {
	l := &m.load
	return l.Calls || l.Awaits != "" || (!l.isIdle() && m.answers.latest.Doing != "")
}

// usualCall returns how long a call of user code takes on the fastest rank, or 0.
func usualCall(ranks []*seat) (call time.Duration) {
	for _, s := range ranks {
		if own := s.member.load.UsualCall; own > 0 {
			call = min(own, cmp.Or(call, own))
		}
	}
	return call
}

// evidence says what is slow on a member's host, or returns "". isUnsure asks for another examination.
func (y yardstick) evidence(m *member, heartbeat time.Duration) (why string, isUnsure bool) {
	l := &m.load
	switch {
	case y.lagsAlone(m, heartbeat):
		return fmt.Sprintf("its processor or link is slow: an answer takes over %.0f s", l.lateness().Seconds()), false
	case l.speeds == nil:
		return "", false
	}
	if why, isUnsure = y.slowProcessor(m); why != "" || isUnsure {
		return why, isUnsure
	}
	mayReturnSoon := l.AwaitsOn == control.ByAnyFile && l.starved.Seconds() < slowFactor*y.grain.without(m.host)
	if l.Awaits != "" && l.starved > longestSample && !mayReturnSoon {
		return fmt.Sprintf("%s is slow, and has held it up for %.0f s", l.Awaits, l.starved.Seconds()), false
	}
	return "", false
}

// slowProcessor is the evidence of the examinations. After only one, the host may merely have paused.
func (y yardstick) slowProcessor(m *member) (why string, isUnsure bool) {
	speeds, usual := m.load.speeds, y.speed.without(m.host)
	if len(speeds) > 1 && slices.Max(speeds)*slowFactor < usual {
		return fmt.Sprintf("its processor is %.0f times slower than those of the other hosts", usual/slices.Max(speeds)), false
	}
	return "", len(speeds) > 0 && speeds[0]*slowFactor < usual
}

// lagsAlone reports whether a member is too slow to answer in time. Two examinations would take such a
// host half a minute. A silent host first gets its heartbeat timeout, without the extension for an overloaded machine.
func (y yardstick) lagsAlone(m *member, heartbeat time.Duration) bool {
	l := &m.load
	isOverdue := !l.Asked.IsZero() && l.unanswered > max(heartbeat, longestSample)+lateAnswer
	return (isOverdue || l.lagged > longestSample) && l.lateness().Seconds() > slowFactor*y.delay.without(m.host)
}

// judgeHead returns an event, once, if the head has a rank and is slow. A healthy head is often the limit, and each
// examination delays it. So the time between them doubles.
func (u *holdup) judgeHead(m *member, usual yardstick, now time.Time) (slow *Event, examine bool) {
	age := now.Sub(u.jobBegan)
	if u.headTold || m.Rank == HeadRank || age < leastAge/2 {
		return nil, false
	}
	why, isUnsure := usual.slowProcessor(m)
	if m.load.Awaits != "" && m.load.starved > longestSample {
		why = m.load.Awaits + " is slow"
	}
	if why != "" {
		u.headTold = true
		return &Event{
			Time: now, Kind: Stalled, Cause: Slow, Member: m.Member, Rank: m.Rank, Host: m.Label,
			What:   "the job waits for the head, host " + m.Label + ": " + why,
			Action: "to take its rank off the head, stop the job, and resume it without that host in the hostfile or in --host",
		}, false
	}
	if examine = isUnsure || !now.Before(u.headAt); examine {
		u.headAt = now.Add(age)
	}
	return nil, examine
}

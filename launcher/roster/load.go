package roster

import (
	"cmp"
	"slices"
	"time"

	"halorun/comm"
	"halorun/launcher/control"
)

const (
	// A member is idle if it needs less than idleShare of its threads. It may borrow a call of the slow host now and then.
	idleShare = 0.5
	// An answer that takes lateAnswer has waited behind other bytes.
	lateAnswer = 2 * time.Second
	// A member that computes answers within laggingAnswer, unless it hardly gets a processor.
	laggingAnswer = time.Second
	// longestLag limits what one answer counts for, since the host may only have paused.
	longestLag = 3 * time.Second
)

// load is what the surveys show of a member's work and waits.
type load struct {
	control.Load // the latest answer
	links        map[*member]comm.Peer
	delay        time.Duration // of that answer
	isFresh      bool          // an answer has come since the previous survey
	answered     time.Time
	unanswered   time.Duration // for how long surveys have gone unanswered since then
	lagged       time.Duration // waited for late answers while it computed; it shrinks again otherwise

	// At the previous survey:
	bytesBefore int64
	linksBefore map[*member]comm.Peer

	waited  time.Duration // for disks and links, in all
	stuck   time.Duration // in waits that moved few bytes; it shrinks again otherwise
	starved time.Duration // the same, but work shrinks it faster
	longest time.Duration // the largest value of stuck; it shrinks slowly
	speeds  []float64     // of the two latest examinations, the latest first
}

func (l *load) isIdle() bool {
	return !l.Asked.IsZero() && l.Busy < idleShare && !l.Calls && l.Awaits == ""
}

// lateness returns how long the latest answer took, or how long the next one has taken.
func (l *load) lateness() time.Duration { return max(l.delay, l.unanswered) }

// take notes an answer. ours counts the bytes at the launcher's end of Load.Link.
func (l *load) take(a *control.Activity, ours comm.Stats, e *epoch, now time.Time) {
	l.Load, l.links = *a.Load, make(map[*member]comm.Peer)
	l.delay, l.isFresh = now.Sub(l.Asked), true
	if l.delay > laggingAnswer && l.Busy > idleShare {
		l.lagged += min(l.delay, now.Sub(l.answered), longestLag)
	} else {
		l.lagged = max(0, l.lagged-laggingAnswer)
	}
	l.answered, l.unanswered = now, 0
	if l.Speed > 0 {
		l.speeds = append([]float64{l.Speed}, l.speeds[:min(1, len(l.speeds))]...)
	}
	for _, p := range a.Peers {
		if peer := e.member(p.Rank); peer != nil {
			l.links[peer] = p
		}
	}
	if l.delay > lateAnswer || ours.Sent > l.Link.Received || ours.Received < l.Link.Sent {
		l.awaitLink()
	}
}

func (l *load) awaitLink() { l.Awaits = cmp.Or(l.Awaits, "its link") }

// blameLinks finds the links that have bytes under way. Of each it blames the end that has more such
// links, or else the far later answer, or else the first host. A link on which nothing arrives is silent, and
// has its own timeout.
func blameLinks(members []*member, head *host) {
	var jammed [][2]*member
	count := make(map[*host]int)
	for _, to := range members {
		for from, in := range to.load.links {
			isKnown := from.load.isFresh && to.load.isFresh
			isUnderWay := from.Label != to.Label && in.Received < from.load.links[to].Sent
			if isKnown && isUnderWay && in.Arrived != to.load.linksBefore[from].Arrived {
				jammed = append(jammed, [2]*member{from, to})
				count[from.host]++
				count[to.host]++
			}
		}
	}

	count[head] = 0
	for _, ends := range jammed {
		slices.MaxFunc(ends[:], func(a, b *member) int {
			return cmp.Or(count[a.host]-count[b.host], compareDelays(a.load.delay, b.load.delay), b.Rank-a.Rank)
		}).load.awaitLink()
	}
}

// compareDelays takes similar delays for equal: the answers of a host are late, too, if its relay's are.
func compareDelays(a, b time.Duration) int {
	if max(a, b) < 2*min(a, b) {
		return 0
	}
	return cmp.Compare(a, b)
}

// countWait adds the time since the previous survey. usualRate is that of the other hosts.
func (l *load) countWait(sample time.Duration, usualRate float64) {
	if !l.isFresh {
		l.unanswered += sample
		return
	}
	change := -1.0
	if l.Awaits != "" {
		l.waited += sample
		if rate := float64(l.Bytes-l.bytesBefore) / sample.Seconds(); !l.Calls && rate*slowFactor < usualRate {
			change = 1
		}
	}
	l.stuck = max(0, l.stuck+time.Duration(change*float64(sample)))
	l.longest = max(l.longest-sample/10, l.stuck)

	// Work outweighs waits, so that a host which is only a few times slower is never starved.
	change -= slowFactor * min(l.Busy, 1)
	l.starved = max(0, l.starved+time.Duration(change*float64(sample)))

	l.bytesBefore, l.linksBefore, l.isFresh = l.Bytes, l.links, false
}

// yardstick has the figures of all hosts with ranks.
type yardstick struct {
	speed   figures
	rate    figures // bytes for each second of waiting
	longest figures // seconds
	delay   figures // seconds
}

func newYardstick(ranks []*seat) yardstick {
	y := yardstick{make(figures), make(figures), make(figures), make(figures)}
	for _, s := range ranks {
		l, h := &s.member.load, s.host
		y.rate[h] = max(y.rate[h], float64(l.Bytes)/(l.waited+time.Second).Seconds())
		y.longest[h] = max(y.longest[h], l.longest.Seconds())
		y.delay[h] = max(y.delay[h], l.lateness().Seconds())
		if len(l.speeds) > 0 {
			y.speed[h] = max(y.speed[h], l.speeds[0])
		}
	}
	return y
}

// figures has a value for each host.
type figures map[*host]float64

// without returns the median of the other hosts, or 0.
func (f figures) without(h *host) float64 {
	var others []float64
	for other, value := range f {
		if other != h {
			others = append(others, value)
		}
	}
	if others == nil {
		return 0
	}
	slices.Sort(others)
	return others[len(others)/2]
}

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
	movedBefore [control.Ways]comm.Stats
	linksBefore map[*member]comm.Peer

	moved         [control.Ways][directions]float64 // bytes since then
	rates         [control.Ways][directions]capacity
	usualRate     float64 // of the others, on the way that it awaits
	forgottenRate float64 // usualRate before forgetRates, as long as the same wait lasts
	file          fileWait
	starved       time.Duration // in waits that moved few bytes; it shrinks again otherwise
	speeds        []float64     // of the two latest examinations, the latest first
}

const (
	inbound = iota
	outbound
	directions
)

func (l *load) isIdle() bool {
	return !l.Asked.IsZero() && l.Busy < idleShare && !l.Calls && l.Awaits == ""
}

// lateness returns how long the latest answer took, or how long the next one has taken.
func (l *load) lateness() time.Duration { return max(l.delay, l.unanswered) }

// take notes an answer. ours counts the bytes at the launcher's end of Load.Link.
func (l *load) take(a *control.Activity, ours comm.Stats, e *epoch, now time.Time) {
	l.Load, l.links = *a.Load, make(map[*member]comm.Peer)
	l.AwaitsOn %= control.Ways
	l.delay, l.isFresh = now.Sub(l.Asked), true
	if l.delay > laggingAnswer && l.Busy > idleShare {
		l.lagged += min(l.delay, now.Sub(l.answered), leastPatience) // the host may only have paused
	} else {
		l.lagged = max(0, l.lagged-laggingAnswer)
	}
	l.answered, l.unanswered = now, 0
	if l.Speed > 0 {
		l.speeds = append([]float64{l.Speed}, l.speeds[:min(1, len(l.speeds))]...)
	}
	l.Moved[control.ToHead] = comm.Stats{Sent: ours.Received, Received: l.Link.Received}
	for _, p := range a.Peers {
		if peer := e.member(p.Rank); peer != nil {
			l.links[peer] = p
		}
	}
	if l.delay > lateAnswer || ours.Sent > l.Link.Received || ours.Received < l.Link.Sent {
		l.awaitLink(control.ToHead)
	}
}

func (l *load) awaitLink(way control.Way) {
	if l.Awaits == "" {
		l.Awaits, l.AwaitsOn = "its link", way
	}
}

// blameLinks finds the links that have bytes under way. Of each it blames the end that has more such
// links, or else the far later answer, or else the one that leaves, or else the first host. A link on which nothing arrives is silent, and
// has its own timeout.
func blameLinks(members []*member, head *host) {
	var jammed [][2]*member
	count := make(map[*host]int)
	for _, to := range members {
		for from, in := range to.load.links {
			arrived := float64(in.Arrived - to.load.linksBefore[from].Arrived)
			if !to.load.isFresh || from.Label == to.Label || arrived <= 0 {
				continue
			}
			from.load.moved[wayBetween(from, to, head)][outbound] += arrived // what it has sent may only fill a buffer
			to.load.moved[wayBetween(from, to, head)][inbound] += arrived
			if from.load.isFresh && in.Received < from.load.links[to].Sent {
				jammed = append(jammed, [2]*member{from, to})
				count[from.host]++
				count[to.host]++
			}
		}
	}

	count[head] = 0
	for _, ends := range jammed {
		slices.MaxFunc(ends[:], func(a, b *member) int {
			return cmp.Or(count[a.host]-count[b.host], compareDelays(a.load.delay, b.load.delay), a.blameOrder()-b.blameOrder())
		}).load.awaitLink(wayBetween(ends[0], ends[1], head))
	}
}

func wayBetween(a, b *member, head *host) control.Way {
	if a.host == head || b.host == head {
		return control.ToHead
	}
	return control.ToPeers
}

func (m *member) blameOrder() int {
	if m.leaving {
		return 1
	}
	return -m.Rank
}

// compareDelays takes similar delays for equal: the answers of a host are late, too, if its relay's are.
func compareDelays(a, b time.Duration) int {
	if max(a, b) < 2*min(a, b) {
		return 0
	}
	return cmp.Compare(a, b)
}

// countWaits adds the time since the previous survey.
func countWaits(members []*member, sample time.Duration, usual yardstick) {
	// All members that wait on one way may share its other end, so their bytes count together.
	var together [control.Ways][directions]float64
	for _, m := range members {
		l := &m.load
		if !l.isFresh {
			l.unanswered += sample
			continue
		}
		l.countBytes(sample)
		for direction, bytes := range l.awaited() {
			together[l.AwaitsOn][direction] += bytes
		}
	}

	for _, m := range members {
		l := &m.load
		if !l.isFresh {
			continue
		}
		direction := inbound
		if own := l.awaited(); own[outbound] > own[inbound] {
			direction = outbound
		}
		rate := together[l.AwaitsOn][direction] / sample.Seconds()
		if l.starved == 0 && !m.host.isSidelined() {
			l.forgottenRate = 0
		}
		l.usualRate = max(l.forgottenRate, usual.rate[l.AwaitsOn][direction].without(m.host))
		change := -1.0
		if l.Awaits != "" && !l.Calls && rate*slowFactor < l.usualRate {
			change = 1
		}

		// Work outweighs waits, so that a host which is only a few times slower is never starved.
		change -= slowFactor * min(l.Busy, 1)
		l.starved = max(0, l.starved+time.Duration(change*float64(sample)))

		l.movedBefore, l.linksBefore, l.isFresh = l.Moved, l.links, false
		clear(l.moved[:])
	}
}

// countBytes completes moved, and updates the rates.
func (l *load) countBytes(sample time.Duration) {
	for way, now := range l.Moved {
		before, moved := l.movedBefore[way], &l.moved[way]
		moved[inbound] += float64(max(0, now.Received-before.Received))
		moved[outbound] += float64(max(0, now.Sent-before.Sent))
		for direction, bytes := range moved {
			l.rates[way][direction].add(bytes/sample.Seconds(), l.Awaits != "" && l.AwaitsOn == control.Way(way))
		}
	}
	all := l.moved[control.ByAnyFile]
	l.file.add(all[inbound]+all[outbound], sample, l.Awaits != "" && l.AwaitsOn == control.ByAnyFile)
}

// fileWait measures waits for a disk. Its bytes count only when a call returns, so a working one may show none for long.
type fileWait struct {
	seconds, bytes, mostBytes float64 // of the current wait
	grain                     float64 // seconds for the bytes of one survey at most, in the latest wait that has ended
}

func (w *fileWait) add(bytes float64, sample time.Duration, waits bool) {
	if !waits && w.seconds == 0 {
		return
	}
	w.seconds, w.bytes, w.mostBytes = w.seconds+sample.Seconds(), w.bytes+bytes, max(w.mostBytes, bytes)
	if !waits {
		*w = fileWait{grain: w.seconds * w.mostBytes / max(1, w.bytes)}
	}
}

// awaited returns the bytes that have moved on the way for which the member waits, if any.
func (l *load) awaited() (bytes [directions]float64) {
	switch {
	case l.Awaits == "":
		return bytes
	case l.AwaitsOn == control.ToHead, l.AwaitsOn == control.ToPeers:
		return l.moved[l.AwaitsOn]
	}
	for direction, all := range l.moved[control.ByAnyFile] { // a store counts only whole requests
		bytes[direction] = max(0, all-l.moved[control.ToHead][direction]-l.moved[control.ToPeers][direction])
	}
	return bytes
}

// capacity estimates how many bytes a way can move in a second. One that is never found waiting can move more
// than it does, so the rates of a few surveys add up.
type capacity struct{ recent, most float64 }

func (c *capacity) add(rate float64, waits bool) {
	if waits {
		c.recent, c.most = 0, c.most/slowFactor
	}
	c.recent += rate - c.recent/slowFactor
	c.most = max(c.most, c.recent)
}

// yardstick has the figures of the hosts that would take over the work of a slow one.
type yardstick struct {
	speed figures
	delay figures // seconds
	grain figures // of fileWait
	rate  [control.Ways][directions]figures
}

func newYardstick(all *seats, head *host) (y yardstick) {
	ranks := all.ranks()
	for _, s := range idleOrAll(ranks) {
		l := &s.member.load
		y.delay.note(s.host, l.lateness().Seconds())
		y.grain.note(s.host, l.file.grain)
		if len(l.speeds) > 0 {
			y.speed.note(s.host, l.speeds[0])
		}
		y.noteRates(s, control.ByAnyFile, control.ByAnyFile)
		y.noteRates(s, control.ByStore, control.ByStore)
	}

	// All links may lead through that of the head, so only those of other hosts show what is usual.
	isAway := func(s *seat) bool { return s.host != head }
	for _, s := range idleOrAll(filter(ranks, isAway)) {
		y.noteRates(s, control.ToHead, control.ToHead)
		y.noteRates(s, control.ToPeers, control.ToPeers)
		y.noteRates(s, control.ToPeers, control.ToHead)
	}
	if !isSpread(filter(all.all, isAway)) { // there is no other, and the head needs no link for its work
		for _, s := range filter(ranks, func(s *seat) bool { return s.host == head }) {
			y.noteRates(s, control.ToHead, control.ByAnyFile)
		}
	}
	return y
}

// noteRates takes the rates of a member's way for those of another one.
func (y *yardstick) noteRates(s *seat, as, way control.Way) {
	for direction, rate := range s.member.load.rates[way] {
		y.rate[as][direction].note(s.host, rate.most)
	}
}

func isSpread(ranks []*seat) bool {
	return slices.ContainsFunc(ranks, func(s *seat) bool { return s.host != ranks[0].host })
}

// onIdleHosts returns the ranks of the hosts that stay, and have nothing to do.
func onIdleHosts(ranks []*seat) []*seat {
	busy := make(map[*host]bool)
	for _, s := range ranks {
		busy[s.host] = busy[s.host] || s.member.leaving || !s.member.load.isIdle()
	}
	return filter(ranks, func(s *seat) bool { return !busy[s.host] })
}

func idleOrAll(ranks []*seat) []*seat {
	if idle := onIdleHosts(ranks); idle != nil {
		return idle
	}
	return ranks
}

// figures has a value for each host.
type figures map[*host]float64

// note keeps the largest value of a host's members.
func (f *figures) note(h *host, value float64) {
	if *f == nil {
		*f = make(figures)
	}
	(*f)[h] = max((*f)[h], value)
}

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

package plan

import (
	"cmp"
	"slices"
	"time"
)

// Pace is a thread's progress in a stage.
type Pace struct {
	Done, Left    int64         // rows: of all rounds, and of this one
	Busy, Starved time.Duration // in all rounds; of that, waiting for INPUT from the head or a store
}

// speed returns rows a second. A thread that has not finished a row yet is about to.
func (p Pace) speed() float64 {
	return float64(max(1, p.Done)) / max(p.Busy, time.Microsecond).Seconds()
}

// A new plan stops all ranks and repeats some decoding. So it must save a tenth of a stage's time, leastGain, and
// planCosts times as long as the last plan took. On one host, a new plan that repeats no chunk costs next to nothing, so
// the first two limits are cheapness times lower.
const (
	gainShare = 10
	planCosts = 3
	leastGain = 250 * time.Millisecond
	cheapness = 10
)

// gain returns how much sooner a stage ends if all threads share what is left, and when it ends otherwise.
// A thread's last few rows cannot be shared, and an interrupted thread repeats the work of as many.
//
// The parameter few is that number of rows.
func gain(paces []Pace, few int64) (sooner, end time.Duration) {
	var left, speed, longest float64
	for _, p := range paces {
		if p.Busy > 0 {
			left, speed = left+float64(p.Left+min(p.Left, few)), speed+p.speed()
			// Before its first chunk rows are done, a thread seems much slower than it is.
			longest = max(longest, float64(p.Left-few)*p.Busy.Seconds()/float64(max(1, p.Done, few)))
		}
	}
	seconds := func(s float64) time.Duration { return time.Duration(min(s, 1e9) * float64(time.Second)) }
	return seconds(longest - left/speed), seconds(longest)
}

// ripe reports whether a new plan need not wait for threads that have nearly finished. Interrupting them would
// cost more than their last rows.
//
// The plan need not wait if more than twice as many threads are idle as have nearly finished.
func ripe(paces []Pace, few int64) bool {
	idle, near := 0, 0
	for _, p := range paces {
		if p.Left == 0 {
			idle++
		} else if p.Left <= min(few, p.Done/4) {
			near++
		}
	}
	return 2*near < idle
}

// byMember joins the paces of each member's threads.
func byMember(paces []Pace, threads int) []Pace {
	all := make([]Pace, len(paces)/threads)
	for l, p := range paces {
		m := &all[l/threads]
		m.Done, m.Left = m.Done+p.Done, m.Left+p.Left
		m.Busy, m.Starved = m.Busy+p.Busy/time.Duration(threads), m.Starved+p.Starved/time.Duration(threads)
	}
	return all
}

// HasRows reports whether any of the threads has rows left.
func HasRows(threads []Pace) bool {
	return slices.ContainsFunc(threads, func(p Pace) bool { return p.Left > 0 })
}

// headBound reports whether the ranks wait for a store, or for a head that has no time to spare. Their speeds then only
// tell whom it has served first, and a new plan adds to its work.
func headBound(paces []Pace, head int) bool {
	var all Pace
	for _, p := range paces {
		all.Done, all.Busy, all.Starved = all.Done+p.Done, all.Busy+p.Busy, all.Starved+p.Starved
	}
	// A wait counts only when its tile is done, so a rank without any may have waited all the time.
	isFed := func(p Pace) bool { return p.Done > 0 && p.Starved < p.Busy/20 }
	fed := slices.ContainsFunc(slices.Delete(slices.Clone(paces), head, head+1), isFed)
	return !fed && all.Starved > all.Busy/4 && (paces[head].Busy == 0 || paces[head].speed() < 1.5*all.speed())
}

// weights returns the shares of the ranks in the next plan. Those that had no rows count as average.
func weights(paces []Pace, few int64) []float64 {
	all, sum, n := make([]float64, len(paces)), 0.0, 0.0
	for i, p := range paces {
		if p.Busy > 0 {
			if p.Left > 0 { // as in gain; it may only have waited for its first halo
				p.Done = max(p.Done, few)
			}
			all[i], sum, n = p.speed(), sum+p.speed(), n+1
		}
	}
	for i := range all {
		all[i] = cmp.Or(all[i], sum/n)
	}
	return all
}

package plan

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Pace is a thread's progress in a stage. On one host it counts all rounds, and on several only the present one.
type Pace struct {
	Done, Left    int64         // rows
	Busy, Starved time.Duration // of that, waiting for rows or bytes to arrive, or for results to leave
	Moved         int64         // bytes on the links to other members
}

func (p Pace) since(before Pace) Pace {
	return Pace{p.Done - before.Done, p.Left, p.Busy - before.Busy, p.Starved - before.Starved, p.Moved - before.Moved}
}

// IsStarved reports whether a link or a store is the limit.
func (p Pace) IsStarved() bool { return p.Starved > p.Busy/4 }

func (p Pace) bytesASecond() float64 {
	return float64(p.Moved) / max(p.Busy, time.Millisecond).Seconds()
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

	leastPeriod = 300 * time.Millisecond // a shorter pace of another host is mostly chance
)

// gain returns how much sooner a stage ends if all threads share what is left, and when it ends otherwise.
// A thread's last few rows cannot be shared, and an interrupted thread repeats the work of as many.
//
// The parameter few is that number of rows. Threads that starve may share a link or a store, whose bytes go to the others when one
// has finished. So they count as one. The speed of one that has lately finished still counts, since the
// others have yet to show that they inherit it.
func gain(paces []Pace, few int64) (sooner, end time.Duration) {
	var left, speed, longest, starvedLeft, starvedSpeed float64
	lately := longestBusy(paces) * 4 / 5
	for _, p := range paces {
		switch {
		case p.Busy == 0, p.IsStarved() && p.Left == 0 && p.Busy < lately:
			continue
		case p.IsStarved():
			starvedLeft, starvedSpeed = starvedLeft+float64(p.Left), starvedSpeed+p.speed()
		default: // before its first chunk rows are done, a thread seems much slower than it is
			longest = max(longest, float64(p.Left-few)*p.Busy.Seconds()/float64(max(1, p.Done, few)))
		}
		left, speed = left+float64(p.Left+min(p.Left, few)), speed+p.speed()
	}
	if starvedLeft > 0 {
		longest = max(longest, starvedLeft/starvedSpeed)
	}
	return seconds(longest - left/speed), seconds(longest)
}

func longestBusy(paces []Pace) (longest time.Duration) {
	for _, p := range paces {
		longest = max(longest, p.Busy)
	}
	return longest
}

func seconds(s float64) time.Duration {
	if math.IsNaN(s) {
		return 0
	}
	return time.Duration(min(max(s, -1e9), 1e9) * float64(time.Second))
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
	for i := range all {
		m, working := &all[i], time.Duration(0) // user code uses one thread
		for _, p := range paces[i*threads:][:threads] {
			m.Done, m.Left, m.Moved = m.Done+p.Done, m.Left+p.Left, m.Moved+p.Moved
			m.Busy, m.Starved, working = m.Busy+p.Busy, m.Starved+p.Starved, working+min(1, p.Busy)
		}
		m.Busy, m.Starved = m.Busy/max(1, working), m.Starved/max(1, working)
	}
	return all
}

// HasRows reports whether any of the threads has rows left.
func HasRows(threads []Pace) bool {
	return slices.ContainsFunc(threads, func(p Pace) bool { return p.Left > 0 })
}

// Done returns the rows that the threads have finished.
func Done(threads []Pace) float64 { return float64(byMember(threads, len(threads))[0].Done) }

// weights returns the shares of the ranks in the next plan. One that had no rows keeps its part of the weights before, which
// may be nil.
func weights(paces []Pace, few int64, before []float64) []float64 {
	if before == nil {
		before = slices.Repeat([]float64{1}, len(paces))
	}
	all, sum, sumBefore := make([]float64, len(paces)), 0.0, 0.0
	for i, p := range paces {
		if p.Busy > 0 {
			if p.IsStarved() { // a link that ends early loses less than a head that does
				p.Busy += p.Busy / 4
			} else if p.Left > 0 { // as in gain
				p.Done = max(p.Done, few)
			}
			all[i], sum, sumBefore = p.speed(), sum+p.speed(), sumBefore+before[i]
		}
	}
	for i := range all {
		all[i] = cmp.Or(all[i], before[i]*sum/cmp.Or(sumBefore, 1))
	}
	return all
}

func total(weights []float64) (sum float64) {
	for _, weight := range weights {
		sum += weight
	}
	return sum
}

// fedSpeed returns how fast one that starves is between its waits, or 0.
func fedSpeed(paces []Pace) float64 {
	var fed Pace
	for _, p := range paces {
		if p.IsStarved() {
			fed.Done, fed.Busy = fed.Done+p.Done, fed.Busy+p.Busy-p.Starved
		}
	}
	if fed.Done == 0 {
		return 0
	}
	return fed.speed()
}

// concentrate gives the weights of the members that starve to fewer of them, if each would get only a few units of those that
// are left. Fewer members fill the same link, with fewer halos, and end more evenly.
func concentrate(weights []float64, members []Pace, head int, units float64) {
	const leastUnits, reserve = 8, 2
	var starved []int
	var pool float64
	for m, weight := range weights {
		if members[m].IsStarved() && weight > 0 {
			starved, pool = append(starved, m), pool+weight
		}
	}

	// Rows that a member has only received count as done, so it can seem many times faster than it is.
	// If the head computes without waiting, its speed is the limit of that estimate.
	speed := fedSpeed(members)
	if weights[head] > 0 && !members[head].IsStarved() {
		speed = min(speed, weights[head])
	}
	needed := max(1, math.Floor(units*pool/total(weights)/leastUnits), math.Ceil(reserve*pool/speed))
	if !(needed < float64(len(starved))) {
		return
	}

	slices.SortStableFunc(starved, func(a, b int) int { return cmp.Compare(weights[b], weights[a]) })
	for i, m := range starved {
		weights[m] = 0
		if i < int(needed) {
			weights[m] = pool / needed
		}
	}
}

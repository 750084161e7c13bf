package plan

import "sort"

// limits keeps the largest share at the least possible one, when threads get successive units of different sizes. With
// about one unit for each thread, rounding each border by itself could double it.
type limits struct {
	before   []float64 // the size of the units before each unit, and then that of all
	weights  []float64 // the weight of the threads before each thread, and then that of all
	most     float64   // the largest share, for a weight of 1
	earliest []int     // by thread: the first unit from which this thread and the later ones can take all others
}

func newLimits(before, weights []float64) *limits {
	const halvings, slack = 32, 1.01
	l := &limits{before: before, weights: weights, earliest: make([]int, len(weights))}
	lo, hi := 0.0, 2*before[len(before)-1]*float64(len(weights))/weights[len(weights)-1]
	for range halvings {
		if l.try((lo + hi) / 2) {
			hi = l.most
		} else {
			lo = l.most
		}
	}
	l.try(hi * slack)
	return l
}

// try sets most and earliest, and reports whether the threads can take all units.
func (l *limits) try(most float64) bool {
	threads := len(l.weights) - 1
	l.most, l.earliest[threads] = most, len(l.before)-1
	for thread := threads - 1; thread >= 0; thread-- {
		l.earliest[thread] = sort.SearchFloat64s(l.before, l.before[l.earliest[thread+1]]-l.share(thread))
	}
	return l.earliest[0] == 0
}

func (l *limits) share(thread int) float64 { return l.most * (l.weights[thread+1] - l.weights[thread]) }

// clamp moves the end of a thread's units, so that neither this thread nor the later ones get too much.
func (l *limits) clamp(thread, first, end int) int {
	latest := sort.SearchFloat64s(l.before, l.before[first]+l.share(thread)) - 1
	return max(min(end, latest), l.earliest[thread+1], first)
}

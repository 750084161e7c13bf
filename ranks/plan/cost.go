package plan

import (
	"math"
	"slices"
)

// A row costs:
//
//	on the head         on the head's link      on its member
//	decode, if serial   its bytes in and out    compute
//	serve
//
// Its member reads and writes by itself what it can reach, and then the head and its link have no part in that. The first plan
// has estimates of these costs. A Judge replaces them by what it measures.

// Costs has the time for a row, in any unit.
type Costs struct {
	Compute float64   // on a thread of any member
	Serial  float64   // on the head, where only one thread can do it
	Serving []float64 // by member: on the head
	Link    []float64 // by member: on the head's link
	// Optional has the members that get only as many rows as make the job faster, and none unless they make it
	// LeastGain times as fast. The others get a full share.
	Optional  []bool
	LeastGain float64
}

// Weights returns the shares of the members. That of a member whose processor is its only limit is 1.
func (c Costs) Weights(head, threads int) []float64 {
	const steps, enough = 32, 0.99
	best, fastest := c.rates(head, threads, 0)
	least := fastest * c.LeastGain
	for step := 1; step <= steps; step++ {
		if rates, all := c.rates(head, threads, float64(step)/steps); all*enough > fastest && all >= least {
			best, fastest = rates, all
		}
	}
	for m := range best {
		best[m] *= c.Compute / float64(threads)
	}
	return best
}

// rates returns how many rows each member computes in a unit of time, and how many the job does. The optional members get a
// part of the rows that they could compute.
func (c Costs) rates(head, threads int, part float64) (rates []float64, all float64) {
	const watching = 0.01 // of a thread, for each other member: ssh, progress and pace
	rates = slices.Repeat([]float64{float64(threads) / c.Compute}, len(c.Serving))
	rates[head] = 0

	var onLink float64
	for m, rate := range rates {
		onLink += rate * c.Link[m]
	}
	busy := math.Min(watching*float64(len(rates)-1), float64(threads)/2)
	for m := range rates {
		if c.Link[m] > 0 {
			rates[m] /= max(1, onLink)
		}
		if c.Optional[m] {
			rates[m] *= part
		}
		all, busy = all+rates[m], busy+rates[m]*(c.Serial+c.Serving[m])
	}

	rates[head] = max(0, float64(threads)-busy) / (c.Compute + c.Serial)
	all = all/max(1, busy/float64(threads)) + rates[head]
	return rates, min(all, 1/c.Serial)
}

package distance

import (
	"math"
	"slices"
)

// envelope is the memory of lower.
type envelope struct{ sites []site }

// site is the vertex of a parabola.
type site struct {
	at, square float64
	label      uint64
}

func (s *site) squareAt(x, weight float64) float64 {
	return s.square + float64(weight*float64((x-s.at)*(x-s.at)))
}

// lower extends squares by one axis: element i becomes the least squares[j] + weight·(i−j)². It
// gets the label of that j, and in a tie the least one. labels may be nil. Squares above the limit
// do not count.
//
// The test for hidden parabolas is that of Maurer, Qi and Raghavan (2003), which needs no division.
func (e *envelope) lower(squares []float64, labels []uint64, weight, limit float64) {
	e.sites = slices.Grow(e.sites[:0], len(squares)+1)
	sites, n := e.sites[:len(squares)+1], 0
	for i, square := range squares {
		if square > limit {
			continue
		}
		at := float64(i)
		for ; n >= 2; n-- {
			u, v := &sites[n-2], &sites[n-1]
			a, b, c := v.at-u.at, at-v.at, at-u.at
			if float64(c*(v.square-float64(weight*float64(a*b)))) <= float64(b*u.square)+float64(a*square) {
				break // one that only ties stays, for its label
			}
		}
		sites[n].at, sites[n].square = at, square
		if labels != nil {
			sites[n].label = labels[i]
		}
		n++
	}
	if n == 0 {
		for i := range squares {
			squares[i] = math.Inf(1)
		}
		return
	}

	sites = sites[:n]
	k := 0
	for i := range squares {
		x := float64(i)
		least, label := sites[k].squareAt(x, weight), sites[k].label
		for k+1 < len(sites) {
			next := &sites[k+1]
			square := next.squareAt(x, weight)
			if square > least {
				break
			}
			if square < least || next.label < label {
				label = next.label
			}
			least = square
			k++
		}
		squares[i] = least
		if labels != nil {
			labels[i] = label
		}
	}
}

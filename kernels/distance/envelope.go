package distance

import (
	"math"

	"halorun/internal/rowbuf"
)

// envelope is the memory of lower.
type envelope struct {
	sites  []site
	firsts []int32 // for each element, the last site that becomes the nearest there, or 0
}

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
func (e *envelope) lower(squares []float64, labels []uint64, weight, limit float64) {
	e.sites = rowbuf.Resized(e.sites, len(squares))
	switch sites := visibleSites(e.sites, squares, weight, limit); {
	case len(sites) == 0:
		for i := range squares {
			squares[i] = math.Inf(1)
		}
	case labels == nil:
		e.fill(squares, sites, weight)
	default:
		fillWithLabels(squares, labels, sites, weight)
	}
}

// visibleSites returns the parabolas that are the lowest somewhere, if only in a tie. Its test is
// that of Maurer, Qi and Raghavan (2003), which needs no division.
func visibleSites(sites []site, squares []float64, weight, limit float64) []site {
	n, at := 0, -1.0
	for _, square := range squares {
		at++
		if square > limit {
			continue
		}
		for ; n >= 2; n-- {
			u, v := &sites[n-2], &sites[n-1]
			a, b, c := v.at-u.at, at-v.at, at-u.at
			if float64(c*(v.square-float64(weight*float64(a*b)))) <= float64(b*u.square)+float64(a*square) {
				break
			}
		}
		sites[n].at, sites[n].square = at, square
		n++
	}
	return sites[:n]
}

// fill computes where each site takes over, since a branch at each such place would often be mispredicted.
func (e *envelope) fill(squares []float64, sites []site, weight float64) {
	e.firsts = rowbuf.Zeroed(e.firsts, len(squares)+1)
	firsts := e.firsts
	for k := 1; k < len(sites); k++ {
		u, v := &sites[k-1], &sites[k]
		crossing := ((v.square-u.square)/(weight*(v.at-u.at)) + (u.at + v.at)) / 2
		firsts[max(0, min(int(crossing+1), len(squares)))] = int32(k)
	}

	k, x := int32(0), 0.0
	for i, first := range firsts[:len(squares)] {
		k = max(k, first)
		squares[i] = sites[k].squareAt(x, weight)
		x++
	}
}

// fillWithLabels compares the parabolas at each element, so that it sees each tie.
func fillWithLabels(squares []float64, labels []uint64, sites []site, weight float64) {
	for k := range sites {
		sites[k].label = labels[int(sites[k].at)]
	}

	k := 0
	for i := range squares {
		x := float64(i)
		least, label := sites[k].squareAt(x, weight), sites[k].label
		for ; k+1 < len(sites); k++ {
			next := &sites[k+1]
			square := next.squareAt(x, weight)
			if square > least {
				break
			}
			if square < least || next.label < label {
				label = next.label
			}
			least = square
		}
		squares[i], labels[i] = least, label
	}
}

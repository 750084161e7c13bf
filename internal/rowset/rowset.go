// Package rowset has sets of rows.
package rowset

import (
	"slices"
	"sort"

	"halorun/kernels"
)

// Set is a set of rows: sorted runs that neither overlap nor touch.
type Set []kernels.Rows

// One returns the run that has only n.
func One(n int) kernels.Rows { return kernels.Rows{Lo: n, Hi: n + 1} }

// With returns the union of s and a run. It may overwrite s.
func (s Set) With(r kernels.Rows) Set {
	if r.Len() == 0 {
		return s
	}
	// The runs s[i:j] overlap or touch r.
	i := sort.Search(len(s), func(i int) bool { return s[i].Hi >= r.Lo })
	j := i
	for ; j < len(s) && s[j].Lo <= r.Hi; j++ {
		r = kernels.Rows{Lo: min(r.Lo, s[j].Lo), Hi: max(r.Hi, s[j].Hi)}
	}
	return slices.Replace(s, i, j, r)
}

// Union returns the union of runs in any order.
func Union(runs ...[]kernels.Rows) Set { return kernels.Merged(slices.Concat(runs...)) }

// Longest returns the length of the longest run, or 0 if there is none.
func Longest(runs []kernels.Rows) (rows int) {
	for _, run := range runs {
		rows = max(rows, run.Len())
	}
	return rows
}

// Without returns the part of s that is not in o.
func (s Set) Without(o Set) Set {
	var rest Set
	for _, r := range s {
		for _, hole := range o.Within(r) {
			if hole.Lo > r.Lo {
				rest = append(rest, kernels.Rows{Lo: r.Lo, Hi: hole.Lo})
			}
			r.Lo = hole.Hi
		}
		if r.Len() > 0 {
			rest = append(rest, r)
		}
	}
	return rest
}

// And returns the intersection of s and o.
func (s Set) And(o Set) Set {
	var both Set
	for _, r := range s {
		both = append(both, o.Within(r)...)
	}
	return both
}

// Len returns the number of rows.
func (s Set) Len() int {
	n := 0
	for _, r := range s {
		n += r.Len()
	}
	return n
}

// Within returns the part of s that is in tile. Runs of s that touch each other stay apart.
func (s Set) Within(tile kernels.Rows) Set {
	var parts Set
	for _, run := range s[sort.Search(len(s), func(i int) bool { return s[i].Hi > tile.Lo }):] {
		if run.Lo >= tile.Hi {
			break
		}
		if part := run.Intersect(tile); part.Len() > 0 {
			parts = append(parts, part)
		}
	}
	return parts
}

// Cut divides runs into tiles of at most n rows.
func Cut(runs []kernels.Rows, n int) []kernels.Rows {
	var tiles []kernels.Rows
	for _, run := range runs {
		for y := run.Lo; y < run.Hi; y += n {
			tiles = append(tiles, kernels.Rows{Lo: y, Hi: min(y+n, run.Hi)})
		}
	}
	return tiles
}

// Has reports whether s has all the rows.
func (s Set) Has(rows kernels.Rows) bool { return s.Within(rows).Len() == rows.Len() }

package raster

import "sort"

// Extent is the part of a file from byte From up to, but not including, byte To.
type Extent struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Extents are parts of a file in ascending order, without overlaps.
type Extents []Extent

// Inside returns the parts of x that lie in s. x must not be empty.
func (s Extents) Inside(x Extent) Extents {
	var in Extents
	for _, e := range s[s.first(x.From):] {
		if e.From >= x.To {
			break
		}
		in = append(in, Extent{max(e.From, x.From), min(e.To, x.To)})
	}
	return in
}

// Outside returns the parts of x that do not lie in s. x must not be empty.
func (s Extents) Outside(x Extent) Extents {
	var out Extents
	for _, e := range s[s.first(x.From):] {
		if e.From >= x.To {
			break
		}
		if x.From < e.From {
			out = append(out, Extent{x.From, e.From})
		}
		x.From = e.To
	}
	if x.From < x.To {
		out = append(out, x)
	}
	return out
}

// first returns the index of the first extent that ends after byte at.
func (s Extents) first(at int64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].To > at })
}

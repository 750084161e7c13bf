// Package byterange has ranges of the bytes of a file, and sets of such ranges.
package byterange

import (
	"slices"
	"sort"
)

// Range is the part of a file from byte From up to, but not including, byte To.
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// Len returns the number of bytes.
func (r Range) Len() int64 { return r.To - r.From }

// Has reports whether the byte at an offset is in r.
func (r Range) Has(at int64) bool { return r.From <= at && at < r.To }

// In returns the part of b.
func (r Range) In(b []byte) []byte { return b[r.From:r.To] }

// Set is a set of bytes: ranges in ascending order that do not overlap.
type Set []Range

// With returns the union of s and x, in which x is joined with the ranges that it touches. It may
// overwrite s.
func (s Set) With(x Range) Set {
	if x.Len() <= 0 {
		return s
	}
	first := s.first(x.From - 1)
	end := first
	for ; end < len(s) && s[end].From <= x.To; end++ {
		x = Range{min(x.From, s[end].From), max(x.To, s[end].To)}
	}
	return slices.Replace(s, first, end, x)
}

// Prefix returns the length of the range that begins at byte 0, or 0 if there is none.
func (s Set) Prefix() int64 {
	if len(s) == 0 || s[0].From > 0 {
		return 0
	}
	return s[0].To
}

// Around returns the range that has the byte at an offset, or an empty one.
func (s Set) Around(at int64) Range {
	if i := s.first(at); i < len(s) && s[i].Has(at) {
		return s[i]
	}
	return Range{}
}

// Outside returns the parts of x that do not lie in s. x must not be empty.
func (s Set) Outside(x Range) Set {
	var out Set
	for _, e := range s[s.first(x.From):] {
		if e.From >= x.To {
			break
		}
		if x.From < e.From {
			out = append(out, Range{x.From, e.From})
		}
		x.From = e.To
	}
	if x.From < x.To {
		out = append(out, x)
	}
	return out
}

// first returns the index of the first range that ends after byte at.
func (s Set) first(at int64) int {
	return sort.Search(len(s), func(i int) bool { return s[i].To > at })
}

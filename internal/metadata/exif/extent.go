package exif

import (
	"cmp"
	"slices"

	"halorun/internal/byterange"
)

// extent is a range of bytes: from is the first, and to is the one after the last.
type extent struct{ from, to uint64 }

func (x extent) within(size uint64) extent { return extent{min(x.from, size), min(x.to, size)} }

// union returns the bytes of all extents. It sorts them, so that the set grows only at its end.
func union(all []extent) (s byterange.Set) {
	slices.SortFunc(all, func(a, b extent) int { return cmp.Compare(a.from, b.from) })
	for _, x := range all {
		s = s.With(byterange.Range{From: int64(x.from), To: int64(x.to)})
	}
	return s
}

// in returns the bytes of the extent.
func (x extent) in(text []byte) []byte { return text[x.from:x.to] }

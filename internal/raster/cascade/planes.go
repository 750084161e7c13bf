package cascade

import (
	"iter"
	"slices"

	"halorun/internal/codec/pyramid"
)

// Planes is what a Cascade makes: a Pyramid for each plane, in one file or one folder.
//
// All chunk rows have numbers, in the order in which they are written. A file of one plane has the smallest level
// first. Otherwise the full size of all planes comes first, and then the other levels of each, from the smallest on.
type Planes struct {
	Forms []Pyramid // the first is that of plane 0
	// One of these two is nil.
	File   pyramid.Framer
	Folder pyramid.Files

	form          []int // by plane
	full, reduced []int // by plane: the number of its first chunk row of level 0, and of the other levels
	tops          []int // by plane: the sum of the heights before it. The last is that of all.
	rows          int   // number of chunk rows
}

// One returns the Planes of a picture.
func One(p Pyramid) *Planes {
	s := NewPlanes([]Pyramid{p}, nil, 1)
	if file, ok := p.Container.(pyramid.File); ok {
		s.File, s.full[0], s.reduced[0] = onePlane{file}, s.rows-p.ChunkRows(0), 0
	} else {
		s.Folder = p.Container.(pyramid.Folder)
	}
	return s
}

// onePlane is the Framer of a picture.
type onePlane struct{ pyramid.File }

func (f onePlane) Frame(sizes func(plane int) [][]uint32) (frame pyramid.Frame, err error) {
	frame.Header, err = f.Header(sizes(0))
	return frame, err
}

// NewPlanes returns the Planes of a stack, without File and Folder. form has the index in forms for each plane, or is nil.
func NewPlanes(forms []Pyramid, form []int, count int) *Planes {
	s := &Planes{Forms: forms, form: form, full: make([]int, count), reduced: make([]int, count), tops: make([]int, count+1)}
	for plane := range count {
		p := s.Of(plane)
		s.full[plane], s.tops[plane+1] = s.rows, s.tops[plane]+p.Levels[0].Height
		s.rows += p.ChunkRows(0)
	}
	for plane := range count {
		s.reduced[plane] = s.rows
		s.rows += s.Of(plane).rowsBelow(0)
	}
	return s
}

// rowsBelow returns the number of chunk rows in the levels that are smaller than the given one.
func (s Shape) rowsBelow(level int) (n int) {
	for level++; level < len(s.Levels); level++ {
		n += s.ChunkRows(level)
	}
	return n
}

// Count returns the number of planes.
func (s *Planes) Count() int { return len(s.full) }

// Of returns the Pyramid of a plane.
func (s *Planes) Of(plane int) *Pyramid {
	if s.form == nil {
		return &s.Forms[0]
	}
	return &s.Forms[s.form[plane]]
}

// Top returns the number of a plane's first row. Rows are numbered through all planes, so Top(Count()) counts them all.
func (s *Planes) Top(plane int) int { return s.tops[plane] }

// PlaneAt returns the plane that has a row.
func (s *Planes) PlaneAt(y int) int { return lastAtMost(s.tops, y) }

// lastAtMost returns the index of the last of some sorted numbers that is at most n.
func lastAtMost(sorted []int, n int) int {
	i, _ := slices.BinarySearch(sorted, n+1)
	return i - 1
}

// Len returns the number of chunk rows in all levels of all planes.
func (s *Planes) Len() int { return s.rows }

// Number returns the number of a chunk row.
func (s *Planes) Number(b ChunkRow) int {
	if b.Level == 0 {
		return s.full[b.Plane] + b.Row
	}
	return s.reduced[b.Plane] + s.Of(b.Plane).rowsBelow(b.Level) + b.Row
}

// At returns the chunk row with a number.
func (s *Planes) At(number int) ChunkRow {
	if plane := lastAtMost(s.full, number); plane >= 0 && number < s.full[plane]+s.Of(plane).ChunkRows(0) {
		return ChunkRow{plane, 0, number - s.full[plane]}
	}
	plane := lastAtMost(s.reduced, number)
	p := s.Of(plane)
	b := ChunkRow{plane, len(p.Levels) - 1, number - s.reduced[plane]}
	for ; b.Row >= p.ChunkRows(b.Level); b.Level-- {
		b.Row -= p.ChunkRows(b.Level)
	}
	return b
}

// All yields the chunk rows by their numbers.
func (s *Planes) All() iter.Seq[ChunkRow] {
	return func(yield func(ChunkRow) bool) {
		for number := range s.rows {
			if !yield(s.At(number)) {
				return
			}
		}
	}
}

// Has reports whether there is such an item.
func (s *Planes) Has(k Key) bool { return 0 <= k.Plane && k.Plane < s.Count() && s.Of(k.Plane).has(k) }

// ChunkRowBytes returns the largest Pyramid.ChunkRowBytes.
func (s *Planes) ChunkRowBytes() (most int64) {
	for _, p := range s.Forms {
		most = max(most, p.ChunkRowBytes())
	}
	return most
}

// Frame returns that of the File. The chunk rows lie between its header and its trailer by their numbers, without gaps.
// sizesOf returns the sizes of a chunk row's pieces.
func (s *Planes) Frame(sizesOf func(ChunkRow) ([]uint32, error)) (frame pyramid.Frame, err error) {
	var failed error
	frame, err = s.File.Frame(func(plane int) [][]uint32 {
		p := s.Of(plane)
		sizes := make([][]uint32, len(p.Levels))
		for level := range sizes {
			for row := range p.ChunkRows(level) {
				pieces, err := sizesOf(ChunkRow{plane, level, row})
				if err != nil {
					failed, pieces = err, make([]uint32, p.Across(level)*p.Pieces)
				}
				sizes[level] = append(sizes[level], pieces...)
			}
		}
		return sizes
	})
	if failed != nil {
		return frame, failed
	}
	return frame, err
}

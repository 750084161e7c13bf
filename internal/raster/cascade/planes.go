package cascade

import (
	"iter"
	"slices"

	"halorun/internal/codec/pyramid"
)

// Planes is what a Cascade makes: a Pyramid for each plane or volume, in one file or one folder.
//
// All chunk rows have numbers, in the order in which they are written. A file of one plane has the smallest level
// first. Otherwise the full size of all planes comes first, and then the other levels of each, from the smallest on.
type Planes struct {
	Forms []Pyramid // the first is that of plane 0
	// One of these two is nil.
	File   pyramid.Framer
	Folder pyramid.Files
	// Segments has the first plane of each segment of a video, and then the number of planes. Otherwise it is nil.
	Segments []int
	Encoder  int // is part of their keys, so that those of another encoder do not count

	form          []int        // by plane
	voxels        []voxelPlace // by plane; nil if there is no volume
	full, reduced []int        // by plane: the number of its first chunk row of level 0, and of the other levels
	tops          []int        // by plane: the sum of the heights before it. The last is that of all.
	rows          int          // number of chunk rows
}

// voxelPlace says where a plane lies in its volume.
type voxelPlace struct {
	planes []int // by z; nil unless its chunks are deep
	z      int
}

// One returns the Planes of an image.
func One(p Pyramid) *Planes {
	s := NewPlanes([]Pyramid{p}, nil, 1, nil)
	if file, ok := p.Container.(pyramid.File); ok {
		s.File, s.full[0], s.reduced[0] = onePlane{file}, s.rows-p.count(0), 0
	} else {
		s.Folder = p.Container.(pyramid.Folder)
	}
	return s
}

// onePlane is the Framer of an image.
type onePlane struct{ pyramid.File }

func (f onePlane) Frame(sizes func(plane int) [][]uint32) (frame pyramid.Frame, err error) {
	frame.Header, err = f.Header(sizes(0))
	return frame, err
}

// NewPlanes returns the Planes of a stack, without File and Folder. form has the index in forms for each plane, or is nil.
// volumes has the planes along z of each Pyramid with Depths.
func NewPlanes(forms []Pyramid, form []int, count int, volumes [][]int) *Planes {
	s := &Planes{Forms: forms, form: form, full: make([]int, count), reduced: make([]int, count), tops: make([]int, count+1)}
	if volumes != nil {
		s.voxels = make([]voxelPlace, count)
	}
	for _, planes := range volumes {
		for z, plane := range planes {
			s.voxels[plane] = voxelPlace{planes, z}
		}
	}
	for plane := range count {
		s.full[plane], s.tops[plane+1] = s.rows, s.tops[plane]+s.Of(plane).Levels[0].Height*s.Of(plane).Sections()
		s.rows += s.owned(plane, 0)
	}
	for plane := range count {
		s.reduced[plane] = s.rows
		s.rows += s.rowsBelow(plane, 0)
	}
	return s
}

// placeOf returns the first plane of a plane's volume, and its z. A plane with flat chunks is a volume of its own.
func (s *Planes) placeOf(plane int) (first, z int) {
	if s.voxels == nil || s.voxels[plane].planes == nil {
		return plane, 0
	}
	return s.voxels[plane].planes[0], s.voxels[plane].z
}

// Deep reports whether the chunks of any volume have several planes, or its levels have fewer.
func (s *Planes) Deep() bool { return s.voxels != nil }

// Slab returns the planes that share the chunks of a plane's level 0, by z. The caller must not change them.
func (s *Planes) Slab(plane int) []int {
	if s.voxels == nil || s.voxels[plane].planes == nil {
		return []int{plane}
	}
	p, at := s.Of(plane), s.voxels[plane]
	slab := p.Slab(0, p.SlabOf(at.z))
	return at.planes[slab.Lo:slab.Hi]
}

// ChunkRowOf returns the chunk row of level 0 that has a row of chunks in a section of a plane.
func (s *Planes) ChunkRowOf(plane, section, row int) ChunkRow {
	first, z := s.placeOf(plane)
	p := s.Of(plane)
	return ChunkRow{first, 0, p.join(0, p.SlabOf(z), row, section)}
}

// owned returns the number of a level's chunk rows that belong to a plane.
func (s *Planes) owned(plane, level int) int {
	_, z := s.placeOf(plane)
	if z > 0 {
		return 0
	}
	return s.Of(plane).count(level)
}

// rowsBelow returns the number of a plane's chunk rows in the levels that are smaller than the given one.
func (s *Planes) rowsBelow(plane, level int) (n int) {
	for level++; level < len(s.Of(plane).Levels); level++ {
		n += s.owned(plane, level)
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

// Top returns the number of a plane's first row. Rows are numbered through all planes and their sections, so
// Top(Count()) counts them all.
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
	return s.reduced[b.Plane] + s.rowsBelow(b.Plane, b.Level) + b.Row
}

// At returns the chunk row with a number.
func (s *Planes) At(number int) ChunkRow {
	plane := lastAtMost(s.full, number)
	if plane >= 0 && number < s.full[plane]+s.owned(plane, 0) {
		return ChunkRow{plane, 0, number - s.full[plane]}
	}
	plane = lastAtMost(s.reduced, number)
	p := s.Of(plane)
	b := ChunkRow{plane, len(p.Levels) - 1, number - s.reduced[plane]}
	for ; b.Row >= p.count(b.Level); b.Level-- {
		b.Row -= p.count(b.Level)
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
func (s *Planes) Has(k Key) bool {
	if k.Plane < 0 || k.Plane >= s.Count() {
		return false
	}
	p := s.Of(k.Plane)
	exists := 0 <= k.Level && k.Level < len(p.Levels) && 0 <= k.Row && k.Row < s.owned(k.Plane, k.Level)
	return k == TableOf(k.Plane) || k == s.SegmentOf(k.Plane) ||
		exists && !p.isEmpty(k.ChunkRow) && (k.IsChunks() || k.IsFragment() && k.Level > 0 && p.hasFragment(k))
}

// ChunkRowBytes returns the largest Pyramid.ChunkRowBytes.
func (s *Planes) ChunkRowBytes() (most int64) {
	for _, p := range s.Forms {
		most = max(most, p.ChunkRowBytes())
	}
	return most
}

// Frame returns the header and the trailer of the File. The chunk rows lie back to back between
// them, in the order of their numbers. sizesOf returns the sizes of a chunk row's pieces.
func (s *Planes) Frame(sizesOf func(ChunkRow) ([]uint32, error)) (frame pyramid.Frame, err error) {
	var failed error
	frame, err = s.File.Frame(func(plane int) [][]uint32 {
		p := s.Of(plane)
		sizes := make([][]uint32, len(p.Levels))
		for level := range sizes {
			for row := range p.count(level) {
				b := ChunkRow{plane, level, row}
				pieces, err := sizesOf(b)
				if err != nil {
					failed, pieces = err, make([]uint32, p.chunks(b).Len()*p.Pieces)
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

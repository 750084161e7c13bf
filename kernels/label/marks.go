package label

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"halorun/kernels/dtype"
)

// Rule says which pixels form an object, and which objects are kept.
type Rule struct {
	Diagonal         bool   // pixels that share only a corner are connected
	ByValue          bool   // only equal pixels are connected
	Voxels           uint8  // the neighbours of a voxel: 6, 18 or 26, instead of Diagonal; 0 for an image
	MinArea, MaxArea uint64 // in pixels; a MaxArea of 0 is no limit
	DropsEdge        bool   // objects that touch the border of the image are not kept
	Largest          int    // unless 0, only so many of the kept objects stay
}

// Flags in an area.
const (
	openArea = 1 << 63 // the same as open
	edgeArea = 1 << 62 // the object is dropped for DropsEdge
)

// Keeps reports whether an object of the given area gets a label, apart from Largest.
func (r Rule) Keeps(area uint64) bool {
	return area&edgeArea == 0 && area >= r.MinArea && (r.MaxArea == 0 || area <= r.MaxArea)
}

// joined returns the area of two parts of an object, with the flags of both.
func joined(a, b uint64) uint64 {
	const flags = openArea | edgeArea
	return (a + b&^flags) | b&flags
}

// areaOf returns the area of a run. isOuter says that its whole row lies at the border of the image.
func (l layout) areaOf(run Span, isOuter bool) uint64 {
	area := uint64(run.Hi - run.Lo)
	if l.DropsEdge && (isOuter || run.Lo == 0 || int(run.Hi) == l.width) {
		area |= edgeArea
	}
	return area
}

// The planes of a row's marks. Each has a bit for each pixel. All but the first exist only for ByValue,
// and say that the pixel differs from a neighbour.
const (
	foreground = iota
	unlikeLeft
	unlikeAbove // the first plane of a Neighbour
)

// Neighbour is an earlier row whose pixels can touch those of a row.
type Neighbour struct {
	Z, Y  int    // its distance
	reach uint32 // 1 if a pixel also touches the pixels to the left and right of its column
	plane int    // of the marks for the same column; with a reach, those for the left and the right one follow
}

// neighbours has the rows for each connectivity.
var neighbours = [...][]Neighbour{
	4:  {{0, -1, 0, unlikeAbove}},
	8:  {{0, -1, 1, unlikeAbove}},
	6:  {{0, -1, 0, unlikeAbove}, {-1, 0, 0, 3}},
	18: {{0, -1, 1, unlikeAbove}, {-1, 0, 1, 5}, {-1, -1, 0, 8}, {-1, 1, 0, 9}},
	26: {{0, -1, 1, unlikeAbove}, {-1, 0, 1, 5}, {-1, -1, 1, 8}, {-1, 1, 1, 11}},
}

// Neighbours returns the earlier rows that can touch a row. The caller must not change them.
func (r Rule) Neighbours() []Neighbour {
	switch {
	case r.Voxels > 0:
		return neighbours[r.Voxels]
	case r.Diagonal:
		return neighbours[8]
	}
	return neighbours[4]
}

// layout describes the marks of a row. In memory, each plane fills whole words; between Marker and Put,
// whole bytes.
type layout struct {
	Rule
	width, planes int
	words         int // of a plane
}

func (r Rule) layout(width int) layout {
	r.Diagonal = r.Diagonal && width > 1 // so that marks never take more than 3 bytes a pixel
	l := layout{r, width, 1, (width + 63) / 64}
	if r.ByValue {
		all := r.Neighbours()
		last := all[len(all)-1]
		l.planes = last.plane + 1 + 2*int(last.reach)
	}
	return l
}

// MarkBytes returns the size of the packed marks of a row. They always fit into a row of RGB.
func (r Rule) MarkBytes(width int) int { return min(r.layout(width).planes*((width+7)/8), 3*width) }

// narrow reports whether planes of whole bytes would exceed MarkBytes. Then the marks travel bit after bit. This
// happens only in volumes of fewer than 10 columns.
func (l layout) narrow() bool { return l.planes*((l.width+7)/8) > 3*l.width }

// rowBytes returns the size of a row's marks in memory.
func (l layout) rowBytes() int { return 8 * l.planes * l.words }

// mostRuns returns the greatest number of runs in a row.
func (l layout) mostRuns() int {
	if l.ByValue {
		return l.width
	}
	return (l.width + 1) / 2
}

func (l layout) plane(marks []byte, n int) []uint64 {
	return dtype.View[uint64](marks)[n*l.words:][:l.words]
}

// pack converts marks from whole words to the compact form of MarkBytes bytes that Put accepts.
func (l layout) pack(dst, marks []byte) {
	if l.narrow() {
		clear(dst[:3*l.width])
		for i := range l.planes * l.width {
			dst[i/8] |= byte(l.plane(marks, i/l.width)[0]>>(i%l.width)&1) << (i % 8)
		}
		return
	}
	for n, size := 0, (l.width+7)/8; n < l.planes; n++ {
		copy(dst[n*size:][:size], marks[8*n*l.words:])
	}
}

// unpack is the inverse of pack.
func (l layout) unpack(marks, src []byte) {
	if l.narrow() {
		clear(marks)
		for i := range l.planes * l.width {
			l.plane(marks, i/l.width)[0] |= uint64(src[i/8]>>(i%8)&1) << (i % l.width)
		}
		return
	}
	for n, size := 0, (l.width+7)/8; n < l.planes; n++ {
		l.plane(marks, n)[l.words-1] = 0
		copy(marks[8*n*l.words:], src[n*size:][:size])
	}
}

// Span is a run of pixels of one object in a row: the columns [Lo, Hi).
type Span struct{ Lo, Hi, Label uint32 }

// countRuns returns the number of runs in a row.
func (l layout) countRuns(marks []byte) (n int) {
	set, before := l.plane(marks, foreground), uint64(0)
	if l.ByValue {
		for i, unlike := range l.plane(marks, unlikeLeft) {
			n += bits.OnesCount64(set[i] & unlike)
		}
		return n
	}
	for _, w := range set {
		n += bits.OnesCount64(w &^ (w<<1 | before>>63))
		before = w
	}
	return n
}

// appendRuns appends the n runs of a row to dst, without labels.
func (l layout) appendRuns(dst []Span, marks []byte, n int) []Span {
	if n == 0 {
		return dst
	}
	dst = slices.Grow(dst, n)[:len(dst)+n]
	runs, set := dst[len(dst)-n:], l.plane(marks, foreground)
	runs[n-1].Hi = uint32(l.width) // if the row ends with a whole word, no bit marks the end
	var unlike []uint64
	if l.ByValue {
		unlike = l.plane(marks, unlikeLeft)
	}
	begun, ended, before := 0, 0, uint64(0)
	for i, w := range set {
		left := w<<1 | before>>63
		changes := w ^ left
		before = w
		if unlike != nil {
			changes |= unlike[i]
		}
		for b := changes & w; b != 0; b &= b - 1 {
			runs[begun].Lo = uint32(64*i + bits.TrailingZeros64(b))
			begun++
		}
		for b := changes & left; b != 0; b &= b - 1 {
			runs[ended].Hi = uint32(64*i + bits.TrailingZeros64(b))
			ended++
		}
	}
	return dst
}

// alike reports whether a run with the given marks has the value of another run that it touches. plane is
// that of the other run's Neighbour.
func (l layout) alike(marks []byte, plane int, run, other Span) bool {
	x := max(run.Lo, other.Lo)
	if other.Hi == run.Lo {
		plane++
	} else if other.Lo == run.Hi {
		plane, x = plane+2, run.Hi-1
	}
	return marks[8*plane*l.words+int(x/8)]>>(x%8)&1 == 0
}

// Samples describes the pixels of an image.
type Samples struct {
	Type   dtype.Type
	Bands  int  // without alpha
	Alpha  bool // follows the bands; a pixel whose alpha is 0 is background
	Nodata dtype.Nodata
}

// MayBeMissing reports whether any pixel can be transparent, or have a missing sample.
func (s Samples) MayBeMissing() bool {
	_, hasNodata := s.Nodata.In(s.Type)
	return hasNodata || s.Alpha
}

// Marker computes the marks of rows. Only one goroutine may use it at a time.
type Marker struct {
	layout
	size        int                   // bytes of a pixel without alpha
	clean       func(dst, src []byte) // nil if pixels are equal exactly when their bytes are
	findMissing func(dst []uint64, src []byte)
	here, other []byte // cleaned rows
	zeros       []byte // 64 pixels
	marks       []byte
}

// NewMarker returns a Marker for rows of the given width.
func NewMarker(r Rule, width int, s Samples) *Marker {
	m := &Marker{layout: r.layout(width), size: s.Bands * s.Type.Bytes()}
	m.marks, m.zeros = make([]byte, m.rowBytes()), make([]byte, 64*m.size)
	if !s.MayBeMissing() && !s.Type.IsFloat() {
		return m
	}
	m.here, m.other = make([]byte, width*m.size), make([]byte, width*m.size)
	switch size := s.Type.Bytes(); {
	case s.Type == dtype.Float32:
		m.clean, m.findMissing = cleaner[float32](s)
	case s.Type == dtype.Float64:
		m.clean, m.findMissing = cleaner[float64](s)
	case size == 1:
		m.clean, m.findMissing = cleaner[uint8](s)
	case size == 2:
		m.clean, m.findMissing = cleaner[uint16](s)
	case size == 4:
		m.clean, m.findMissing = cleaner[uint32](s)
	default:
		m.clean, m.findMissing = cleaner[uint64](s)
	}
	return m
}

// cleaner returns a function that removes alpha, and gives equal pixels equal bytes. Missing samples,
// transparent pixels and -0 become 0. All NaNs are one value, or missing if any sample can be.
// The second function is for MarkMissing.
func cleaner[T uint8 | uint16 | uint32 | uint64 | float32 | float64](s Samples) (clean func(dst, src []byte), find func([]uint64, []byte)) {
	var missing, nan T
	v, hasNodata := s.Nodata.In(s.Type)
	if hasNodata {
		sample := make([]byte, 8)
		s.Type.Set(sample, 0, v)
		missing = dtype.View[T](sample)[0]
	} else if s.Type.IsFloat() {
		nan = T(math.NaN())
	}
	copyClean := func(dst, src []T) {
		for i, v := range src[:len(dst)] {
			if v == missing || v == 0 {
				v = 0
			} else if v != v {
				v = nan
			}
			dst[i] = v
		}
	}
	step := s.Bands
	if s.Alpha {
		step++
	}
	find = func(set []uint64, row []byte) {
		src := dtype.View[T](row)
		for band := range step {
			isAlpha := band == s.Bands
			for x, i := 0, band; i < len(src) && (isAlpha || hasNodata); x, i = x+1, i+step {
				if v := src[i]; (isAlpha && v == 0) || (!isAlpha && (v == missing || v != v)) {
					set[x/64] |= 1 << (x % 64)
				}
			}
		}
	}
	clean = func(to, from []byte) {
		dst, src, n := dtype.View[T](to), dtype.View[T](from), s.Bands
		if !s.Alpha {
			copyClean(dst, src)
			return
		}
		for ; len(dst) > 0; dst, src = dst[n:], src[n+1:] {
			if src[n] == 0 {
				clear(dst[:n])
			} else {
				copyClean(dst[:n], src)
			}
		}
	}
	return clean, find
}

// MarkMissing sets the bit of each pixel that is transparent, or has a missing sample.
func (m *Marker) MarkMissing(set []uint64, row []byte) {
	if m.findMissing != nil {
		m.findMissing(set, row)
	}
}

// Mark writes the marks of a row to the first MarkBytes of dst. Only ByValue reads the other rows, one for
// each of Neighbours. For those outside the image or volume, any row will do.
func (m *Marker) Mark(dst, row []byte, others ...[]byte) {
	if m.clean != nil {
		m.clean(m.here, row)
		row = m.here
	}
	row = row[:m.width*m.size]
	set := m.plane(m.marks, foreground)
	for i := range set {
		set[i] = differences(row[64*i*m.size:min(64*(i+1)*m.size, len(row))], m.zeros, m.size)
	}
	if m.ByValue {
		m.compare(unlikeLeft, row, row, -1)
		for i, n := range m.Neighbours() {
			m.compareWith(n, row, others[i])
		}
	}
	m.pack(dst, m.marks)
}

// compareWith sets the planes of a neighbour. row is already clean.
func (m *Marker) compareWith(n Neighbour, row, other []byte) {
	if m.clean != nil {
		m.clean(m.other, other)
		other = m.other
	}
	m.compare(n.plane, row, other, 0)
	if n.reach > 0 {
		m.compare(n.plane+1, row, other, -1)
		m.compare(n.plane+2, row, other, 1)
	}
}

// compare sets the bits of a plane where pixel x of row differs from pixel x+shift of other. The first
// pixel differs from what is left of the image.
func (m *Marker) compare(plane int, row, other []byte, shift int) {
	unlike := m.plane(m.marks, plane)
	for i := range unlike {
		lo, hi := max(64*i, -shift), min(64*(i+1), m.width, m.width-shift)
		unlike[i] = differences(row[lo*m.size:hi*m.size], other[(lo+shift)*m.size:], m.size) << (lo % 64)
	}
	if shift < 0 {
		unlike[0] |= 1
	}
}

// differences returns a bit for each of the up to 64 pixels of a, which is set if the pixel of b differs.
func differences(a, b []byte, size int) (set uint64) {
	if b = b[:len(a)]; bytes.Equal(a, b) {
		return 0
	}
	x := 0
	if size <= 8 && size&(size-1) == 0 {
		// A carry sets the highest bit of each pixel that is not 0. The product collects these bits.
		k := &wordTricks[bits.TrailingZeros(uint(size))]
		for ; len(a) >= 8 && len(b) >= 8; a, b, x = a[8:], b[8:], x+k.pixels {
			w := binary.LittleEndian.Uint64(a) ^ binary.LittleEndian.Uint64(b)
			set |= ((((w & k.low) + k.low) | w) &^ k.low) * k.collect >> ((64 - k.pixels) & 63) << (x & 63)
		}
	}
	for ; len(a) > 0; a, b, x = a[size:], b[size:], x+1 {
		var d byte
		for i, v := range a[:size] {
			d |= v ^ b[i]
		}
		set |= (uint64(d) + 255) >> 8 << (x & 63)
	}
	return set
}

// wordTricks has the constants for pixels of 1, 2, 4 and 8 bytes.
var wordTricks = [4]struct {
	pixels       int    // in a word
	low, collect uint64 // all bits but the highest of each pixel; see differences
}{
	{8, 0x7f7f7f7f7f7f7f7f, 0x0002040810204081},
	{4, 0x7fff7fff7fff7fff, 1<<45 | 1<<30 | 1<<15 | 1},
	{2, 0x7fffffff7fffffff, 1<<31 | 1},
	{1, 0x7fffffffffffffff, 1},
}

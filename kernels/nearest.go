package kernels

import (
	"math"
	"unsafe"
)

// nearest copies one sample of the input for each sample of the result.
type nearest struct {
	in, out       Shape
	columns, rows []int   // the input's column and row for those of the result
	offsets       []int32 // of the columns in a row, in bytes
	table         *rowTable
	place         Placement
}

func newNearest(in Shape, sides [2]scaling, at func(scaling) []int) *nearest {
	out := Shape{sides[0].out, sides[1].out, in.Channels}
	n := &nearest{in: in, out: out, columns: at(sides[0]), rows: at(sides[1]), place: placeOf(sides)}
	w := windows{taps: 1, first: make([]int32, out.Width), weights: make([]int32, out.Width)}
	for i, column := range n.columns {
		w.first[i] = int32(column)
		n.offsets = append(n.offsets, int32(column*in.Channels))
	}
	n.table = newRowTable(rowCodes[path].copies, w, in.Width, in.Channels)
	return n
}

// leftSamples returns the positions of filter nearest, which are those of OpenCV's INTER_NEAREST:
// the sample at the left end of the pixel, not at its middle.
func leftSamples(s scaling) []int {
	if s.given {
		return s.samplesAt(0)
	}
	at := make([]int, s.out)
	for i := range at {
		at[i] = min(int(math.Floor(float64(i)*s.step)), s.in-1)
	}
	return at
}

// middleSamples returns the positions of filter nearest-exact, which are those of OpenCV's
// INTER_NEAREST_EXACT, in fixed point with 16 bits after the point.
func middleSamples(s scaling) []int {
	if s.given {
		return s.samplesAt(0.5)
	}
	f, at := (s.in<<16+s.out/2)/s.out, make([]int, s.out)
	for i := range at {
		at[i] = min((f*i+f/2-s.in%2)>>16, s.in-1)
	}
	return at
}

func (n *nearest) OutShape(Shape) Shape { return n.out }
func (n *nearest) Border() Border       { return BorderNone }
func (n *nearest) Bind(Shape) Applier   { return n }
func (n *nearest) Place() Placement     { return n.place }

func (n *nearest) InRows(out Rows) Rows {
	if out.Len() == 0 {
		return Rows{}
	}
	return Rows{n.rows[out.Lo], n.rows[out.Hi-1] + 1}
}

// Apply implements Applier.
func (n *nearest) Apply(dst, src [][]byte, out Rows) {
	for i, row := range dst {
		from := n.rows[out.Lo+i] - n.rows[out.Lo]
		if i > 0 && n.rows[out.Lo+i] == n.rows[out.Lo+i-1] {
			copy(row, dst[i-1])
			continue
		}
		if n.table != nil {
			n.table.compute(dst[i:i+1], src[from:], 0, nil, nil)
			continue
		}
		touch(src[from])
		copyPixels(row, src[from], n.offsets, n.in.Channels, 0)
	}
}

// copyPixels copies size bytes from each of the offsets in a row, which ascend. It copies whole
// words while they fit: the next ones overwrite what is too much. The row that comes next starts
// next bytes after src.
func copyPixels(dst, src []byte, offsets []int32, size, next int) {
	words := len(offsets)
	if size > wordsz {
		words = 0
	}
	for words > 0 && ((words-1)*size+wordsz > len(dst) || int(offsets[words-1])+wordsz > len(src)) {
		words--
	}
	x := 0
	if path >= isaAVX2 && words >= 4 {
		copyWords(&dst[0], &src[0], &offsets[0], size, words/4, next)
		x = words / 4 * 4
	}
	to, from := unsafe.SliceData(dst), unsafe.SliceData(src)
	for ; x < words; x++ {
		store(to, x*size, load(from, int(offsets[x])))
	}
	const long = 2 * wordsz
	for ; size <= long && x < len(offsets) && x*size+long <= len(dst) && int(offsets[x])+long <= len(src); x++ {
		*(*[long]byte)(unsafe.Add(unsafe.Pointer(to), x*size)) = *(*[long]byte)(unsafe.Add(unsafe.Pointer(from), offsets[x]))
	}
	for ; x < len(offsets); x++ {
		copy(dst[x*size:(x+1)*size], src[offsets[x]:])
	}
}

// Reference implements Op.
func (n *nearest) Reference(in Planes) Planes {
	return picked(in, n.out, func(y, x int) (int, int) { return n.rows[y], n.columns[x] })
}

// picked returns the picture whose sample at (y, x) is that of the input at from(y, x).
func picked(in Planes, out Shape, from func(y, x int) (int, int)) Planes {
	planes := newPlanes(len(in), out.Height, out.Width)
	for c, plane := range planes {
		plane.Apply(func(y, x int, _ float64) float64 { return in[c].At(from(y, x)) }, plane)
	}
	return planes
}

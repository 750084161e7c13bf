package resize

import (
	"math"
	"unsafe"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// LeftSamples returns the positions of filter nearest, which are those of OpenCV's INTER_NEAREST:
// the sample at the left end of the pixel, not at its middle.
func LeftSamples(s Scaling) []int {
	if s.Given {
		return s.samplesAt(0)
	}
	at := make([]int, s.Out)
	for i := range at {
		at[i] = min(int(math.Floor(float64(i)*s.Step)), s.In-1)
	}
	return at
}

// MiddleSamples returns the positions of filter nearest-exact, which are those of OpenCV's
// INTER_NEAREST_EXACT, in fixed point with 16 bits after the point.
func MiddleSamples(s Scaling) []int {
	if s.Given {
		return s.samplesAt(0.5)
	}
	f, at := (s.In<<16+s.Out/2)/s.Out, make([]int, s.Out)
	for i := range at {
		at[i] = min((f*i+f/2-s.In%2)>>16, s.In-1)
	}
	return at
}

// Picker copies pixels. It is safe for concurrent use.
//
//	dst[y][x] = src[rows[y]][columns[x]]
type Picker struct {
	rows    []int
	offsets []int32 // of the columns in a row, in bytes
	size    int     // of a pixel in bytes
	table   *rowTable
}

// Apply implements vec.Applier.
func (n *Picker) Apply(dst, src [][]byte, out vec.Span) {
	for i, row := range dst {
		from := n.rows[out.Lo+i] - n.rows[out.Lo]
		if i > 0 && n.rows[out.Lo+i] == n.rows[out.Lo+i-1] {
			copy(row, dst[i-1])
			continue
		}
		if t := n.table; t != nil {
			touch(src[from])
			t.run(rowGroup{{&row[0]}, {&src[from][0]}}, vec.BytesAt(&t.blocks[0]), &t.table[0], len(t.blocks), t.rounds, t.step)
			continue
		}
		next := n.rows[min(out.Lo+i+1, out.Hi-1)] - n.rows[out.Lo]
		copyPixels(row, src[from], n.offsets, n.size, vec.Distance(src[from], src[next]))
	}
}

// NewPicker returns the Picker for ascending columns and rows of an image of shape in.
func NewPicker(in vec.Shape, columns, rows []int) *Picker {
	n := &Picker{rows: rows, size: in.Channels}
	w := windows{taps: 1, first: make([]int32, len(columns)), weights: make([]int32, len(columns))}
	for i, column := range columns {
		w.first[i] = int32(column)
		n.offsets = append(n.offsets, int32(column*in.Channels))
	}
	n.table = newRowTable(rowCodes[vec.Path].copies, w, in.Width, in.Channels)
	return n
}

// copyPixels copies size bytes from each of the offsets in a row, which ascend. It copies whole
// words while they fit: the next ones overwrite what is too much. The row that comes next starts
// next bytes after src.
func copyPixels(dst, src []byte, offsets []int32, size, next int) {
	words := len(offsets)
	if size > swar.Size {
		words = 0
	}
	for words > 0 && ((words-1)*size+swar.Size > len(dst) || int(offsets[words-1])+swar.Size > len(src)) {
		words--
	}
	x := 0
	if vec.HasAVX2() && words >= 4 {
		copyWords(&dst[0], &src[0], &offsets[0], size, words/4, next)
		x = words / 4 * 4
	}
	to, from := unsafe.SliceData(dst), unsafe.SliceData(src)
	for ; x < words; x++ {
		swar.Store(to, x*size, swar.Load(from, int(offsets[x])))
	}
	const long = 2 * swar.Size
	for ; size <= long && x < len(offsets) && x*size+long <= len(dst) && int(offsets[x])+long <= len(src); x++ {
		*(*[long]byte)(unsafe.Add(unsafe.Pointer(to), x*size)) = *(*[long]byte)(unsafe.Add(unsafe.Pointer(from), offsets[x]))
	}
	for ; x < len(offsets); x++ {
		copy(dst[x*size:(x+1)*size], src[offsets[x]:])
	}
}

package kernels

import (
	"unsafe"

	"halorun/kernels/dtype"
)

// The layout of sorted columns, which the assembly shares.
const (
	rankStride    = 2112 + 12*4096 // holds a strip and its sides for 1,024 bands of float32
	medianSpill   = 1280
	medianStrip   = 768 // bytes of a row at a time, unless pixels are large
	medianLeast   = 32  // smallest number of bytes for the assembly
	medianLargest = 7   // size
)

// medianNetwork is the fast path of small medians. It uses sorting networks on whole registers of
// samples: it sorts the columns of all squares in a row, then merges the columns of each square.
type medianNetwork struct {
	medianRoutines
	size  int
	in    Shape
	pad   int // bytes from the middle of a square to its side
	step  int // bytes of a row at a time
	ranks []byte
	rows  []*byte
}

// medianRoutines are those for one size, type and instruction set.
type medianRoutines struct {
	sort  func(dst *byte, rows **byte, n int)
	merge func(dst, columns *byte, channels, n int)
	// whole does both in a single step, away from the picture's edges. It is nil if there is no
	// such routine.
	whole func(dst *byte, rows **byte, channels, n int)
}

// medianTable has the routines by type, then for AVX2 and AVX-512, then for sizes 3, 5 and 7.
var medianTable = [...][2][3]medianRoutines{
	{
		{{sort3RowsAVX2, median3AVX2, medianOf3RowsAVX2}, {sort5RowsAVX2, median5AVX2, nil}, {sort7RowsAVX2, median7AVX2, nil}},
		{{sort3RowsAVX512, median3AVX512, medianOf3RowsAVX512}, {sort5RowsAVX512, median5AVX512, nil}, {sort7RowsAVX512, median7AVX512, nil}},
	},
	{
		{{sort3RowsUint16AVX2, median3Uint16AVX2, medianOf3RowsUint16AVX2}, {sort5RowsUint16AVX2, median5Uint16AVX2, nil}, {sort7RowsUint16AVX2, median7Uint16AVX2, nil}},
		{{sort3RowsUint16AVX512, median3Uint16AVX512, medianOf3RowsUint16AVX512}, {sort5RowsUint16AVX512, median5Uint16AVX512, nil}, {sort7RowsUint16AVX512, median7Uint16AVX512, nil}},
	},
	{
		{{sort3RowsInt16AVX2, median3Int16AVX2, medianOf3RowsInt16AVX2}, {sort5RowsInt16AVX2, median5Int16AVX2, nil}, {sort7RowsInt16AVX2, median7Int16AVX2, nil}},
		{{sort3RowsInt16AVX512, median3Int16AVX512, medianOf3RowsInt16AVX512}, {sort5RowsInt16AVX512, median5Int16AVX512, nil}, {sort7RowsInt16AVX512, median7Int16AVX512, nil}},
	},
	{
		{{sort3RowsFloat32AVX2, median3Float32AVX2, nil}, {sort5RowsFloat32AVX2, median5Float32AVX2, nil}, {sort7RowsFloat32AVX2, median7Float32AVX2, nil}},
		{{sort3RowsFloat32AVX512, median3Float32AVX512, nil}, {sort5RowsFloat32AVX512, median5Float32AVX512, nil}, {sort7RowsFloat32AVX512, median7Float32AVX512, nil}},
	},
}

// hasMedianNetwork reports whether the instruction set has a network for the size and the picture.
func hasMedianNetwork(size int, in Shape, by isa) bool {
	return size <= medianLargest && by >= isaAVX2 && in.RowBytes() >= medianLeast && 4*(size/2)*in.Channels+2*medianStrip <= rankStride
}

func newMedianNetwork(size int, t dtype.Type, in Shape, by isa) *medianNetwork {
	pad := size / 2 * in.Channels
	return &medianNetwork{
		medianRoutines: medianTable[t][by-isaAVX2][size/2-1], size: size, in: in, pad: pad, step: max(medianStrip, 2*pad),
		ranks: aligned(size*rankStride + medianSpill), rows: make([]*byte, size),
	}
}

// Apply implements Applier.
func (m *medianNetwork) Apply(dst, src [][]byte, _ Rows) {
	n, edge := m.in.RowBytes(), max(medianLeast, m.pad)
	inner := m.whole != nil && n >= 3*edge
	for y, out := range dst {
		if inner {
			rows := src[y : y+m.size]
			m.strip(out[:edge], rows, 0, edge)
			m.strip(out[n-edge:], rows, n-edge, n)
			if y%2 == 0 {
				m.inner(dst[y:min(y+2, len(dst))], src[y:])
			}
			continue
		}
		for lo := 0; lo < n; {
			hi := min(lo+m.step, n)
			if n-hi < medianLeast {
				hi = n
			}
			m.strip(out[lo:hi], src[y:y+m.size], lo, hi)
			lo = hi
		}
	}
}

// inner computes the medians for one or two rows, except for samples whose squares reach beyond the
// left or right edge. Two rows share most of their source rows.
func (m *medianNetwork) inner(dst, src [][]byte) {
	pad := m.pad
	end := m.in.RowBytes() - pad
	for lo := pad; lo < end; {
		hi := min(lo+m.step, end)
		if end-hi < medianLeast {
			hi = end
		}
		for y, out := range dst {
			for i, row := range src[y : y+m.size] {
				m.rows[i] = at(row, lo-pad, hi-lo+2*pad)
			}
			m.whole(&out[lo], unsafe.SliceData(m.rows), m.in.Channels, hi-lo)
		}
		lo = hi
	}
}

// strip computes the medians of the bytes lo to hi.
func (m *medianNetwork) strip(out []byte, rows [][]byte, lo, hi int) {
	c, pad := m.in.Channels, m.pad
	from, to := max(0, lo-pad), min(m.in.RowBytes(), hi+pad)
	for i, row := range rows {
		m.rows[i] = at(row, from, to-from)
	}
	start := pad - (lo - from)
	m.sort(&m.ranks[start], unsafe.SliceData(m.rows), to-from)
	// The columns at the picture's edges replace those beyond them.
	for rank := range m.size {
		repeatEnds(m.ranks[rank*rankStride:][:hi-lo+2*pad], start, start+to-from, c)
	}
	m.merge(&out[0], &m.ranks[0], c, len(out))
}

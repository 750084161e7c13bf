package kernels

import "halorun/kernels/dtype"

// medianNetwork is the fast path of small medians. It uses sorting networks on whole registers of
// samples: it sorts each row of a square, and merges the rows only as far as the median requires.
type medianNetwork struct {
	*smallSquares
	in       Shape
	ends, to [][]byte // the samples near an edge with their margins, and their results
}

const medianLargest = 7 // size

// medianTable has the routines by type, then for AVX2 and AVX-512, then for sizes 3, 5 and 7.
var medianTable = [...][2][3]squaresRoutine{
	{
		{medianOf3RowsAVX2, medianOf5RowsAVX2, medianOf7RowsAVX2},
		{medianOf3RowsAVX512, medianOf5RowsAVX512, medianOf7RowsAVX512},
	},
	{
		{medianOf3RowsUint16AVX2, medianOf5RowsUint16AVX2, medianOf7RowsUint16AVX2},
		{medianOf3RowsUint16AVX512, medianOf5RowsUint16AVX512, medianOf7RowsUint16AVX512},
	},
	{
		{medianOf3RowsInt16AVX2, medianOf5RowsInt16AVX2, medianOf7RowsInt16AVX2},
		{medianOf3RowsInt16AVX512, medianOf5RowsInt16AVX512, medianOf7RowsInt16AVX512},
	},
	{
		{medianOf3RowsFloat32AVX2, medianOf5RowsFloat32AVX2, medianOf7RowsFloat32AVX2},
		{medianOf3RowsFloat32AVX512, medianOf5RowsFloat32AVX512, medianOf7RowsFloat32AVX512},
	},
}

// medianCubes has the routines for 3 × 3 × 3 samples by type, then for AVX2 and AVX-512.
var medianCubes = [...][2]squaresRoutine{
	{medianOfCubes3RowsAVX2, medianOfCubes3RowsAVX512},
	{medianOfCubes3RowsUint16AVX2, medianOfCubes3RowsUint16AVX512},
	{medianOfCubes3RowsInt16AVX2, medianOfCubes3RowsInt16AVX512},
	{medianOfCubes3RowsFloat32AVX2, medianOfCubes3RowsFloat32AVX512},
}

func medianRoutine(size, depth int, t dtype.Type, channels int) squaresRoutine {
	if depth > 1 {
		return medianCubes[t][path-isaAVX2]
	}
	if size == 3 && path >= isaAVX512 && channels <= squareBlock {
		return byType(t, medianShifting3RowsAVX512, medianShifting3RowsUint16AVX512, medianShifting3RowsInt16AVX512, medianShifting3RowsFloat32AVX512)
	}
	return medianTable[t][path-isaAVX2][size/2-1]
}

// hasMedianNetwork reports whether the instruction set has a network for the size.
func hasMedianNetwork(size int) bool { return size <= medianLargest && path >= isaAVX2 }

func newMedianNetwork(size, depth int, t dtype.Type, in Shape) *medianNetwork {
	routine := medianRoutine(size, depth, t, in.Channels)
	m := &medianNetwork{smallSquares: newSmallSquares(routine, rectangle{size, size}, depth, in.Channels), in: in}
	longest := 2*m.margin + squareBlock // of a row without an inside
	m.ends, m.to = makeRows(Shape{longest + 2*m.margin, (squareRows + size - 1) * depth, 1}), makeRows(Shape{longest, squareRows, 1})
	return m
}

// Apply implements Applier.
func (m *medianNetwork) Apply(dst, src [][]byte, _ Rows) {
	n := m.in.RowBytes()
	inside := m.inside(0, n, n)
	for y := 0; y < len(dst); y += squareRows {
		to := dst[y:min(y+squareRows, len(dst))]
		from := src[y*m.depth:][:(len(to)+m.height-1)*m.depth]
		if inside.Len() == 0 {
			m.edge(to, from, 0, n)
			continue
		}
		m.edge(to, from, 0, inside.Lo)
		m.apply(to, inside.Lo, from, inside.Lo, inside.Len())
		m.edge(to, from, inside.Hi, n)
	}
}

// edge computes the bytes lo to hi from copies, in which the pixels at the picture's edges replace those
// beyond them.
func (m *medianNetwork) edge(dst, src [][]byte, lo, hi int) {
	side := m.width / 2 * m.channels
	from, to := max(0, lo-side), min(m.in.RowBytes(), hi+side)
	for i, row := range src {
		line, start := m.ends[i][m.margin-side:][:hi-lo+2*side], side-(lo-from)
		repeatEnds(line, start, start+copy(line[start:], row[from:to]), m.channels)
	}
	m.apply(m.to[:len(dst)], 0, m.ends, m.margin, wholeBlocks(hi-lo))
	for i, row := range dst {
		copy(row[lo:hi], m.to[i])
	}
}

package kernels

import "halorun/kernels/dtype"

// cuboidMedian is medianFilter for a window of several planes. Its fast paths are those of medianFilter. They get the rows
// of all planes interleaved, so a window is a rectangle that moves down by one row of each plane at a time.
type cuboidMedian struct {
	medianFilter
	reachZ
}

func (m cuboidMedian) Bind(in Shape) Applier      { return onePlane{m, in} }
func (m cuboidMedian) Reference(in Planes) Planes { return m.ReferencePlanes([]Planes{in})[0] }

// hasNetwork reports whether windows without missing samples are sorted with vector instructions.
func (m cuboidMedian) hasNetwork() bool {
	return m.size == 1 && SortsAcross(m.pixel.Type, m.depth()) || m.size == 3 && m.depth() == 3 && hasMedianNetwork(3)
}

// samples implements sampler.
func (m cuboidMedian) samples() int {
	if m.hasNetwork() && m.pixel.Nodata == "" {
		return 2 * m.size * m.depth()
	}
	return 16 * (m.size + 8) * m.depth()
}

// planesBytes implements planeKeeper.
func (m cuboidMedian) planesBytes(in Shape, rows, _ int) int64 {
	n := int64(m.depth()) * int64(rows*sizeOf[[]byte]()+sortedBytes+32*in.Channels)
	if !m.hasNetwork() || m.pixel.Nodata != "" {
		n += int64(m.depth()) * int64(ranksBytes*ranksSamples(m.size, in))
	}
	return n + stepBytes
}

// BindPlanes implements Volumetric.
func (m cuboidMedian) BindPlanes(in Shape, _ int) PlanesApplier {
	var fast Applier
	switch {
	case m.hasNetwork() && m.size == 1:
		fast = &medianAlongZ{m.pixel.Type, makeRows(Shape{sortedBytes, m.depth() + 1, 1})}
	case m.hasNetwork():
		fast = newMedianNetwork(m.size, m.depth(), m.pixel.Type, in)
	}
	return &interleaver{Applier: m.withRanks(in, m.depth(), fast), pixel: m.pixel, in: in}
}

// ReferencePlanes implements Volumetric.
func (m cuboidMedian) ReferencePlanes(in []Planes) []Planes {
	return referenceOfPicks(in, rectangle{m.size, m.size}, m.reachZ, m.pixel, lesserMedian)
}

// interleaver gives an Applier the first row of each plane, then the second, and so on. Alpha stays as it is.
type interleaver struct {
	Applier
	pixel Pixel
	in    Shape
	rows  [][]byte
}

// ApplyPlanes implements PlanesApplier.
func (a *interleaver) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, out Rows) {
	a.rows = a.rows[:0]
	for y := range src[0] {
		for _, plane := range src {
			a.rows = append(a.rows, plane[y])
		}
	}
	a.Apply(dst, a.rows, out)
	own := src[len(src)/2][(len(src[0])-len(dst))/2:]
	for y, row := range dst {
		a.pixel.copyAlpha(row, own[y], a.in)
	}
}

// sortedBytes is how much of a row medianAlongZ sorts at a time.
const sortedBytes = 2048

// medianAlongZ is the fast path for interleaved rows and windows of one sample in each plane.
type medianAlongZ struct {
	t       dtype.Type
	buffers [][]byte // one for each plane, and a spare one
}

// Apply implements Applier.
func (m *medianAlongZ) Apply(dst, src [][]byte, _ Rows) {
	depth := len(m.buffers) - 1
	parts := make([][]byte, depth)
	for y, row := range dst {
		for x := 0; x < len(row); x += sortedBytes {
			for k := range parts {
				parts[k] = m.buffers[k][:copy(m.buffers[k], src[y*depth+k][x:])]
			}
			SortAcross(m.t, parts, m.buffers[depth][:len(parts[0])])
			copy(row[x:], parts[depth/2])
		}
	}
}

package kernels

import "halorun/kernels/dtype"

// cuboidMean is blur or box along all three axes. It computes in floating point also for 8 bits, so results within a
// plane may differ from those of OpenCV's fixed point.
type cuboidMean struct {
	planeSums
	reachZ
	side, along []float64 // the weights within a plane and along z; both add up to 1
}

// newCuboidMean returns the op whose weights within a plane are those of a filter for float32.
func newCuboidMean(p Pixel, filter Op, side, along []float64) cuboidMean {
	m := cuboidMean{planeSums{pixel: p, keepsHoles: true}, reachZ(len(along) / 2), side, along}
	if len(side) > 1 {
		m.within = []Op{filter}
	}
	return m
}

func (m cuboidMean) OutShape(in Shape) Shape    { return in }
func (m cuboidMean) InRows(out Rows) Rows       { return out.Grow(m.beside()) }
func (m cuboidMean) beside() int                { return len(m.side) / 2 }
func (m cuboidMean) Border() Border             { return BorderReflect101 }
func (m cuboidMean) samples() int               { return m.work(m.depth()) }
func (m cuboidMean) Bind(in Shape) Applier      { return onePlane{m, in} }
func (m cuboidMean) Reference(in Planes) Planes { return m.ReferencePlanes([]Planes{in})[0] }

// BindPlanes implements Volumetric.
func (m cuboidMean) BindPlanes(in Shape, _ int) PlanesApplier {
	return m.bind(in, func(int) []float64 { return m.along })
}

// ReferencePlanes implements Volumetric.
func (m cuboidMean) ReferencePlanes(in []Planes) (out []Planes) {
	smooth := separable(dtype.Float32, term{m.side, m.side}).Exact
	for z := range in {
		out = append(out, m.reference(windowOf(in, m.InPlanes(z, 0), m.Border()), m.along, smooth))
	}
	return out
}

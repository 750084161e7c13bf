package kernels

import "halorun/kernels/label"

// valueMarks is the Volumetric that writes the marks of components by value, which compare a voxel with those of the plane
// before. Marks are not samples, so its reference is that of both ops, and the reference of the Global changes nothing.
type valueMarks struct{ of components }

func (valueMarks) Border() Border                         { return BorderReplicate } // no label depends on it
func (m valueMarks) OutShape(in Shape) Shape              { return m.of.OutShape(in) }
func (m valueMarks) outPixel() Pixel                      { return m.of.outPixel() }
func (valueMarks) OutPlanes(planes int) (int, error)      { return planes, nil }
func (valueMarks) InPlanes(z, _ int) Rows                 { return Rows{z - 1, z + 1} }
func (valueMarks) InRows(out Rows) Rows                   { return Rows{out.Lo - 1, out.Hi + 1} }
func (m valueMarks) Bind(in Shape) Applier                { return onePlane{m, in} }
func (m valueMarks) Reference(in Planes) Planes           { return m.of.Reference(in) }
func (m valueMarks) ReferencePlanes(in []Planes) []Planes { return m.of.ReferencePlanes(in) }

// BindPlanes implements Volumetric.
func (m valueMarks) BindPlanes(in Shape, _ int) PlanesApplier {
	return markingPlanes{label.NewMarker(m.of.rule, in.Width, m.of.samples)}
}

type markingPlanes struct{ *label.Marker }

// ApplyPlanes implements PlanesApplier.
func (m markingPlanes) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, _ Rows) {
	others := make([][]byte, len(m.Neighbours()))
	for y, row := range dst {
		for i, n := range m.Neighbours() {
			others[i] = src[1+n.Z][y+1+n.Y]
		}
		m.Mark(row, src[1][y+1], others...)
	}
}

// passMarks is the Applier that copies so many bytes of each row.
type passMarks int

// Apply implements Applier.
func (n passMarks) Apply(dst, src [][]byte, _ Rows) {
	for y, row := range dst {
		copy(row[:n], src[y])
	}
}

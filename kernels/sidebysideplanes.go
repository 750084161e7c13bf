package kernels

import (
	"slices"

	"halorun/internal/rowbuf"
)

// sideBySidePlanes is sideBySide for parts whose only step is a Volumetric. All give the same number of planes, and
// have the same border rule. A partner may have no step, if its planes stay where they are.
type sideBySidePlanes struct{ *sideBySide }

// sideBySideMover is sideBySidePlanes if the steps are PlaneMovers.
type sideBySideMover struct{ sideBySidePlanes }

// PlaceZ implements PlaneMover.
func (s sideBySideMover) PlaceZ(planes int) (scale, shift float64) {
	return s.parts[0].along().(PlaneMover).PlaceZ(planes)
}

func newSideBySidePlanes(in Shape, parts []part) Volumetric {
	s := sideBySidePlanes{newSideBySide(in, parts)}
	_, moves := parts[0].along().(PlaneMover)
	if moves {
		return sideBySideMover{s}
	}
	return s
}

// along returns the op of a part of a sideBySidePlanes.
func (p part) along() Volumetric {
	if len(p.Steps) == 0 {
		return planeCrop{} // which keeps all planes
	}
	return p.Steps[0].Op.(Volumetric)
}

func (s sideBySidePlanes) Border() Border       { return s.parts[0].along().Border() }
func (s sideBySidePlanes) InRows(out Rows) Rows { return s.parts[0].along().InRows(out) }
func (s sideBySidePlanes) OutPlanes(planes int) (int, error) {
	return s.parts[0].along().OutPlanes(planes)
}

// InPlanes implements Volumetric.
func (s sideBySidePlanes) InPlanes(z, planes int) Rows {
	all := s.parts[0].along().InPlanes(z, planes)
	for _, p := range s.parts[1:] {
		all = all.hull(p.along().InPlanes(z, planes))
	}
	return all
}

// planesBytes implements planeKeeper. Each part keeps a copy of its window, and one plane of its result.
func (s sideBySidePlanes) planesBytes(_ Shape, rows, window int) (n int64) {
	for _, p := range s.parts {
		planes := 1
		for _, step := range p.Steps {
			n, planes = n+step.PlanesBytes(rows, window), window
		}
		n += int64(planes+1) * int64(rows) * int64(p.In.RowBytes())
	}
	return n
}

// ReferencePlanes implements Volumetric.
func (s sideBySidePlanes) ReferencePlanes(in []Planes) (out []Planes) {
	for _, p := range s.parts {
		var own []Planes
		for _, plane := range in {
			own = append(own, plane[p.planes.Lo:p.planes.Hi])
		}
		own = p.along().ReferencePlanes(own)
		if out == nil {
			out = make([]Planes, len(own))
		}
		for z := range out {
			out[z] = append(out[z], own[z]...)
		}
	}
	return out
}

// BindPlanes implements Volumetric.
func (s sideBySidePlanes) BindPlanes(_ Shape, planes int) PlanesApplier {
	a := &sideBySidePlanesApplier{sideBySidePlanes: s, planes: planes}
	for _, p := range s.parts {
		a.appliers = append(a.appliers, partApplier{PlanesApplier: p.along().BindPlanes(p.In, planes)})
	}
	return a
}

type sideBySidePlanesApplier struct {
	sideBySidePlanes
	planes   int
	appliers []partApplier
}

type partApplier struct {
	PlanesApplier
	input  planeCache
	result [][]byte
}

// ApplyPlanes implements PlanesApplier.
func (a *sideBySidePlanesApplier) ApplyPlanes(dst [][]byte, src [][][]byte, z int, out Rows) {
	firstPlane, firstRow := a.InPlanes(z, a.planes).Lo, a.InRows(out).Lo
	to := 0
	for n, p := range a.parts {
		own, planes, rows := &a.appliers[n], p.along().InPlanes(z, a.planes), p.along().InRows(out)
		own.input.begin(z, out, planes.Lo)
		var window [][][]byte
		for k := planes.Lo; k < planes.Hi; k++ {
			window = append(window, own.input.plane(k, Shape{p.In.Width, rows.Len(), p.In.Channels}, func(dst [][]byte) {
				for i, row := range dst {
					rowbuf.Pick(row, src[k-firstPlane][rows.Lo-firstRow+i][p.at:], p.In.Channels, a.in.Channels)
				}
			}))
		}
		if len(own.result) != len(dst) {
			own.result = makeRows(Shape{p.Out.Width, len(dst), p.Out.Channels})
		}
		own.ApplyPlanes(own.result, window, z, out)
		for i, row := range dst {
			rowbuf.Spread(row[to:], own.result[i], p.Out.Channels, a.out.Channels)
		}
		to += p.Out.Channels
	}
}

// cutAlongZ cuts each part at its first Volumetric. A part without one must not compute.
func cutAlongZ(parts []part) (before, along, after []part) {
	for _, p := range parts {
		first, step, rest := p.Stage, p.Stage, p.Stage
		i := slices.IndexFunc(p.Steps, Step.IsVolumetric)
		if i >= 0 {
			first, rest = p.Around(i)
			first.floated, first.notices = p.floated, p.notices
			step = stageOf(first.Out, first.OutPixel, p.Steps[i].Op)
		}
		before, along, after = appendPart(before, first), appendPart(along, step), appendPart(after, rest)
	}
	return before, along, after
}

package kernels

import (
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/orient"
)

// sideBySide is the op that splits each pixel into parts, runs a stage on each part, and joins their results:
//
//	image │ partner │ partner
//	   │         │         │
//	 stage     stage     stage      one without steps copies
//	   ▼         ▼         ▼
//	image │ partner │ partner
type sideBySide struct {
	in, out Shape
	parts   []part // the first is the image's
}

// part is a stage that reads some adjacent samples of each pixel.
type part struct {
	Stage
	at     int  // their first byte
	planes Rows // their numbers, for Reference
}

// partsOf returns parts that copy the image and each partner. in has them all.
func partsOf(in Shape, p Pixel, with Partners) []part {
	parts := appendPart(nil, stageOf(with.Without(in), p))
	for _, partner := range with {
		parts = appendPart(parts, stageOf(Shape{in.Width, in.Height, partner.Bytes()}, partner.Pixel))
	}
	return parts
}

// appendPart appends the part that reads the samples after those of the others.
func appendPart(parts []part, s Stage) []part {
	at, plane := 0, 0
	if len(parts) > 0 {
		last := parts[len(parts)-1]
		at, plane = last.at+last.In.Channels, last.planes.Hi
	}
	return append(parts, part{s, at, Rows{plane, plane + s.In.Channels/s.InPixel.Type.Bytes()}})
}

func newSideBySide(in Shape, parts []part) *sideBySide {
	s := &sideBySide{in, parts[0].Out, parts}
	for _, p := range parts[1:] {
		s.out.Channels += p.Out.Channels
	}
	return s
}

func (s *sideBySide) OutShape(Shape) Shape { return s.out }
func (s *sideBySide) outPixel() Pixel      { return s.parts[0].OutPixel }
func (s *sideBySide) Border() Border       { return BorderNone } // those of the parts' ops apply
func (s *sideBySide) Place() Placement     { return PlacementOf([]Stage{s.parts[0].Stage}) }

// InRows implements Op.
func (s *sideBySide) InRows(out Rows) Rows {
	all := s.parts[0].InRows(out)
	for _, p := range s.parts[1:] {
		all = all.hull(p.InRows(out))
	}
	return all
}

// scratchBytes implements scratcher.
func (s *sideBySide) scratchBytes(Shape) (n int64) {
	for _, p := range s.parts {
		if p.Computes() {
			n += p.Memory() + int64(max(32, blockOf(p.Stage)))*int64(p.Out.RowBytes())
		}
	}
	return n
}

// samples implements sampler.
func (s *sideBySide) samples() int {
	var work int64
	for _, p := range s.parts {
		work += p.Work()
	}
	return 2 + int(work/(int64(s.out.Height)*int64(max(s.in.RowBytes(), s.out.RowBytes()))))
}

// Reference implements Op.
func (s *sideBySide) Reference(in Planes) (out Planes) {
	for _, p := range s.parts {
		out = append(out, p.reference(in[p.planes.Lo:p.planes.Hi:p.planes.Hi])...)
	}
	return out
}

// Bind implements Op.
func (s *sideBySide) Bind(Shape) Applier {
	a := &sideBySideApplier{sideBySide: s, next: -1, results: make([][][]byte, len(s.parts))}
	for _, p := range s.parts {
		a.pipelines = append(a.pipelines, NewPipeline(p.Stage, func(y int, dst [][]byte) error {
			for i, row := range dst {
				orient.CopyParts(row, p.In.Channels, a.src[y-a.first+i][p.at:], s.in.Channels, p.In.Channels, s.in.Width)
			}
			return nil
		}))
	}
	return a
}

type sideBySideApplier struct {
	*sideBySide
	pipelines []*Pipeline // by part, like results
	results   [][][]byte
	next      int      // the row after the last ones that were computed
	src       [][]byte // the input of the current call
	first     int      // the number of its first row
}

// Apply implements Applier.
func (a *sideBySideApplier) Apply(dst, src [][]byte, out Rows) {
	if out.Lo != a.next { // another image may begin, and rows of the latest one are in the pipelines
		for _, p := range a.pipelines {
			p.forget()
		}
	}
	a.src, a.first, a.next = src, a.InRows(out).Lo, out.Hi
	to := 0
	for n, p := range a.parts {
		var rows [][]byte
		at, step := 0, p.Out.Channels
		if p.Computes() {
			a.results[n] = run(a.pipelines[n], out, a.results[n], p.Out)
			rows = a.results[n]
		} else {
			rows, at, step = src[out.Lo-a.first:], p.at, a.in.Channels
		}
		for i, row := range dst {
			orient.CopyParts(row[to:], a.out.Channels, rows[i][at:], step, p.Out.Channels, a.out.Width)
		}
		to += p.Out.Channels
	}
}

// sideBySideGlobal is sideBySide if the first part ends with a Global. Its decision keeps the other parts.
type sideBySideGlobal struct {
	*sideBySide
	parted
}

// sideBySidePlanes splits each pixel of a volume into parts whose only step is a Volumetric. All
// give the same number of planes, and have the same border rule. A partner may have no step, if its
// planes stay where they are.
type sideBySidePlanes struct{ *sideBySide }

// sideBySideMover is sideBySidePlanes if the steps are PlaneMovers.
type sideBySideMover struct{ sideBySidePlanes }

// Notices returns those of the image's own step.
func (s sideBySideMover) Notices(planes int) []string {
	r, _ := s.parts[0].along().(planeResize) // the zero value has none
	return r.Notices(planes)
}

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
			first.notices = p.notices
			step = stageOf(first.Out, first.OutPixel, p.Steps[i].Op)
		}
		before, along, after = appendPart(before, first), appendPart(along, step), appendPart(after, rest)
	}
	return before, along, after
}

package kernels

import (
	"slices"

	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/rank"
	"halorun/kernels/internal/vec"
)

// cuboidExtreme erodes or dilates with a window of several planes. It takes the extremes along z, and then those within
// the plane. Alpha stays as it is.
type cuboidExtreme struct {
	morphological
	reachZ
}

func (m cuboidExtreme) Bind(in Shape) Applier      { return onePlane{m, in} }
func (m cuboidExtreme) Reference(in Planes) Planes { return m.ReferencePlanes([]Planes{in})[0] }

// samples implements sampler. Missing samples are replaced without vector instructions.
func (m cuboidExtreme) samples() int {
	return m.Height + 1 + m.depth()*(1+7*vec.OneIf(m.pixel.Nodata != ""))
}

// within returns the stage for the extremes within a plane, whose samples are all valid.
func (m cuboidExtreme) within(in Shape) Stage { return m.asUpper().validStage(in, m.greatest) }

// planesBytes implements planeKeeper.
func (m cuboidExtreme) planesBytes(in Shape, _, _ int) int64 {
	return m.within(in).Memory() + int64(in.RowBytes())
}

// BindPlanes implements Volumetric.
func (m cuboidExtreme) BindPlanes(in Shape, _ int) PlanesApplier {
	a := &cuboidExtremeApplier{pixel: m.pixel, in: in, routines: rank.ExtremeOf(m.pixel.Type, m.greatest), filler: newMissingFiller(m.pixel, in)}
	least, most := m.pixel.Type.Range()
	a.loser, a.spare = most, vec.Aligned(in.RowBytes())
	if m.greatest {
		a.loser = least
	}
	a.pipeline = NewPipeline(m.within(in), a.src.reader(a.alongZ))
	return a
}

// ReferencePlanes implements Volumetric.
func (m cuboidExtreme) ReferencePlanes(in []Planes) []Planes {
	pick := slices.Min[[]float64]
	if m.greatest {
		pick = slices.Max
	}
	return referenceOfPicks(in, m.Window, m.reachZ, m.pixel, pick)
}

type cuboidExtremeApplier struct {
	pixel    Pixel
	in       Shape
	routines *rank.ExtremeRoutines
	filler   missingFiller
	loser    float64 // the value that never wins
	pipeline *Pipeline
	src      planeWindow
	rows     []*byte
	spare    []byte
}

// ApplyPlanes implements PlanesApplier.
func (a *cuboidExtremeApplier) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, out Rows) {
	a.src.set(src, out)
	a.pipeline.forget()
	run(a.pipeline, out, dst, a.in)
	for i, row := range dst {
		a.filler.restore(row, a.src.middle(out.Lo+i))
		a.pixel.copyAlpha(row, a.src.middle(out.Lo+i), a.in)
	}
}

// alongZ computes the extremes of the valid samples in the same row of all planes.
func (a *cuboidExtremeApplier) alongZ(dst []byte, planes [][]byte) {
	n := len(dst)
	a.rows = a.rows[:0]
	for _, row := range planes {
		if !a.filler.in(row) {
			a.rows = append(a.rows, vec.At(row, 0, n))
		}
	}
	started := len(a.rows) > 0
	if started {
		a.routines.OfRows(&dst[0], a.rows, n)
	}
	if len(a.rows) == len(planes) {
		return
	}
	for _, row := range planes {
		if !a.filler.in(row) {
			continue
		}
		copy(a.spare, row)
		a.filler.fill(a.spare, row, a.loser)
		if !started {
			copy(dst, a.spare)
		}
		a.rows, started = append(a.rows[:0], &dst[0], &a.spare[0]), true
		a.routines.OfRows(&dst[0], a.rows, n)
	}
}

// missingFiller finds and replaces missing samples. Without nodata, its fields are zero.
type missingFiller struct {
	editor  nodata.Editor
	missing float64
	fill    func(dst, src []byte, value float64) // writes the value where src is missing
}

func newMissingFiller(p Pixel, in Shape) missingFiller {
	missing, ok := p.Nodata.In(p.Type)
	if !ok {
		return missingFiller{}
	}
	fill := vec.ByType(p.Type, nodata.FillMissing[uint8], nodata.FillMissing[uint16], nodata.FillMissing[int16], nodata.FillMissing[float32])
	return missingFiller{nodata.NewEditor(p.layout(in)), missing, func(dst, src []byte, value float64) { fill(dst, src, missing, value) }}
}

// in reports whether a row has missing samples.
func (h missingFiller) in(row []byte) bool {
	return h.editor != nil && h.editor.Find(row)&nodata.FoundMissing != 0
}

// restore makes dst missing where src is.
func (h missingFiller) restore(dst, src []byte) {
	if h.in(src) {
		h.fill(dst, src, h.missing)
	}
}

// cuboidDifference subtracts erosions and dilations with a window of several planes.
type cuboidDifference struct {
	morphologicalDifference
	reachZ        // of all steps together
	step   reachZ // of each one
}

func newCuboidDifference(m morphologicalDifference, step reachZ) cuboidDifference {
	return cuboidDifference{m, step * reachZ(max(len(m.upper), len(m.lower))), step}
}

func (m cuboidDifference) Bind(in Shape) Applier      { return onePlane{m, in} }
func (m cuboidDifference) Reference(in Planes) Planes { return m.ReferencePlanes([]Planes{in})[0] }
func (m cuboidDifference) samples() int               { return 1 + 2*m.extreme(erosion).samples() }

func (m cuboidDifference) extreme(greatest bool) cuboidExtreme {
	return cuboidExtreme{morphological{m.Window, greatest, m.pixel}, m.step}
}

// planesBytes implements planeKeeper. Every difference has two steps.
func (m cuboidDifference) planesBytes(in Shape, rows, _ int) int64 {
	planes := 2
	if m.reachZ > m.step {
		planes = 1 + m.step.depth()
	}
	return 2*m.extreme(erosion).planesBytes(in, rows, 0) + int64(planes)*int64(rows)*int64(in.RowBytes())
}

// ReferencePlanes implements Volumetric.
func (m cuboidDifference) ReferencePlanes(in []Planes) []Planes {
	after := func(steps []bool) []Planes {
		out := in
		for _, greatest := range steps {
			out = m.extreme(greatest).ReferencePlanes(out)
		}
		return out
	}
	upper, lower := after(m.upper), after(m.lower)
	difference := referenceOfDifference(m.pixel)
	return eachVoxel(in, m.pixel, func(z, band, y, x int) float64 {
		return difference(upper[z][band].At(y, x), lower[z][band].At(y, x))
	})
}

// BindPlanes implements Volumetric.
func (m cuboidDifference) BindPlanes(in Shape, planes int) PlanesApplier {
	chain := func(steps []bool) *cuboidChain {
		c := &cuboidChain{of: m, in: in, planes: planes}
		for _, greatest := range steps {
			c.steps = append(c.steps, m.extreme(greatest).BindPlanes(in, planes))
		}
		return c
	}
	return &cuboidDifferenceApplier{m.pixel, in, newMissingFiller(m.pixel, in), chain(m.upper), chain(m.lower)}
}

type cuboidDifferenceApplier struct {
	pixel        Pixel
	in           Shape
	filler       missingFiller
	upper, lower *cuboidChain
}

// ApplyPlanes implements PlanesApplier.
func (a *cuboidDifferenceApplier) ApplyPlanes(dst [][]byte, src [][][]byte, z int, out Rows) {
	upper, lower := a.upper.apply(src, z, out), a.lower.apply(src, z, out)
	for i, row := range dst {
		rank.SubtractRows(a.pixel.Type, row, upper[i], lower[i], false)
		if a.filler.editor != nil {
			a.filler.editor.AvoidNodata(row)
		}
		a.filler.restore(row, upper[i])
		a.pixel.copyAlpha(row, upper[i], a.in)
	}
}

// cuboidChain computes one part of a difference.
type cuboidChain struct {
	of     cuboidDifference
	in     Shape
	planes int
	steps  []PlanesApplier
	inner  planeCache // the results of the first of two steps
	result [][]byte
}

// apply returns the rows out of plane z. src is the input of the difference.
func (c *cuboidChain) apply(src [][][]byte, z int, out Rows) [][]byte {
	if len(c.steps) == 0 {
		return src[len(src)/2][c.of.reach():]
	}
	if len(c.result) != out.Len() {
		c.result = makeRows(Shape{c.in.Width, out.Len(), c.in.Channels})
	}
	if len(c.steps) == 2 {
		src = c.first(src, z, out)
	}
	c.steps[len(c.steps)-1].ApplyPlanes(c.result, src, z, out)
	return c.result
}

// first returns the input of the second step. The first step has no results outside the volume, so those at its faces
// replace them.
func (c *cuboidChain) first(src [][][]byte, z int, out Rows) (window [][][]byte) {
	side, planes := c.of.Height/2, c.of.step.InPlanes(z, 0)
	rows := out.Grow(side).Clamp(c.in.Height)
	c.inner.begin(z, out, planes.Lo)
	for k := planes.Lo; k < planes.Hi; k++ {
		inside := BorderReplicate.At(k, c.planes)
		plane := c.inner.plane(inside, Shape{c.in.Width, rows.Len(), c.in.Channels}, func(dst [][]byte) {
			var from [][][]byte
			for _, plane := range src[inside-planes.Lo:][:planes.Len()] {
				from = append(from, plane[rows.Lo-out.Lo+side:][:rows.Len()+2*side])
			}
			c.steps[0].ApplyPlanes(dst, from, inside, rows)
		})
		window = append(window, windowOf(plane, out.Grow(side).shifted(-rows.Lo), BorderReplicate))
	}
	return window
}

package kernels

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"halorun/internal/sizing"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/resize"
)

// maxPlanes is the most planes that a Zarr may have.
const maxPlanes = 1 << 20

// PlaneMover is a Volumetric whose result has other planes than its input.
type PlaneMover interface {
	Volumetric
	// PlaceZ says that position z of the result lies at scale·z + shift of the input, both from the first plane's edge.
	PlaceZ(planes int) (scale, shift float64)
}

// alongOnly has the methods of an op that reads no neighbours within a plane.
type alongOnly struct{}

func (alongOnly) OutShape(in Shape) Shape    { return in }
func (alongOnly) InRows(out Rows) Rows       { return out }
func (alongOnly) Border() Border             { return BorderReplicate }
func (alongOnly) Reference(in Planes) Planes { return in }

// unmoved has the methods of a PlaneMover that changes nothing within a plane. As a plain Op, it
// copies its only plane.
type unmoved struct{ alongOnly }

func (unmoved) Bind(Shape) Applier { return keep{} }

// copiedPlane is the PlanesApplier of an op that picks planes.
type copiedPlane struct{}

// ApplyPlanes implements PlanesApplier.
func (copiedPlane) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, out Rows) {
	keep{}.Apply(dst, src[0], out)
}

// planeCrop is crop along z. Its fields are the parameters z and planes.
type planeCrop struct {
	unmoved
	z, planes int
}

// selected returns the planes of the result. Negative numbers count from the end.
func (c planeCrop) selected(planes int) Rows {
	from := c.z
	if from < 0 {
		from += planes
	}
	if c.planes <= 0 {
		return Rows{from, planes + c.planes}
	}
	return Rows{from, from + c.planes}
}

// OutPlanes implements Volumetric.
func (c planeCrop) OutPlanes(planes int) (int, error) {
	r := c.selected(planes)
	switch {
	case r.Lo < 0 || r.Lo >= planes:
		return 0, fmt.Errorf("crop: z=%d is outside of the volume, whose planes are 0 to %d", c.z, planes-1)
	case r.Hi > planes:
		return 0, fmt.Errorf("crop: planes=%d is too much, because only %d planes follow", c.planes, planes-r.Lo)
	case r.Len() == 0:
		return 0, fmt.Errorf("crop: planes=%d leaves nothing of the volume, which has %d planes", c.planes, planes)
	}
	return r.Len(), nil
}

func (c planeCrop) InPlanes(z, planes int) Rows          { return Rows{z, z + 1}.shifted(c.selected(planes).Lo) }
func (c planeCrop) BindPlanes(Shape, int) PlanesApplier  { return copiedPlane{} }
func (c planeCrop) PlaceZ(planes int) (float64, float64) { return 1, float64(c.selected(planes).Lo) }

// ReferencePlanes implements Volumetric.
func (c planeCrop) ReferencePlanes(in []Planes) []Planes {
	r := c.selected(len(in))
	return in[r.Lo:r.Hi]
}

// planeFrame is border and flip along z.
type planeFrame struct {
	unmoved
	front, back int
	flips       bool
	reorders    bool
	at          func(z, planes int) int // the plane that stands for one outside
	pixel       []byte                  // fills the added planes, unless it is nil
	kind        dtype.Type
	planes      int // of the input; BindPlanes sets it
}

// Reorders reports whether InPlanes may decrease.
func (f planeFrame) Reorders() bool { return f.reorders }

// OutPlanes implements Volumetric.
func (f planeFrame) OutPlanes(planes int) (int, error) {
	return limitedPlanes("border", f.front+planes+f.back)
}

// limitedPlanes returns the n planes of an operation's result, or an error if they are too many.
func limitedPlanes(op string, n int) (int, error) {
	if n > maxPlanes {
		return 0, fmt.Errorf("%s: the result would have %d planes; the limit is %d", op, n, maxPlanes)
	}
	return n, nil
}

// InPlanes implements Volumetric.
func (f planeFrame) InPlanes(z, planes int) Rows {
	if f.flips {
		return Rows{planes - 1 - z, planes - z}
	}
	return Rows{0, 1}.shifted(f.at(z-f.front, planes))
}

// PlaceZ implements PlaneMover.
func (f planeFrame) PlaceZ(planes int) (scale, shift float64) {
	if f.flips {
		return -1, float64(planes)
	}
	return 1, float64(-f.front)
}

// BindPlanes implements Volumetric.
func (f planeFrame) BindPlanes(_ Shape, planes int) PlanesApplier {
	f.planes = planes
	return f
}

func (f planeFrame) fills(z, planes int) bool {
	return f.pixel != nil && (z < f.front || z >= f.front+planes)
}

// ApplyPlanes implements PlanesApplier.
func (f planeFrame) ApplyPlanes(dst [][]byte, src [][][]byte, z int, _ Rows) {
	for i, row := range dst {
		if f.fills(z, f.planes) {
			fillPixels(row, f.pixel)
		} else {
			copy(row, src[0][i])
		}
	}
}

// ReferencePlanes implements Volumetric.
func (f planeFrame) ReferencePlanes(in []Planes) (out []Planes) {
	for z := range f.front + len(in) + f.back {
		plane := in[f.InPlanes(z, len(in)).Lo]
		if f.fills(z, len(in)) {
			plane = eachSample(plane, func(c, _, _ int) float64 { return f.kind.At(f.pixel, c) })
		}
		out = append(out, plane)
	}
	return out
}

// planeResize is resize along z.
type planeResize struct {
	unmoved
	length, filter string  // the parameters planes and filter
	step           float64 // see stepKeys
	pixel          Pixel
	axes           *axisCache
	usual          bool // forVoxels has chosen the filter linear
}

// axisCache has the axis for the latest number of planes, since InPlanes is called for each plane.
type axisCache struct{ atomic.Pointer[resize.Axis] }

func newPlaneResize(a Args) planeResize {
	return planeResize{
		length: a.Text("planes"), filter: a.Text("filter"), step: a.Float(stepKeys[2]),
		pixel: a.Pixel(), axes: new(axisCache), usual: a["filter"].omitted && a.Text("filter") == "linear",
	}
}

func (r planeResize) scaling(planes int) resize.Scaling {
	return withStep(resize.ScalingOf(planes, sizing.Length(r.length, planes)), r.step)
}

// OutPlanes implements Volumetric.
func (r planeResize) OutPlanes(planes int) (int, error) {
	return limitedPlanes("resize", sizing.Length(r.length, planes))
}

// Notices says why the result for a volume of so many planes may surprise.
func (r planeResize) Notices(planes int) []string {
	if r.usual && belowHalf(planes, sizing.Length(r.length, planes)) {
		return []string{"resize: the default filter skips planes below half their number, so thin objects can vanish; add filter=area"}
	}
	if r.filter == "nearest" && nearestShifts(r.scaling(planes)) {
		return []string{nearestNotice}
	}
	return nil
}

// PlaceZ implements PlaneMover.
func (r planeResize) PlaceZ(planes int) (scale, shift float64) {
	return cmp.Or(r.step, float64(planes)/float64(sizing.Length(r.length, planes))), 0
}

// picks reports whether the filter copies planes instead of averaging them.
func (r planeResize) picks() bool { return pickingFilters[r.filter] != nil }

// axis returns the weights of the planes. Samples that may be missing or transparent get no negative ones.
func (r planeResize) axis(planes int) *resize.Axis {
	a := r.axes.Load()
	if a != nil && a.In == planes {
		return a
	}
	s, filter := r.scaling(planes), r.filter
	if !isPositive(filter) && (r.pixel.Alpha || r.pixel.Nodata != "") {
		filter = "linear"
		if r.filter == "lanczos3" && s.Step > 1 {
			filter = "area"
		}
	}
	if r.picks() {
		a = s.Axis()
		for _, z := range pickingFilters[r.filter](s) {
			a.Add(z, 1)
		}
	} else {
		a = resizeAxes(filter, [2]resize.Scaling{s, s})[0]
	}
	r.axes.Store(a)
	return a
}

// InPlanes implements Volumetric.
func (r planeResize) InPlanes(z, planes int) Rows {
	first, weights := r.axis(planes).Of(z)
	return Rows{first, first + len(weights)}
}

// BindPlanes implements Volumetric.
func (r planeResize) BindPlanes(in Shape, planes int) PlanesApplier {
	if r.picks() {
		return copiedPlane{}
	}
	return r.sums().bind(in, func(z int) []float64 { return r.weights(z, planes) })
}

func (r planeResize) sums() planeSums { return planeSums{pixel: r.pixel} }

// samples implements sampler. It does not know the number of planes, and assumes those of linear.
func (r planeResize) samples() int {
	if r.picks() {
		return 1
	}
	return r.sums().work(2)
}

// planesBytes implements planeKeeper.
func (r planeResize) planesBytes(in Shape, rows, window int) int64 {
	if r.picks() {
		return 0
	}
	return r.sums().planesBytes(in, rows, window)
}

// weights returns the weight of each input plane that plane z of the result reads.
func (r planeResize) weights(z, planes int) (all []float64) {
	_, weights := r.axis(planes).Of(z)
	for _, w := range weights {
		all = append(all, float64(w))
	}
	return all
}

// ReferencePlanes implements Volumetric.
func (r planeResize) ReferencePlanes(in []Planes) (out []Planes) {
	for z := range r.axis(len(in)).Out {
		window := windowOf(in, r.InPlanes(z, len(in)), r.Border())
		if r.picks() {
			out = append(out, window[0])
			continue
		}
		out = append(out, r.sums().reference(window, r.weights(z, len(in)), alongOnly{}.Reference))
	}
	return out
}

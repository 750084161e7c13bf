package kernels

import (
	"context"
	"math"
	"slices"

	"halorun/internal/span"
	"halorun/kernels/distance"
	"halorun/kernels/slabs"
)

// distancing has what the ops of distance share.
type distancing struct{ rule distance.Rule }

func (d distancing) OutShape(in Shape) Shape    { return Shape{in.Width, in.Height, d.rule.PixelBytes()} }
func (d distancing) Reference(in Planes) Planes { return d.ReferencePlanes([]Planes{in})[0] }

func (d distancing) outPixel() Pixel {
	if s := d.rule.Samples; d.rule.Labels {
		return Pixel{s.Type, s.Alpha, s.Nodata}
	}
	return distancePixel
}

// planeDistance is the Global of distance. Its Apply writes only Stage.LocalBytes of each row.
type planeDistance struct{ distancing }

func (planeDistance) Border() Border       { return BorderNone }
func (planeDistance) InRows(out Rows) Rows { return out }
func (d planeDistance) scratchBytes(in Shape) int64 {
	return d.rule.LaneBytes() + 2*int64(in.RowBytes())
}
func (d planeDistance) DecisionBytes(in Shape) int64 { return d.rule.Bytes(in.Height) }
func (d planeDistance) Bind(Shape) Applier           { return localRows{distance.NewMarker(d.rule)} }

// HasEdges says that each run of rows costs as much as many rows, so that tiles should be high.
func (planeDistance) HasEdges() {}

type localRows struct{ *distance.Marker }

// Apply implements Applier.
func (m localRows) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range dst {
		m.Local(row, src[i])
	}
}

// Decide implements Global.
func (d planeDistance) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	p, err := distance.NewPlane(d.rule, in.Height, labelRows(runs), room.Bytes, room.labelScratch())
	if err != nil {
		return nil, err
	}
	return distanceDecision{p}, nil
}

type distanceDecision struct{ *distance.Plane }

// Resolve implements Decision.
func (d distanceDecision) Resolve(peers Peers) error {
	if team, ok := peers.(Team); ok {
		return d.Plane.Resolve(team.Context(), team.Lanes(), team)
	}
	return d.Plane.Resolve(context.Background(), 1, nil)
}

// volumeDistance is the Volumetric of distance. It reads the planes and rows within max.
type volumeDistance struct {
	distancing
	height int
}

func (volumeDistance) Border() Border                    { return BorderReplicate } // no distance depends on it
func (volumeDistance) OutPlanes(planes int) (int, error) { return planes, nil }
func (d volumeDistance) InPlanes(z, planes int) Rows {
	return Rows{z, z + 1}.Grow(d.rule.Reach(2, planes))
}
func (d volumeDistance) InRows(out Rows) Rows  { return out.Grow(d.rule.Reach(1, d.height)) }
func (d volumeDistance) Bind(in Shape) Applier { return onePlane{d, in} }

// planesBytes implements planeKeeper.
func (d volumeDistance) planesBytes(_ Shape, rows, window int) int64 {
	return d.rule.VolumeBytes(rows) + int64(window)*int64(rows)*int64(d.rule.MarkBytes())
}

// BindPlanes implements Volumetric.
func (d volumeDistance) BindPlanes(_ Shape, planes int) PlanesApplier {
	return &volumeDistanceApplier{volumeDistance: d, planes: planes, markedWindow: d.newWindow()}
}

type volumeDistanceApplier struct {
	volumeDistance
	markedWindow
	planes int
	out    Rows // of the latest call
}

// ApplyPlanes implements PlanesApplier.
func (a *volumeDistanceApplier) ApplyPlanes(dst [][]byte, src [][][]byte, z int, out Rows) {
	givenPlanes, givenRows := a.InPlanes(z, a.planes), a.InRows(out)
	planes, rows := givenPlanes.Clamp(a.planes), givenRows.Clamp(a.height)
	if out != a.out {
		a.out, a.volume, a.marked = out, distance.NewVolume(a.rule, rows.Len()), Rows{}
	}
	a.samples = func(z, y int) []byte { return src[z-givenPlanes.Lo][rows.Lo-givenRows.Lo+y] }
	a.compute(dst, planes, z, rows.Len(), out.Lo-rows.Lo)
}

// markedWindow is the distance.Source for a window that moves along z. It marks each plane once.
type markedWindow struct {
	marker    *distance.Marker
	markBytes int
	volume    *distance.Volume
	samples   func(z, y int) []byte
	marked    Rows       // the planes that marks has
	marks     [][][]byte // by plane and row
}

func (d distancing) newWindow() markedWindow {
	return markedWindow{marker: distance.NewMarker(d.rule), markBytes: d.rule.MarkBytes()}
}

func (w *markedWindow) Marks(z, y int) []byte   { return w.marks[z-w.marked.Lo][y] }
func (w *markedWindow) Samples(z, y int) []byte { return w.samples(z, y) }

// compute moves the window to some planes of a height, and computes rows of plane z, from row top on.
func (w *markedWindow) compute(dst [][]byte, planes Rows, z, height, top int) {
	if planes.Lo < w.marked.Lo || planes.Lo >= w.marked.Hi {
		w.marks, w.marked = nil, Rows{planes.Lo, planes.Lo}
	}
	free := w.marks[:planes.Lo-w.marked.Lo]
	w.marks, w.marked.Lo = w.marks[len(free):], planes.Lo
	for ; w.marked.Hi < planes.Hi; w.marked.Hi++ {
		if len(free) == 0 {
			free = [][][]byte{makeRows(Shape{w.markBytes, height, 1})}
		}
		for y, row := range free[0] {
			w.marker.Mark(row, w.samples(w.marked.Hi, y))
		}
		w.marks, free = append(w.marks, free[0]), free[1:]
	}
	w.volume.Apply(dst, w, span.Span(planes), z, top)
}

// nearLabels is the op of distance for labels in a plane, if they reach only a few rows.
type nearLabels struct {
	distancing
	reach int
}

func (nearLabels) Border() Border         { return BorderReplicate } // no distance depends on it
func (d nearLabels) InRows(out Rows) Rows { return out.Grow(d.reach) }
func (d nearLabels) scratchBytes(Shape) int64 {
	return d.rule.VolumeBytes(1) + int64(2*d.reach+1)*int64(d.rule.MarkBytes())
}

// Bind implements Op. Each row counts as a plane of a volume.
func (d nearLabels) Bind(in Shape) Applier {
	a := &nearLabelsApplier{d, d.newWindow(), in.Height}
	a.forget()
	return a
}

type nearLabelsApplier struct {
	nearLabels
	markedWindow
	height int
}

// forget prepares for a new input.
func (a *nearLabelsApplier) forget() { a.volume, a.marked = distance.NewVolume(a.rule, 1), Rows{} }

// Apply implements Applier.
func (a *nearLabelsApplier) Apply(dst, src [][]byte, out Rows) {
	a.samples = func(y, _ int) []byte { return src[y-out.Lo+a.reach] }
	for y := out.Lo; y < out.Hi; y++ {
		a.compute(dst[y-out.Lo:][:1], a.InRows(Rows{y, y + 1}).Clamp(a.height), y, 1, 0)
	}
}

// solidDistance is the VolumeGlobal of distance, for a volume without max. As a plain Global, it takes one plane.
type solidDistance struct{ planeDistance }

func (d solidDistance) DecisionBytes(in Shape) int64 { return d.rule.SolidBytes(in.Height) }

// scratchBytes counts the planes that a Solid keeps, up to two for each thread.
func (d solidDistance) scratchBytes(in Shape) int64 {
	return 2 * (d.rule.VolumeBytes(in.Height) + int64(in.Height)*int64(d.OutShape(in).RowBytes()))
}

// DecideVolume implements VolumeGlobal.
func (d solidDistance) DecideVolume(_ Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error) {
	s, err := distance.NewSolid(d.rule, layout, labelRows(runs), room.Bytes, room.labelScratch())
	if err != nil {
		return nil, err
	}
	return solidDecision{s}, nil
}

type solidDecision struct{ *distance.Solid }

// Resolve implements Decision.
func (d solidDecision) Resolve(peers Peers) error {
	if team, ok := peers.(Team); ok {
		return d.Solid.Resolve(team.Lanes(), team)
	}
	return d.Solid.Resolve(1, nil)
}

// ReferencePlanes computes a volume plainly: along each axis in turn, a voxel tries all others of its line.
func (d distancing) ReferencePlanes(in []Planes) (out []Planes) {
	type target struct{ square, label float64 }
	r := d.rule
	height, width := in[0][0].Dims()
	var nearest []target
	var isObject []bool
	for _, plane := range in {
		for i, class := range (components{samples: r.Samples}).classes(plane) {
			own := target{math.Inf(1), plane[0].At(i/width, i%width)}
			if (class != "") != r.Inside {
				own.square = 0
			}
			nearest, isObject = append(nearest, own), append(isObject, class != "")
		}
	}

	lengths, strides := []int{width, height, len(in)}, []int{1, width, width * height}
	for axis, stride := range slices.Backward(strides) {
		before := slices.Clone(nearest)
		for i, best := range before {
			own := i / stride % lengths[axis]
			for steps := -own; steps < lengths[axis]-own; steps++ {
				other := before[i+steps*stride]
				other.square += float64(r.Weights[axis] * float64(steps*steps))
				if other.square < best.square || (other.square == best.square && other.label < best.label) {
					best = other
				}
			}
			nearest[i] = best
		}
	}

	_, isNodata := nodataOf(Pixel{r.Type, r.Alpha, r.Nodata})
	for z, plane := range in {
		out = append(out, eachSample(plane[:d.OutShape(Shape{}).Channels/d.outPixel().Type.Bytes()], func(band, y, x int) float64 {
			i := (z*height+y)*width + x
			isMissing := r.Alpha && plane[r.Bands].At(y, x) == 0
			for _, samples := range plane[:r.Bands] {
				isMissing = isMissing || (isNodata(samples.At(y, x)) && !isObject[i])
			}
			switch has := !isMissing && nearest[i].square <= r.Limit; {
			case r.Labels && has && band == 0:
				return nearest[i].label
			case r.Labels:
				return plane[band].At(y, x)
			case has:
				return float64(r.Length(nearest[i].square))
			}
			return math.NaN()
		}))
	}
	return out
}

package kernels

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/kernels/distance"
	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

const distanceName = "distance"

var _ = register(Definition{
	Name: distanceName, Order: 46, Label: "Distance to objects", Group: groupDetails, Border: BorderNone, Global: true,
	Summary:    "the distance to the nearest object, or its label",
	KeepsDepth: true, AnyType: true, ownAlpha: true, ownNodata: true,
	Doc:     "computes the exact Euclidean distance to the nearest pixel that is not 0, as float32 (gdal_proximity)",
	Example: "distance:max=50",
	Params: []Param{
		{Name: "to", Label: "Distance to", Kind: KindChoice, Text: "object", Choices: []string{"object", "background"},
			Doc: "background measures inside the objects (scipy.ndimage.distance_transform_edt)"},
		{Name: "gives", Label: "Result", Kind: KindChoice, Text: "distance", Choices: []string{"distance", "label"},
			Doc: "label writes the value of the nearest object, and of equally near ones the smallest (expand_labels)"},
		{Name: "unit", Label: "Unit", Kind: KindText, Text: "px", Normalise: normaliseUnit,
			Doc: "px, or nm, um, mm, cm, m or km, which heed the size of INPUT's pixels"},
		{Name: "max", Label: "At most", Kind: KindText, Normalise: unlessEmpty(normaliseMax), optional: true,
			Doc: "in that unit; beyond it, distances are missing and labels are 0"},
		{Name: overParam.Name, Label: "Objects of", Kind: KindChoice, Text: overParam.Text, Choices: overParam.Choices, optional: true,
			Doc: "volume also measures along z, and needs max"},
	},
	Check: func(a Args) error {
		switch {
		case givesLabel(a) && a.Text("to") == "background":
			return errors.New("the background has no label; use either gives=label or to=background")
		case overVolume(a) && a.Text("max") == "":
			return errors.New("over=volume needs max, the greatest distance, as in max=20")
		}
		return nil
	},
	Build:  buildDistance,
	alongZ: overVolume, resolve: resolveDistance, notice: distanceNotice,
	reduce: func(a Args, r reduction) bool {
		for _, key := range sideKeys[:2] {
			a[key] = value{number: cmp.Or(a.Float(key), 1) * float64(r.by)}
		}
		return true
	},
})

func givesLabel(a Args) bool { return a.Text("gives") == "label" }

// givesDistances reports whether the call is distance, without gives=label.
func (c Call) givesDistances() bool { return c.Def.Name == distanceName && !givesLabel(c.Args) }

// distancePixel is the pixel of distances.
var distancePixel = Pixel{Type: dtype.Float32, Nodata: dtype.Float32.Spare()}

func normaliseUnit(text string) (string, error) {
	text = strings.ToLower(text)
	if slices.Contains([]string{"px", "pixel", "pixels"}, text) {
		return "px", nil
	}
	if rest, unit := cutUnit(text); rest == "" && unit != "" {
		return unit, nil
	}
	return "", errors.New("use px, nm, um, mm, cm, m or km")
}

func normaliseMax(text string) (string, error) {
	v, err := parseNumber(text)
	if err != nil || !(v >= 0 && v <= 1e15) {
		return "", errors.New("use a number of at least 0, and give the unit separately, as in max=5,unit=mm")
	}
	return readableNumber(v + 0), nil // −0 becomes 0
}

// sideKeys are the keys of Args for the width, the height and the depth of a pixel, in the call's unit.
var sideKeys = [3]string{" side across", " side down", " side along z"}

// mercatorKey is the key of Args which says that the lengths are those of Web Mercator.
const mercatorKey = " mercator"

// resolveDistance takes the sides of a pixel from the world.
func resolveDistance(call Call, w World) (Call, error) {
	const instead = "leave out unit, to count pixels"
	isSheared := func(m Placement) bool {
		return math.Abs(float64(m[0]*m[1])+float64(m[3]*m[4])) > 1e-7*math.Abs(float64(m[0]*m[4])-float64(m[1]*m[3]))
	}
	unit, size := perMetre[call.Args.Text("unit")], w.pixelSize()
	switch {
	case unit == 0:
		return call, nil
	case !(min(size[0], size[1]) > 0):
		return call, w.lacksMetres(instead)
	case isSheared(w.Map) || isSheared(w.Metres):
		return call, errors.New("the sides of the pixels are not at right angles; resample the image first, as with gdalwarp, or " + instead)
	case w.Sheared[0] || (w.Sheared[1] && call.AlongZ()):
		return call, notice.Errorf("the axes of the scan are not at right angles; resample it first, as with option reslice=RAS,1mm, or " + instead)
	case call.AlongZ() && !(w.Spacing > 0):
		return call, notice.Errorf("INPUT has no planes along z with a known, even distance; give it with option pixel-size=X,Y,Z, or " + instead)
	}

	for i, metres := range []float64{size[0], size[1], w.Spacing} {
		call = call.with(sideKeys[i], value{number: metres * unit})
	}
	if w.CRS == "EPSG:3857" {
		call = call.told(mercatorKey)
	}
	return call, nil
}

func distanceNotice(a Args, _ operand) surprise {
	missing, hasNodata := a.Pixel().Nodata.In(a.Type())
	switch {
	case hasNodata && missing == 0 && a.Text("to") == "object":
		return surprise{Notice: notice.Of("the nodata value is 0, so all of the background stays missing").Use("nodata=none", "{} measures it")}
	case a.Bool(mercatorKey):
		return surprise{Notice: notice.Of("Web Mercator stretches lengths away from the equator; for true ones, project the map, as with gdalwarp -t_srs")}
	}
	return surprise{}
}

func buildDistance(a Args, bands int) ([]Op, error) {
	if a.Text("unit") != "px" && a.Float(sideKeys[0]) == 0 {
		return nil, errNoWorld
	}
	if givesLabel(a) && bands > 1 {
		return nil, notice.Errorf("gives=label needs one band, and the image has %d; choose one with option bands", bands)
	}

	var sides [3]float64
	for i, key := range sideKeys {
		sides[i] = cmp.Or(a.Float(key), 1)
	}
	if !overVolume(a) {
		sides[2] = sides[0]
	}
	most := math.Inf(1)
	if a.Text("max") != "" {
		most, _ = parseNumber(a.Text("max")) // it is normalised
	}

	p := a.Pixel()
	d := distancing{distance.Rule{
		Samples: label.Samples{Type: p.Type, Bands: bands, Alpha: p.Alpha, Nodata: p.Nodata},
		Metric:  distance.NewMetric(sides, most, givesLabel(a)),
		Inside:  a.Text("to") == "background", Labels: givesLabel(a),
	}}
	return []Op{moved(func(in Shape) ([]Op, error) {
		d := d
		d.rule.Width = in.Width
		if overVolume(a) {
			return []Op{volumeDistance{d, in.Height}}, nil
		}
		return []Op{planeDistance{d}}, nil
	})}, nil
}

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
	return &volumeDistanceApplier{volumeDistance: d, planes: planes, marker: distance.NewMarker(d.rule), volume: distance.NewVolume(d.rule)}
}

type volumeDistanceApplier struct {
	volumeDistance
	planes int
	marker *distance.Marker
	volume *distance.Volume
	marks  planeCache
}

// ApplyPlanes implements PlanesApplier.
func (a *volumeDistanceApplier) ApplyPlanes(dst [][]byte, src [][][]byte, z int, out Rows) {
	givenPlanes, givenRows := a.InPlanes(z, a.planes), a.InRows(out)
	planes, rows := givenPlanes.Clamp(a.planes), givenRows.Clamp(a.height)
	a.marks.begin(z, out, planes.Lo)

	var window []distance.Slice
	for k := planes.Lo; k < planes.Hi; k++ {
		samples := src[k-givenPlanes.Lo][rows.Lo-givenRows.Lo:][:rows.Len()]
		marks := a.marks.plane(k, Shape{a.rule.MarkBytes(), rows.Len(), 1}, func(dst [][]byte) {
			for y, row := range dst {
				a.marker.Mark(row, samples[y])
			}
		})
		window = append(window, distance.Slice{Samples: samples, Marks: marks})
	}
	a.volume.Apply(dst, window, z-planes.Lo, out.Lo-rows.Lo)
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

package kernels

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/kernels/distance"
	"halorun/kernels/dtype"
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
			Doc: "volume also measures along z"},
	},
	Check: func(a Args) error {
		if givesLabel(a) && a.Text("to") == "background" {
			return errors.New("the background has no label; use either gives=label or to=background")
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

// More keys of Args.
const (
	mercatorKey = " mercator" // the lengths are those of a Mercator projection
	streamsKey  = " streams"  // near labels need no decision; see Stage.Joins
)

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
	if w.isMercator() {
		call = call.told(mercatorKey)
	}
	return call, nil
}

func distanceNotice(a Args, _ operand) surprise {
	if a.Bool(mercatorKey) {
		n := notice.Of("Mercator stretches lengths away from the equator")
		return surprise{Notice: n.Advise("for true ones, project the map, as with gdalwarp -t_srs")}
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
		sides[2] = sides[1]
	}
	most := math.Inf(1)
	if a.Text("max") != "" {
		most, _ = parseNumber(a.Text("max")) // it is normalised
	}

	p := a.Pixel()
	d := distancing{distance.Rule{
		Type: p.Type, Bands: bands, Alpha: p.Alpha, Nodata: p.Nodata,
		Metric: distance.NewMetric(sides, most, givesLabel(a)),
		Inside: a.Text("to") == "background", Labels: givesLabel(a),
	}}
	return []Op{moved(func(in Shape) ([]Op, error) {
		d := d
		d.rule.Width = in.Width
		const near = 256 // rows
		switch reach := d.rule.Reach(1, in.Height); {
		case overVolume(a) && math.IsInf(most, 1):
			return []Op{solidDistance{planeDistance{d}}}, nil
		case overVolume(a):
			return []Op{volumeDistance{d, in.Height}}, nil
		case a.Bool(streamsKey) && d.rule.Labels && reach < min(near, in.Height/8):
			return []Op{nearLabels{d, reach}}, nil
		}
		return []Op{planeDistance{d}}, nil
	})}, nil
}

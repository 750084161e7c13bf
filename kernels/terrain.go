package kernels

import (
	"cmp"
	"math"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/relief"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "slope", Order: 56, Label: "Slope of terrain", Group: groupEdges, Border: BorderReplicate, KeepsDepth: true, FullRange: true,
	Summary: "the steepness of an elevation model, in degrees",
	Doc:     "computes the slope of heights in degrees, as float32 (gdaldem slope)",
	Example: "slope",
	Params:  []Param{spacingParam},
	resolve: resolveGround, reduce: reduceGround, notice: noGround,
	Build: func(a Args, bands int) ([]Op, error) {
		return onTerrain(a, bands, relief.Slope), nil
	},
})

var _ = register(Definition{
	Name: "hillshade", Order: 57, Label: "Shaded relief", Group: groupEdges, Border: BorderReplicate, KeepsDepth: true, FullRange: true,
	Summary: "the shaded relief of an elevation model",
	Doc:     "lights heights from one direction; the result is uint8, from 1 in the shade to 255 (gdaldem hillshade)",
	Params: []Param{
		{Name: "azimuth", Label: "Direction of the light", Kind: KindFloat, Default: 315, Max: 360, Usual: Range{0, 360}, Step: 5, Doc: "from where the light comes, in degrees clockwise from north"},
		{Name: "altitude", Label: "Height of the light", Kind: KindFloat, Default: 45, Max: 90, Usual: Range{0, 90}, Step: 5, Doc: "degrees of the light above the horizon"},
		{Name: "exaggeration", Label: "Exaggeration", Kind: KindFloat, Default: 1, Min: 1e-6, Max: 1e6, Usual: Range{0.5, 10}, Step: 0.5, Doc: "factor for the heights"},
		spacingParam,
	},
	resolve: resolveGround, reduce: reduceGround, notice: noGround,
	Build: func(a Args, bands int) ([]Op, error) {
		toEast, toNorth := sincos(a.Float("azimuth"))
		up, level := sincos(a.Float("altitude"))
		ops := onTerrain(a, bands, relief.Shade(toEast, toNorth, up, level, a.Float("exaggeration")))
		bytes := converted(dtype.Float32, dtype.Uint8, 1, 0)
		if a.Pixel().Nodata != "" {
			bytes.marks = "0"
		}
		return append(ops, bytes), nil
	},
})

const radian = math.Pi / 180 // of a degree

// sincos returns the sine and cosine of an angle in degrees, without the last bits, which depend on
// the processor.
func sincos(degrees float64) (sin, cos float64) {
	sin, cos = math.Sincos(degrees * radian)
	return float64(float32(sin)), float64(float32(cos))
}

var spacingParam = Param{
	Name: "spacing", Label: "Size of a pixel", Kind: KindFloat, Max: 1e9, Usual: Range{0, 100}, Step: 1,
	Doc: "size of a pixel in the unit of the heights; 0: that of the map, which for a map in degrees is in metres at its middle",
}

// groundKeys are the keys of Args for the way from a pixel to the next column and to the next row: first east, then north.
var groundKeys = [4]string{" column east", " row east", " column north", " row north"}

// groundOf returns the values of groundKeys. A pixel without a known size counts as 1.
func groundOf(a Args) (ground [4]float64, known bool) {
	for i, key := range groundKeys {
		ground[i] = a.Float(key)
	}
	size := a.Float("spacing")
	switch {
	case ground != [4]float64{}:
		return ground, true
	case size > 0:
		return [4]float64{size, 0, 0, -size}, true
	}
	return [4]float64{1, 0, 0, -1}, false
}

// rise returns how much higher a sample is than the one that is 1 less: in the unit of the map, or in metres for angles.
func (w World) rise() float64 {
	g := w.Ground
	ratio := g.Height / cmp.Or(g.Metres, 1)
	if ratio == 0 || g.Metres == 0 && !w.Degrees || math.Abs(ratio-1) < 1e-4 { // files do not tell the kinds of feet apart
		ratio = 1
	}
	return ratio * cmp.Or(g.Scale, 1)
}

// unitsKey is the key of Args which says that the result depends on World.Ground, or with spacing on the direction of the map.
const unitsKey = " units"

// resolveGround takes the distances on the ground from the map. With spacing, the map gives only the directions.
func resolveGround(call Call, w World) (Call, error) {
	const earth = 6378137 // the radius of WGS 84's equator
	m, spacing := w.Map, call.Args.Float("spacing")
	isSingular := float64(m[0]*m[4]) == float64(m[1]*m[3])
	isNorthUp := m[0] > 0 && m[1] == 0 && m[3] == 0 && m[4] < 0
	if isSingular || spacing > 0 && isNorthUp {
		return call, nil
	}
	east, north := 1.0, 1.0
	factor := 1 / w.rise()
	if w.Degrees {
		unit := cmp.Or(w.Ground.Degrees, 1)
		latitude := float64(m[3]*float64(w.Width)/2) + float64(m[4]*float64(w.Height)/2) + m[5]
		_, narrowing := sincos(latitude * unit)
		east, north = earth*radian*narrowing, earth*radian
		factor *= unit * cmp.Or(w.Ground.Radius/earth, 1)
	}
	ground := [4]float64{m[0] * east, m[1] * east, m[3] * north, m[4] * north}
	for i, v := range ground {
		if x, y := ground[i%2], ground[i%2+2]; spacing > 0 {
			factor = spacing / math.Sqrt(float64(x*x)+float64(y*y))
		}
		call = call.with(groundKeys[i], value{number: v * factor})
	}
	if factor != 1 || spacing > 0 {
		call = call.told(unitsKey)
	}
	return call, nil
}

// noteGround adds notices if a call of terrain has to guess a unit. read is the world before any operation.
func (a *Adapted) noteGround(call Call, read World) {
	w, name := a.Result.World, call.Def.Name
	if _, terrain := call.Args[spacingParam.Name]; !terrain || w.Map == (Placement{}) {
		return
	}
	a.InUnits = a.InUnits || call.Args.Bool(unitsKey)
	given := call.Args.Float("spacing") > 0
	if given && read.rise() != 1 || w.rise() != read.rise() {
		a.notice("%s: the unit and the scale of the file's heights are not used with spacing=, or after operations that change values", name)
	}
	switch {
	case given:
	case w.isMercator():
		a.notice("%s: Mercator stretches lengths away from the equator, so the terrain is too flat; "+
			"give the true spacing=, or project the map", name)
	case w.Ground.Unlike > 0:
		a.notice("%s: all bands count in the unit and the scale of the first, although theirs differ; choose one with option bands", name)
	case w.Ground.Unknown != "":
		a.notice("%s: the unit %.40q of the heights is ignored; give spacing= in that unit", name, w.Ground.Unknown)
	case w.Degrees:
	case w.Ground.Metres == 0:
		a.notice("%s: the map does not name its unit, so it counts in that of the heights; if that is wrong, give spacing=", name)
	case w.Ground.Height == 0 && math.Abs(w.Ground.Metres-1) > 0.01:
		a.notice("%s: the map is not in metres, and the heights count in its unit, too; if they are metres, give spacing= in metres", name)
	}
}

func reduceGround(a Args, r reduction) bool {
	ground, _ := groundOf(a)
	for i, key := range groundKeys {
		a[key] = value{number: ground[i] * float64(r.by)}
	}
	return true
}

func noGround(a Args, _ operand) surprise {
	if _, known := groundOf(a); known {
		return surprise{}
	}
	return surprise{Notice: notice.Of("the image is not a map, so a pixel counts as 1 in the unit of the heights; spacing= gives its size")}
}

// onTerrain returns the ops that compute a function of the rise towards east and north, as float32.
func onTerrain(a Args, bands int, of relief.Function) (ops []Op) {
	if a.Type() != dtype.Float32 {
		ops = append(ops, converted(a.Type(), dtype.Float32, 1, 0))
	}
	ground, _ := groundOf(a)
	return append(ops, terrain{bands: bands, ground: ground, of: of})
}

// terrain is the op for a function of Horn's gradient, on float32.
type terrain struct {
	bands  int
	ground [4]float64
	of     relief.Function
}

func (t terrain) OutShape(in Shape) Shape { return in }
func (t terrain) InRows(out Rows) Rows    { return out.Grow(1) }
func (t terrain) Border() Border          { return BorderReplicate }
func (t terrain) beside() int             { return 1 }
func (t terrain) samples() int            { return 24 }

// Bind implements Op.
func (t terrain) Bind(in Shape) Applier {
	return fastPath{t.of.NewApplier(in.Height, t.bands, t.ground)}
}

// at returns the result for 3 × 3 heights, which span the given numbers of pixels. At an edge these are fewer than 2.
func (t terrain) at(h *[9]float64, columns, rows int) float32 {
	across := (h[2] + h[5] + h[5] + h[8] - (h[0] + h[3] + h[3] + h[6])) / float64(4*max(1, columns))
	down := (h[6] + h[7] + h[7] + h[8] - (h[0] + h[1] + h[1] + h[2])) / float64(4*max(1, rows))
	g := &t.ground
	area := float64(g[0]*g[3]) - float64(g[1]*g[2])
	east, north := float64(across*g[3])-float64(down*g[2]), float64(down*g[0])-float64(across*g[1])
	return vec.OneNaN(float32(t.of.At(east/area, north/area)))
}

// Reference implements Op.
func (t terrain) Reference(in Planes) Planes {
	height, width := in[0].Dims()
	out, at := newPlanes(len(in), height, width), t.Border().At
	for band, plane := range in {
		out[band].Apply(func(y, x int, _ float64) float64 {
			var h [9]float64
			for i := range h {
				h[i] = plane.At(at(y+i/3-1, height), at(x+i%3-1, width))
			}
			return float64(t.at(&h, at(x+1, width)-at(x-1, width), at(y+1, height)-at(y-1, height)))
		}, plane)
	}
	return out
}

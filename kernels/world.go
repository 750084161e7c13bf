package kernels

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"halorun/internal/notice"
	"halorun/internal/portable"
	"halorun/kernels/internal/resize"
)

// World says where the pixels of an image lie. Chain.Adapt needs it to turn crop:bbox and resize:pixel into pixels.
type World struct {
	Width, Height int       // 0 if nothing is known
	Map           Placement // from pixels to the map's coordinates; zero if there is no geotransform
	CRS           string    // its name, for messages; "" unless the map is projected
	Degrees       bool      // the map's coordinates are longitude and latitude
	Mercator      bool      // its projection stretches lengths towards the poles
	Metres        Placement // from pixels to metres; zero if they have no such size
	NoMetres      string    // says why, and what to do
	Ground        Ground    // the units of Map and of the samples, for terrain
	Planes        int       // along z; only resize:voxel needs it
	Spacing       float64   // from one plane to the next, in metres; 0 if it is unknown
	// Sheared says that x and y of a scan are not at right angles, and that z is not at right angles to them.
	Sheared [2]bool

	onInput Placement // how the pixels lie on those of the chain's input; zero until a call moves them
}

// Ground has the units of a map and of its heights. What is unknown is 0.
type Ground struct {
	Metres  float64 // of the unit of coordinates that are lengths
	Degrees float64 // of the unit of coordinates that are angles; 0 counts as 1 with World.Degrees
	Radius  float64 // of the equator, in metres; 0 counts as that of WGS 84
	Height  float64 // the metres of the heights' unit; 0 counts as the unit of the map, or as 1 for angles
	Scale   float64 // a sample times this is a height; 0 counts as 1
	Unlike  int     // how many bands have another Height or Scale
	Unknown string  // the first band's unit, unless it is a known length
}

func (w World) isMercator() bool { return w.Mercator || w.CRS == "EPSG:3857" }

// errNoWorld is for callers that know only the shape of an image.
var errNoWorld = notice.Errorf("needs the georeferencing or the pixel size of a file; give the size in pixels, or use 'halorun convert'")

// lacksMetres returns the error for a length of the world. instead is a remedy that needs none.
func (w World) lacksMetres(instead string) error {
	return notice.Text(w.NoMetres + ", or " + instead).Err()
}

const sizeInPixels = "give width and height in pixels"

// Units says what a chain gives in units of the world.
type Units struct {
	Box     bool    // it needs the geotransform, as crop:bbox does
	Pixel   bool    // it needs the size of a pixel, as resize:pixel does
	Voxel   bool    `json:",omitempty"` // it also needs the planes along z, as resize:voxel does
	Leading float64 // the pixel, in metres, if the chain begins with resize:pixel and a filter that averages
}

// Any reports whether the chain needs Canvas.World.
func (u Units) Any() bool { return u.Box || u.Pixel }

// UnitsOf returns the Units of the arguments of Parse.
func UnitsOf(args []string) (u Units) { return skim(args, false).Units() }

// Units returns what the chain gives in units of the world.
func (c Chain) Units() (u Units) {
	for i, call := range c {
		if call.Def.resolve == nil {
			continue
		}
		pixel := call.Args.Text("pixel")
		_, unit := cutUnit(call.Args.Text("bbox"))
		_, onGround := call.Args[spacingParam.Name]
		u.Box = u.Box || call.Args.Text("bbox") != "" || call.hasPolygons() || onGround
		inLengths := perMetre[call.Args.Text("unit")] > 0
		u.Voxel = u.Voxel || call.Args.Text("voxel") != "" || (inLengths && call.AlongZ())
		u.Pixel = u.Pixel || u.Voxel || pixel != "" || unit != "" || onGround || inLengths
		if i == 0 && pixel != "" && !call.picks() {
			u.Leading, _ = parsePixel(pixel)
		}
	}
	return u
}

// inPixels returns the call without units of the world.
func (w World) inPixels(call Call) (Call, error) {
	if call.Def.resolve == nil || w.Width == 0 { // then Build refuses units
		return call, nil
	}
	plain, err := call.Def.resolve(call, w)
	if err != nil {
		return call, fmt.Errorf("%s: %w", Short(call.String()), err)
	}
	return plain, nil
}

// after returns the world of a call's result. The call gets pixels of the given bands.
func (w World) after(call Call, bands int, p Pixel) World {
	if _, units := (Chain{call}).Keeps(bands == 1); !units {
		w.Ground.Height, w.Ground.Scale = 0, 0
	}
	resizes := call.Def.Group == groupSize || call.Args.Text("zoom") != ""
	if w.Width == 0 || !resizes {
		return w
	}
	if p.Alpha {
		bands++
	}
	stages, err := Chain{call}.StagesOf(Shape{w.Width, w.Height, bands * p.Type.Bytes()}, p)
	if err != nil {
		return World{} // building the whole chain reports it
	}
	out, place := stageList(stages).out(), PlacementOf(stages)
	w.Width, w.Height, w.Map, w.Metres = out.Width, out.Height, w.Map.after(place), w.Metres.after(place)
	w.onInput = cmp.Or(w.onInput, scaled(1, 1)).after(place)
	if call.Def.Name == "resize" && call.AlongZ() && w.Planes > 0 {
		w.Spacing *= newPlaneResize(call.Args).scaling(w.Planes).Step
	}
	w.Planes = call.planesAfter(w.Planes)
	return w
}

// box is a rectangle: the least x and y, then the greatest.
type box [4]float64

// String returns the value of parameter bbox. Digits that come from rounding are left out.
func (b box) String() string {
	var texts []string
	for _, v := range b {
		v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 15, 64), 64)
		texts = append(texts, readableNumber(v+0)) // −0 becomes 0
	}
	return strings.Join(texts, " ")
}

// around returns the smallest box that holds the points which at makes of the corners.
func (b box) around(at func(x, y float64) (float64, float64)) box {
	hull := box{math.Inf(1), math.Inf(1), math.Inf(-1), math.Inf(-1)}
	for corner := range 4 {
		x, y := at(b[corner%2*2], b[1+corner/2*2])
		hull = box{min(hull[0], x), min(hull[1], y), max(hull[2], x), max(hull[3], y)}
	}
	return hull
}

// overlaps reports whether two boxes share more than a margin.
func (b box) overlaps(other box, margin float64) bool {
	return b[0] < other[2]-margin && b[1] < other[3]-margin && b[2] > other[0]+margin && b[3] > other[1]+margin
}

const bboxOrder = "XMIN YMIN XMAX YMAX"

// cutUnit splits the unit of perMetre off the end of a text. It is "" if there is none.
func cutUnit(text string) (before, unit string) {
	text = strings.NewReplacer("µ", "u", "μ", "u").Replace(text)
	before = strings.TrimRightFunc(text, unicode.IsLetter)
	if unit = text[len(before):]; perMetre[unit] == 0 {
		return text, ""
	}
	return before, unit
}

func parseBBox(text string) (b box, err error) {
	const farthest = 1e15
	fields := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,()[]"'`, r) })
	if len(fields) != len(b) {
		return b, errors.New("use four numbers in the map's units, with quotes for the shell: 'crop:bbox=" + bboxOrder + "'")
	}
	for i, field := range fields {
		if b[i], err = parseNumber(field); err != nil || !(math.Abs(b[i]) < farthest) {
			return b, fmt.Errorf("%.30q is not a coordinate; use four numbers in the map's units, or with one unit at the end: %s", field, bboxOrder)
		}
	}
	if b[0] >= b[2] || b[1] >= b[3] {
		return b, errors.New("the box is empty or reversed; the order is " + bboxOrder + " (west, south, east, north)")
	}
	return b, nil
}

func normaliseBBox(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	text, unit := cutUnit(text)
	b, err := parseBBox(text)
	text = fmt.Sprintf("%s %s %s %s %s", readableNumber(b[0]), readableNumber(b[1]), readableNumber(b[2]), readableNumber(b[3]), unit)
	return strings.TrimSpace(text), err
}

// resolveCrop converts the parameter bbox to pixels.
func resolveCrop(call Call, w World) (Call, error) {
	if call.Args.Text("bbox") == "" {
		return call, nil
	}
	numbers, unit := cutUnit(call.Args.Text("bbox"))
	wanted, _ := parseBBox(numbers) // it is normalised
	switch {
	case unit == "":
	case w.Map != Placement{}:
		return call, errors.New("on a map, the box is in the units of its CRS; leave out " + unit)
	case w.Metres == Placement{}:
		return call, w.lacksMetres(sizeInPixels)
	default:
		size := w.pixelSize()
		w.Map = scaled(size[0]*perMetre[unit], size[1]*perMetre[unit])
	}
	area, wrap, err := w.aroundGlobe(wanted)
	return call.cropping(area).with(wrapKey, wrap), err
}

const sliver = 1e-3 // of a pixel, as in gdal_translate; people paste rounded coordinates

// under returns the pixels that a box of the map touches.
func (w World) under(wanted box) (Area, error) {
	m := w.Map
	dot := func(a, x, b, y float64) float64 { return float64(a*x) + float64(b*y) }
	area := dot(m[0], m[4], -m[1], m[3])
	if area == 0 || !portable.IsFinite(area) {
		return Area{}, errors.New("the image has no geotransform; use x, y, width and height in pixels, or end the box with a unit such as um")
	}
	whole := box{0, 0, float64(w.Width), float64(w.Height)}
	own := whole.around(func(x, y float64) (float64, float64) {
		return dot(m[0], x, m[1], y) + m[2], dot(m[3], x, m[4], y) + m[5]
	})
	pixels := wanted.around(func(x, y float64) (float64, float64) {
		return dot(m[4], x-m[2], -m[1], y-m[5]) / area, dot(m[0], y-m[5], -m[3], x-m[2]) / area
	})
	// A rotated grid needs both tests.
	if !pixels.overlaps(whole, sliver) || !wanted.overlaps(own, 0) {
		hint := ""
		if w.CRS != "" && max(-wanted[0], wanted[2]) <= 180 && max(-wanted[1], wanted[3]) <= 180 {
			hint = "; yours looks like degrees, but the map is in " + w.CRS + ": convert the corners, as with gdaltransform"
		}
		return Area{}, fmt.Errorf("the box lies outside of the image, which has bbox=%s%s", own, hint)
	}
	grown := func(lo, hi float64, side int) Rows {
		first := int(max(0, math.Floor(lo+sliver)))
		return Rows{first, max(first+1, int(min(float64(side), math.Ceil(hi-sliver))))}
	}
	return Area{grown(pixels[1], pixels[3], w.Height), grown(pixels[0], pixels[2], w.Width)}, nil
}

// perMetre has the units of the parameters pixel and bbox.
var perMetre = map[string]float64{"nm": 1e9, "um": 1e6, "mm": 1e3, "cm": 100, "m": 1, "km": 1e-3}

// parsePixel returns a length in metres and in its normalised form, or 0.
func parsePixel(text string) (metres float64, normalised string) {
	number, unit := cutUnit(text)
	v, err := parseNumber(number)
	if metres = v / perMetre[unit]; err != nil || !(metres >= 1e-15 && metres <= 1e15) {
		return 0, ""
	}
	return metres, readableNumber(v) + unit
}

func normalisePixel(text string) (string, error) {
	metres, normalised := parsePixel(text)
	if metres == 0 && text != "" {
		return "", errors.New("use a length above 0 with the unit nm, um, mm, cm, m or km, such as 0.5um")
	}
	return normalised, nil
}

// parseVoxel returns three lengths in metres, and their normalised form. That is "" unless the text has one length, or
// three numbers and their unit.
func parseVoxel(text string) (metres [3]float64, normalised string) {
	_, unit := cutUnit(text)
	sides := strings.Split(strings.ReplaceAll(text, "x", ","), ",")
	if len(sides) == 1 {
		side, normalised := parsePixel(text)
		return [3]float64{side, side, side}, normalised
	}
	if len(sides) != len(metres) {
		return metres, ""
	}
	for i, side := range sides {
		if _, own := cutUnit(side); own == "" {
			side += unit
		}
		if metres[i], sides[i] = parsePixel(side); metres[i] == 0 {
			return metres, ""
		}
	}
	return metres, strings.Join(sides, "x")
}

func normaliseVoxel(text string) (string, error) {
	_, normalised := parseVoxel(text)
	if normalised == "" && text != "" {
		return "", errors.New("use one length above 0, or X,Y,Z, with the unit nm, um, mm, cm, m or km, such as 1mm or 0.5,0.5,2um")
	}
	return normalised, nil
}

// stepKeys are the keys of Args for the width, the height and the depth of a resized voxel, in voxels of the input. No
// parameter has such a name. Without them, the result covers exactly the input.
var stepKeys = [3]string{" step across", " step down", " step along z"}

// resolveResize converts the parameters pixel and voxel to a size. The size of the result is rounded as by gdalwarp -tr.
func resolveResize(call Call, w World) (Call, error) {
	pixel, _ := parsePixel(call.Args.Text("pixel"))
	wanted, voxel := parseVoxel(call.Args.Text("voxel"))
	sides := []int{w.Width, w.Height, w.Planes}
	switch {
	case voxel == "" && pixel == 0:
		return call, nil
	case voxel == "":
		wanted, sides = [3]float64{pixel, pixel}, sides[:2]
	case !(w.Spacing > 0):
		return call, notice.Errorf("INPUT has no planes along z with a known, even distance; " +
			"give it with option pixel-size=X,Y,Z, or use resize:pixel for single planes")
	}
	if w.Metres == (Placement{}) {
		return call, w.lacksMetres(sizeInPixels)
	}

	inPlane := w.pixelSize()
	own, size := [3]float64{inPlane[0], inPlane[1], w.Spacing}, [3]float64{}
	for i, side := range sides {
		step := wanted[i] / own[i]
		size[i] = max(1, math.Round(float64(side)/step+1e-6)) // halves must not depend on rounding
		call = call.with(stepKeys[i], value{number: step}).with([]string{"width", "height", "planes"}[i], value{text: readableNumber(size[i])})
	}
	if !(max(size[0], size[1]) <= maxSide) || size[0]*size[1] > maxPixels || !(slices.Min(inPlane[:]) > 0) {
		return call, fmt.Errorf("the result would have %.0f×%.0f pixels, since those of the image have %s; check the unit", size[0], size[1], readableLength(own[0]))
	}
	if size[2] > maxPlanes {
		return call, fmt.Errorf("the result would have %.0f planes, since those of the image lie %s apart; check the unit", size[2], readableLength(w.Spacing))
	}
	return call.with("pixel", value{}).with("voxel", value{}), nil
}

// pixelSize returns the width and the height of a pixel, in metres.
func (w World) pixelSize() (size [2]float64) {
	for i := range size {
		x, y := w.Metres[i], w.Metres[3+i]
		size[i] = math.Sqrt(float64(x*x) + float64(y*y))
	}
	return size
}

// readableLength returns a length in metres for messages.
func readableLength(metres float64) string {
	if metres < 1e-3 {
		return fmt.Sprintf("%.6gum", metres*1e6)
	}
	return fmt.Sprintf("%.6gm", metres)
}

// shiftKeys are the keys of Args for the left and the top edge of a resized image, in pixels of the input.
var shiftKeys = [2]string{" shift across", " shift down"}

// OnCopy returns a chain whose result has the size that c gives to an image of shape in. The chain
// reads a reduced copy whose corner may differ from that of the image, as in the levels of
// wavelets. at says how the copy lies on the image. It must not turn or mirror.
func (c Chain) OnCopy(in Shape, at Placement) Chain {
	c = c.Pinned(in)
	width, height := c.Resized(in)
	for i, fitting := range [2]float64{resize.Step(in.Width, width), resize.Step(in.Height, height)} {
		size, by := c[0].Args.Float(stepKeys[i]), at[4*i]
		if at[2] != 0 || at[5] != 0 {
			size = cmp.Or(size, fitting)
		}
		c[0] = c[0].with(stepKeys[i], value{number: size / by}).with(shiftKeys[i], value{number: -at[2+3*i] / by})
	}
	return c
}

// wrapKey is the key of Args for the wrap of a crop.
const wrapKey = " wrap"

// wrap completes a crop whose box has longitudes that differ from the map's by a turn of 360
// degrees, as across the date line. All numbers count columns of the crop's result.
type wrap struct {
	columns     Rows    // to keep; those from width on lie a turn earlier
	width, turn int     // of the crop's result, and of 360 degrees
	shift       float64 // from the map's longitudes to those of the box
}

// aroundGlobe returns the pixels that a box touches, where longitudes that differ by 360 degrees
// are the same. The value is for wrapKey. Its text is a notice.
func (w World) aroundGlobe(wanted box) (_ Area, v value, _ error) {
	plain, err := w.under(wanted)
	m, width := w.Map, w.Width
	if !w.Degrees || m[1] != 0 || m[3] != 0 || plain.Columns.Len() == width {
		return plain, v, err
	}
	turn := 360 / cmp.Or(w.Ground.Degrees, 1) / math.Abs(m[0])
	whole, end := int(turn+0.5), float64(width)
	closed := math.Abs(turn-float64(whole)) < 0.1 && whole <= width // files round their pixel size
	if closed {
		turn, end = float64(whole), float64(whole)
		w.Width = 2 * whole
	}
	west, east := (wanted[0]-m[2])/m[0], (wanted[2]-m[2])/m[0]
	shift := float64(turn * math.Floor((min(west, east)+sliver-end)/turn+1)) // of the first copy of the map in the box
	if !closed && max(west, east)-sliver > shift+turn {
		v.text = "crop: a part of the box is left out, since the map's columns do not make up 360 degrees of longitude"
	}
	w.Map[2] += float64(shift * m[0])
	area, _ := w.under(wanted) // empty after an error
	length := min(area.Columns.Len(), whole)
	if length <= plain.Columns.Len() || math.Abs(shift) > turn || !closed && err == nil {
		return plain, v, err
	}
	from := area.Columns.Lo
	if area.Columns.Hi > width {
		area.Columns = Rows{0, width}
	}
	v.wrap = &wrap{Rows{0, length}.shifted(from - area.Columns.Lo), area.Columns.Len(), whole, shift}
	return area, v, nil
}

// fit returns the op of the wrap. It scales the columns, since in may be a preview's smaller copy.
func (w wrap) fit(in Shape) ([]Op, error) {
	scale := func(x int) int { return (x*in.Width + w.width - 1) / w.width }
	columns := Rows{0, scale(w.columns.Len())}.shifted(scale(w.columns.Lo))
	return []Op{wrapped{crop{Area{Rows{0, in.Height}, columns}, in}, scale(w.turn), w.shift}}, nil
}

// wrapped is the op of a wrap.
type wrapped struct {
	crop
	turn  int
	shift float64
}

func (w wrapped) Bind(Shape) Applier { return w }
func (w wrapped) Place() Placement   { return shifted(float64(w.Columns.Lo)+w.shift, 0) }

// Apply implements Applier.
func (w wrapped) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range dst {
		n := copy(row, src[i][w.Columns.Lo*w.in.Channels:w.in.RowBytes()])
		copy(row[n:], src[i][max(0, w.in.Width-w.turn)*w.in.Channels:])
	}
}

// Reference implements Op.
func (w wrapped) Reference(in Planes) Planes {
	return picked(in, w.OutShape(w.in), func(y, x int) (int, int) {
		x += w.Columns.Lo
		return y, x - x/w.in.Width*w.turn
	})
}

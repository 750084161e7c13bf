package metadata

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

// isOME reports whether a description is OME-XML.
func isOME(description []byte) bool {
	for e := range xmltext.Elements(description) {
		return e.Name.Local == "OME"
	}
	return false
}

// placedOME returns OME-XML for an image of width × height pixels that lies on the described one
// as p says. Only sizes change. ok is false if physical sizes were removed, because the new pixels
// are not rectangles.
func (k Derivation) placedOME(description []byte, p Placement, width, height int) (placed []byte, ok bool) {
	ok = true
	var edits []xmltext.Edit
	for e := range xmltext.Elements(description) {
		if e.Name.Local != "Pixels" {
			continue
		}
		wider, higher, rectangles := p.stretch(pixelOf(e, description).aspect(), skew)
		for _, a := range e.Attributes {
			name, isPhysical := strings.CutPrefix(a.Name.Local, "PhysicalSize")
			switch {
			case a.Name.Local == "SizeX":
				edits = append(edits, xmltext.Edit{Range: a.Text, Text: strconv.Itoa(width)})
			case a.Name.Local == "SizeY":
				edits = append(edits, xmltext.Edit{Range: a.Text, Text: strconv.Itoa(height)})
			case !isPhysical || name == "" || name[0] != 'X' && name[0] != 'Y': // along another axis
			case !rectangles:
				ok = false
				edits = append(edits, xmltext.Edit{Range: a.Whole(), Text: ""})
			default:
				isX := name[0] == 'X'
				if p.transposes() {
					isX = !isX
					axis := a.Named.To - int64(len(name))
					letter := map[bool]string{true: "X", false: "Y"}[isX]
					edits = append(edits, xmltext.Edit{From: axis, To: axis + 1, Text: letter})
				}
				if size := parsePositive(a.Text.In(description)); len(name) == 1 && size > 0 {
					size *= map[bool]float64{true: wider, false: higher}[isX]
					edits = append(edits, xmltext.Edit{Range: a.Text, Text: decimal(k.snappedIfChosen(size))})
				}
			}
		}
	}
	return xmltext.Edited(description, edits), ok
}

// pixel is the physical size of a pixel. Unknown sizes are 0.
type pixel struct {
	x, y         float64
	unitX, unitY string
}

// pixelOf reads the attributes of an element Pixels.
func pixelOf(e xmltext.Element, description []byte) pixel {
	s := pixel{unitX: "µm", unitY: "µm"} // the schema's default
	for _, a := range e.Attributes {
		switch text := a.Text.In(description); a.Name.Local {
		case "PhysicalSizeX":
			s.x = parsePositive(text)
		case "PhysicalSizeY":
			s.y = parsePositive(text)
		case "PhysicalSizeXUnit":
			s.unitX = string(text)
		case "PhysicalSizeYUnit":
			s.unitY = string(text)
		}
	}
	return s
}

// firstPixel returns the pixel of the first element Pixels.
func firstPixel(description []byte) pixel {
	for e := range xmltext.Elements(description) {
		if e.Name.Local == "Pixels" {
			return pixelOf(e, description)
		}
	}
	return pixel{}
}

// aspect returns the height of a pixel divided by its width, or NaN if they cannot be compared.
func (s pixel) aspect() float64 {
	if s.x == 0 || s.y == 0 || s.unitX != s.unitY {
		return math.NaN()
	}
	return s.y / s.x
}

// micrometres has the units of OME-XML in which the resolution of a TIFF may repeat the size of its
// pixels.
var micrometres = map[string]float64{"nm": 1e-3, "µm": 1, "mm": 1e3, "cm": 1e4, "m": 1e6}

// repeatedBy reports whether a resolution says the same as the physical size of the pixels. If it
// does not, it is meant for prints.
func (s pixel) repeatedBy(r Resolution) bool {
	r = r.In(Centimetre)
	same := func(perCentimetre, size float64, unit string) bool {
		// Files have rounded numbers.
		return math.Abs(perCentimetre*size*micrometres[unit]/1e4-1) < 0.01
	}
	return r.Unit == Centimetre && same(r.X, s.x, s.unitX) && same(r.Y, s.y, s.unitY)
}

// parsePositive parses a positive, finite number. It returns 0 for any other text.
func parsePositive(text []byte) float64 {
	v, err := strconv.ParseFloat(strings.TrimSpace(string(text)), 64)
	if err != nil || !(v > 0) || !finite(v) {
		return 0
	}
	return v
}

// decimal formats v with 15 significant digits, which hides rounding errors.
func decimal(v float64) string { return strconv.FormatFloat(v, 'g', 15, 64) }

// omeOfAxes has the elements and attributes of OME-XML that become typed fields or are bookkeeping.
var omeOfAxes = lazy.Regexp(`^(OME|Image|Pixels|Channel|LightPath|TiffData|UUID|Plane|MetadataOnly|BinData|HashSHA1|` +
	`ID|Name|Color|Creator|FileName|DimensionOrder|Type|Interleaved|BigEndian|SignificantBits|SamplesPerPixel|Length|` +
	`IFD|PlaneCount|NumPlanes|schemaLocation|(Size|First|The)[XYZCT]|(PhysicalSize.|Position.|TimeIncrement|DeltaT)(Unit)?)$`)

// saysMoreThanAxes reports whether an element of OME-XML has anything that Image.Read does not take.
func saysMoreThanAxes(n *xmltext.Node) bool {
	isOther := func(a xmltext.Attribute) bool {
		return a.Name.Space != "xmlns" && a.Name.Local != "xmlns" && !omeOfAxes().MatchString(a.Name.Local)
	}
	return !omeOfAxes().MatchString(n.Name.Local) || slices.ContainsFunc(n.Attributes, isOther) ||
		slices.ContainsFunc(n.Children, saysMoreThanAxes)
}

package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Calibration is the size of a pixel as the user gives it. Z is 0 if the file's step between planes still holds.
type Calibration struct {
	X, Y, Z float64
	Unit    string // nm, µm, mm, cm or m
}

var calibrationForm = lazy.Regexp(`^([^,]+?)(?:,([^,]+?))?(?:,([^,]+?))? ?([nuµμmc]?m)$`)

// ParseCalibration parses X[,Y[,Z]]UNIT.
func ParseCalibration(text string) (c Calibration, ok bool) {
	parts := calibrationForm().FindStringSubmatch(text)
	if parts == nil {
		return c, false
	}
	c = Calibration{parsePositive([]byte(parts[1])), parsePositive([]byte(cmp.Or(parts[2], parts[1]))), parsePositive([]byte(parts[3])), unitName(parts[4])}
	const limit = 1e9 // the resolution of a TIFF holds about as much, and its inverse
	sizes := []float64{c.X, c.Y, cmp.Or(c.Z, c.X)}
	ok = slices.Min(sizes) >= 1/limit && slices.Max(sizes) <= limit && (c.Z > 0 || parts[3] == "")
	return c, ok && c.slide().Resolution() != nil
}

// String returns the one spelling that ParseCalibration reads as c.
func (c Calibration) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%v,%v,%v", c.X, c.Y, c.Z), ",0") + strings.Replace(c.Unit, "µ", "u", 1)
}

func (c Calibration) slide() Slide {
	return Slide{Microns: [2]float64{c.X * micrometres[c.Unit], c.Y * micrometres[c.Unit]}}
}

// Calibrate gives an upright image the size of c. Its position stays.
func (m *Image) Calibrate(c Calibration) {
	old, size := m.Place, PixelSize{c.X, c.Y, c.Unit, ByOME}
	at := Axes{X: Axis{Unit: c.Unit}, Y: Axis{Unit: c.Unit}, HasOrigin: old.HasOrigin}
	switch p := old.plane(); m.Meta.Dialect {
	case ImageJ: // which has the position in pixels
		size.Source = ByImageJ
		at.X.Origin, at.Y.Origin = p[2]/cmp.Or(p[0], 1)*c.X, p[5]/cmp.Or(p[4], 1)*c.Y
	case Scanner: // which has only microns
		microns := c.slide().Microns
		size = PixelSize{microns[0], microns[1], "µm", BySlide}
	default:
		at.X.setOrigin(p[2], old.Unit)
		at.Y.setOrigin(p[5], old.Unit)
	}
	m.Place, m.Calibration = placeOf(at, &size), c
	if old.InSpace() {
		m.Place = old.calibrated(c)
	}
	if c.Z > 0 {
		m.Z = Axis{Step: c.Z, Unit: c.Unit}
	}
}

// calibrated returns the text that an upright image would have if its file had the calibration. A description that
// has no place for it becomes OME-XML. The notices name what was dropped because it has the old size.
func (m Metadata) calibrated(c Calibration, t dtype.Type) (_ Metadata, notices notice.List) {
	k, losses := m.Derivation, new(lossReport)
	m.outdateRest()
	k.Moved = true // so that no size in another text holds
	m.XMP, m.Resolution = k.withoutFalseCopies(m.XMP, losses), c.slide().Resolution()
	m.rewriteTexts(func(text []byte) []byte {
		if hasScale(text) {
			losses.lose("description")
			return nil
		}
		return k.describeOther(text, losses)
	})
	text := m.description()
	switch {
	case m.Dialect == Unwritten:
		return m, losses.notices()
	case isImageJ(text):
		text, m.Resolution = c.imageJ(readImageJ(text)), &Resolution{1 / c.X, 1 / c.Y, NoUnit}
	case isSlide(text):
		text = Slide{Microns: c.slide().Microns, Properties: AperioSlide(text).Properties}.Description()
	case isOME(text) && omeImages(xmltext.Parse(text), 1) != nil:
		text = c.ome(text)
	default:
		m.rewriteEXIF(func(text []byte) []byte { return k.describeOther(text, losses) })
		text = c.ome(Metadata{EXIF: m.EXIF}.OMEXML(OMEForm{Width: k.Width, Height: k.Height, Bands: k.StoredBands, Type: t}))
	}
	m.setDescription(text)
	if ResolutionIn(m.EXIF) != nil {
		m.EXIF = m.Resolution.into(m.EXIF)
	}
	return m, losses.notices()
}

// imageJ returns the description with the unit and the spacing of c.
func (c Calibration) imageJ(d imageJ) []byte {
	var old Axes
	d.fill(&old)
	lines := "unit=" + strings.Replace(c.Unit, "µm", "micron", 1) + "\n"
	z := cmp.Or(c.Z, old.Z.StepIn(c.Unit))
	if z > 0 {
		lines += "spacing=" + decimal(z) + "\n"
	}
	d = d.without("unit", "yunit", "zunit", "spacing")
	return []byte(strings.TrimSuffix(d[0], "\n") + "\n" + lines + strings.Join(d[1:], ""))
}

// ome returns the XML with the physical sizes of c. The positions of planes would contradict a new step.
func (c Calibration) ome(text []byte) []byte {
	steps := Axes{X: Axis{Step: c.X, Unit: c.Unit}, Y: Axis{Step: c.Y, Unit: c.Unit}, Z: Axis{Step: c.Z, Unit: c.Unit}}.stepAttributes()
	var edits []xmltext.Edit
	for _, image := range omeImages(xmltext.Parse(text), 1) {
		var positions []xmltext.Edit
		for _, plane := range image.pixels.ChildrenNamed("Plane") {
			if c.Z > 0 {
				positions = append(positions, plane.Unset("PositionZ", "PositionZUnit")...)
			}
		}
		pixels := xmltext.Parse(image.pixels.EditedText(positions))
		edits = append(edits, xmltext.Edit{Range: image.pixels.Outer, Text: pixels.WithAttributes(steps...)})
	}
	return xmltext.Edited(text, edits)
}

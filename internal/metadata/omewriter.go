package metadata

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"maps"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
	"halorun/kernels/dtype"
)

// This file writes the OME-XML of a single image. The elements nest as follows:
//
//	OME > Image > Pixels    sizes, sample type and physical pixel size
//	                Channel     name and colour of a channel
//	                TiffData    which TIFF directory holds which plane
//	                Plane       stage position and time of a plane

// OMEForm says how an OME-TIFF stores an image.
type OMEForm struct {
	Width, Height, Bands int
	Type                 dtype.Type
	Alpha                bool // the last band is alpha
	BandPages            bool // each band has a directory of its own
}

// The start and end of new OME-XML.
const (
	omeBegin = `<?xml version="1.0" encoding="UTF-8"?><OME xmlns="http://www.openmicroscopy.org/Schemas/OME/2016-06" ` +
		`xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://www.openmicroscopy.org/Schemas/OME/2016-06 ` +
		`http://www.openmicroscopy.org/Schemas/OME/2016-06/ome.xsd" Creator="Halorun">`
	omeEnd = "</OME>"
)

// OMEXML returns the description of an OME-TIFF with one image. If m's description is OME-XML with
// one image, that XML is adapted to f. Otherwise new XML is built.
func (m Metadata) OMEXML(f OMEForm) []byte {
	axes, images := m.Written(f.Bands).Axes(), omeImages(xmltext.Parse(m.tiffDescription()), 1)
	if len(images) != 1 || !isOME(images[0].root.Source) {
		return f.xmlWithPixels(m.newOMEImage(axes), m.channelsByBand(f, axes))
	}
	return f.xmlWithPixels(images[0], m.channelsByBand(f, axes))
}

// xmlWithPixels returns the whole XML document of image, with <Pixels> rewritten for f and without
// the source file's UUID. defaults has, by band, the names and colours for channels that lack them
// in the XML.
func (f OMEForm) xmlWithPixels(image omeImage, defaults map[int]Channel) []byte {
	root, pixels := image.root, image.pixels
	prefix, planes := pixels.Prefix(), 1
	if f.BandPages {
		planes = f.Bands
	}
	var b strings.Builder
	b.WriteString(pixels.StartTag("ID", cmp.Or(pixels.Attr("ID"), "Pixels:0"), "DimensionOrder", cmp.Or(pixels.Attr("DimensionOrder"), "XYCZT"), "Type", omeType(f.Type),
		"SizeX", f.Width, "SizeY", f.Height, "SizeZ", 1, "SizeC", f.Bands, "SizeT", 1, "Interleaved", f.Bands > planes, "BigEndian", false))
	channels := pixels.ChildrenNamed("Channel")
	for i := range planes {
		c := pixels.NewChild("Channel")
		if len(channels) == planes {
			c = channels[i]
		}
		b.WriteString(c.WithAttributes("ID", fmt.Sprint("Channel:0:", i), "Name", cmp.Or(c.Attr("Name"), escapeXML(defaults[i].Name)),
			"Color", cmp.Or(c.Attr("Color"), omeColour(defaults[i].Colour)), "SamplesPerPixel", f.Bands/planes))
	}
	for i := range planes {
		b.WriteString(tiffDataXML(prefix, i, [3]int{0, i, 0}, 1))
	}
	for _, plane := range pixels.ChildrenNamed("Plane") {
		if plane.Count("TheC", 0) < planes {
			b.Write(plane.EditedText(nil))
		}
	}
	b.WriteString(pixels.EndTag())
	return xmltext.Edited(root.Source, append(root.Unset("UUID"), xmltext.Edit{Range: pixels.Outer, Text: b.String()}))
}

// tiffDataXML returns a <TiffData> for planes in consecutive directories. first is the z, channel
// and time of the first plane, and prefix is the namespace prefix.
func tiffDataXML(prefix string, directory int, first [3]int, planes int) string {
	return fmt.Sprintf(`<%sTiffData IFD="%d" FirstZ="%d" FirstC="%d" FirstT="%d" PlaneCount="%d"/>`, prefix, directory, first[0], first[1], first[2], planes)
}

// tiffDescription returns m's description or, if that is empty, its first comment.
func (m Metadata) tiffDescription() []byte {
	text := m.description()
	if i := slices.IndexFunc(m.Texts, isComment); len(text) == 0 && i >= 0 {
		return []byte(m.Texts[i].Text)
	}
	return text
}

// newOMEImage builds OME-XML from the axes and from a description that cannot be reused as OME-XML.
// Its <Pixels> lacks the sizes, type and channels, which xmlWithPixels adds.
func (m Metadata) newOMEImage(a Axes) omeImage {
	text, pixels, plane := m.tiffDescription(), xmltext.Node{Name: xml.Name{Local: "Pixels"}}, xmltext.Node{Name: xml.Name{Local: "Plane"}}
	var instrument, imageChildren, pixelsChildren string
	position := slices.Concat(quantityAttributes("PositionX", a.X.Origin, a.X.Unit), quantityAttributes("PositionY", a.Y.Origin, a.Y.Unit),
		quantityAttributes("PositionZ", a.Z.Origin, a.Z.Unit), quantityAttributes("DeltaT", a.T.Origin, a.T.Unit))
	if len(position) > 0 && m.Georeferencing() == nil { // a map has its position in GeoTIFF tags
		pixelsChildren = plane.WithAttributes(append([]any{"TheZ", 0, "TheC", 0, "TheT", 0}, position...)...)
	}
	switch {
	case isImageJ(text) && readImageJ(text).value("cf") != "":
		// Keep the text: OME has no element for cf, ImageJ's calibration function for sample values.
	case isSlide(text):
		s := AperioSlide(text)
		if magnification := parsePositive([]byte(s.property("AppMag"))); magnification > 0 {
			instrument = `<Instrument ID="Instrument:0"><Objective ID="Objective:0" NominalMagnification="` + decimal(magnification) + `"/></Instrument>`
			imageChildren = `<InstrumentRef ID="Instrument:0"/><ObjectiveSettings ID="Objective:0"/>`
		}
		// Later jobs do not update <Description>, so drop properties about scale and position.
		text = []byte(strings.Join(s.Moved([2]float64{}).Properties, "|"))
	case DescribesAxes(text): // <Pixels> states the axes instead
		text = nil
	}
	if len(text) > 0 {
		imageChildren = "<Description>" + escapeXML(string(text)) + "</Description>" + imageChildren
	}
	document := omeBegin + instrument + `<Image ID="Image:0">` + imageChildren + pixels.StartTag(a.stepAttributes()...) + pixelsChildren + "</Pixels></Image>" + omeEnd
	return omeImages(xmltext.Parse([]byte(document)), 1)[0]
}

// OMEResolution returns the TIFF resolution to write beside OMEXML. It is computed from the pixel
// size for OME input without a resolution, and for ImageJ input. ImageJ states the unit of its
// resolution in the description, which OMEXML replaces.
func (m Metadata) OMEResolution() *Resolution {
	if s := m.pixelSize(); s != nil && (s.Source == ByImageJ || s.Source == ByOME && m.Resolution == nil) {
		return cmp.Or(Slide{Microns: [2]float64{s.X * micrometres[s.Unit], s.Y * micrometres[s.Unit]}}.Resolution(), m.Resolution)
	}
	return m.Resolution
}

// The units of OME's schema.
var (
	omeLengthUnits = lazy.Regexp(`^(([YZEPTGMkhdcmµnpfazy]|da)?m|Å|thou|li|in|ft|yd|mi|ua|ly|pc|pt|reference frame)$`)
	omeTimeUnits   = lazy.Regexp(`^(([YZEPTGMkhdcmµnpfazy]|da)?s|min|h|d)$`)
)

// quantityAttributes returns the attributes NAME and NAMEUnit as pairs for node.startTag. It
// returns nil if v is 0 (unknown), or if OME's schema lacks the unit.
func quantityAttributes(name string, v float64, unit string) []any {
	validUnits := omeLengthUnits
	if name == "TimeIncrement" || name == "DeltaT" {
		validUnits = omeTimeUnits
	}
	unit = cmp.Or(map[string]string{"inch": "in", "meter": "m"}[unit], unit)
	if v == 0 || !validUnits().MatchString(unit) {
		return nil
	}
	return []any{name, decimal(v), name + "Unit", unit}
}

// alphaChannel is the name of the channel that holds alpha.
const alphaChannel = "alpha"

// channelsByBand returns the name and colour of each band. The map is empty if several bands share
// a directory, as in RGB, because OME treats those as one channel.
func (m Metadata) channelsByBand(f OMEForm, a Axes) map[int]Channel {
	channels := make(map[int]Channel)
	if f.Bands > 1 && !f.BandPages {
		return channels
	}
	maps.Insert(channels, slices.All(a.Channels))
	if f.Alpha {
		channels[f.Bands-1] = Channel{Name: alphaChannel}
	}
	return channels
}

// channelName returns what a scanner calls the one band of a page, or "".
func (s Slide) channelName() string { return cmp.Or(s.property("Biomarker"), s.property("Name")) }

func (s Slide) property(name string) string {
	for _, p := range s.Properties {
		if key, value, _ := strings.Cut(p, "="); strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

func escapeXML(text string) string {
	var b bytes.Buffer
	_ = xml.EscapeText(&b, []byte(AnyText([]byte(text)))) // a buffer cannot fail
	return b.String()
}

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
	"halorun/kernels/dtype"
)

// OMEForm says how an OME-TIFF stores an image.
type OMEForm struct {
	Width, Height, Bands int
	Type                 dtype.Type
	Alpha                bool // the last band
	BandPages            bool // each band has a directory of its own
}

// The start and end of new OME-XML.
const (
	omeBegin = `<?xml version="1.0" encoding="UTF-8"?><OME xmlns="http://www.openmicroscopy.org/Schemas/OME/2016-06" ` +
		`xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://www.openmicroscopy.org/Schemas/OME/2016-06 ` +
		`http://www.openmicroscopy.org/Schemas/OME/2016-06/ome.xsd" Creator="Halorun">`
	omeEnd = "</OME>"
)

// OMEXML returns the description of an OME-TIFF with one image. It keeps OME-XML that the metadata has, and
// translates other descriptions.
func (m Metadata) OMEXML(f OMEForm) []byte {
	m.Derivation = Stored(f.Bands)
	axes, images := m.planeAxes(), omeImages(parseTree(m.tiffDescription()), 1)
	if len(images) != 1 || !isOME(images[0].root.source) {
		return f.completed(m.translated(axes), m.ownChannels(f, axes))
	}
	return f.completed(images[0], m.ownChannels(f, axes))
}

// completed returns the XML of an image with an element Pixels for f. known adds to the channels that it has.
func (f OMEForm) completed(image omeImage, known map[int]Channel) []byte {
	root, p := image.root, image.pixels
	prefix, planes := p.prefix(), 1
	if f.BandPages {
		planes = f.Bands
	}
	var b strings.Builder
	b.WriteString(p.start("ID", cmp.Or(p.get("ID"), "Pixels:0"), "DimensionOrder", cmp.Or(p.get("DimensionOrder"), "XYCZT"), "Type", omeType(f.Type),
		"SizeX", f.Width, "SizeY", f.Height, "SizeZ", 1, "SizeC", f.Bands, "SizeT", 1, "Interleaved", f.Bands > planes, "BigEndian", false))
	channels := p.all("Channel")
	for i := range planes {
		c := p.child("Channel")
		if len(channels) == planes {
			c = channels[i]
		}
		b.WriteString(c.rewritten("ID", fmt.Sprint("Channel:0:", i), "Name", cmp.Or(c.get("Name"), escaped(known[i].Name)),
			"Color", cmp.Or(c.get("Color"), omeColour(known[i].Colour)), "SamplesPerPixel", f.Bands/planes))
	}
	for i := range planes {
		b.WriteString(tiffData(prefix, i, [3]int{0, i, 0}, 1))
	}
	for _, plane := range p.all("Plane") {
		if plane.count("TheC", 0) < planes {
			b.Write(plane.with(nil))
		}
	}
	b.WriteString(p.end())
	return edited(root.source, append(root.unset("UUID"), edit{p.outer, b.String()}))
}

func tiffData(prefix string, directory int, first [3]int, planes int) string {
	return fmt.Sprintf(`<%sTiffData IFD="%d" FirstZ="%d" FirstC="%d" FirstT="%d" PlaneCount="%d"/>`, prefix, directory, first[0], first[1], first[2], planes)
}

// tiffDescription returns the description that a TIFF gets.
func (m Metadata) tiffDescription() []byte {
	text := m.description()
	if i := slices.IndexFunc(m.Texts, isComment); len(text) == 0 && i >= 0 {
		return []byte(m.Texts[i].Text)
	}
	return text
}

// translated returns a new image with what a description of another kind says. Its element Pixels is incomplete.
func (m Metadata) translated(a Axes) omeImage {
	text, pixels, plane := m.tiffDescription(), node{name: xml.Name{Local: "Pixels"}}, node{name: xml.Name{Local: "Plane"}}
	var instrument, inImage, inPixels string
	position := slices.Concat(measure("PositionX", a.X.Origin, a.X.Unit), measure("PositionY", a.Y.Origin, a.Y.Unit),
		measure("PositionZ", a.Z.Origin, a.Z.Unit), measure("DeltaT", a.T.Origin, a.T.Unit))
	if len(position) > 0 && m.Georeferencing() == nil { // GeoTIFF's tags stay
		inPixels = plane.rewritten(append([]any{"TheZ", 0, "TheC", 0, "TheT", 0}, position...)...)
	}
	switch {
	case isImageJ(text) && readImageJ(text).value("cf") != "": // OME has no other place for a calibration of values
	case isSlide(text):
		s := AperioSlide(text)
		if lens := number([]byte(s.property("AppMag"))); lens > 0 {
			instrument = `<Instrument ID="Instrument:0"><Objective ID="Objective:0" NominalMagnification="` + decimal(lens) + `"/></Instrument>`
			inImage = `<InstrumentRef ID="Instrument:0"/><ObjectiveSettings ID="Objective:0"/>`
		}
		// Later jobs do not update this text, so it must not depend on the scale.
		text = []byte(strings.Join(s.Moved([2]float64{}).Properties, "|"))
	case DescribesAxes(text):
		text = nil
	}
	if len(text) > 0 {
		inImage = "<Description>" + escaped(string(text)) + "</Description>" + inImage
	}
	all := omeBegin + instrument + `<Image ID="Image:0">` + inImage + pixels.start(a.steps()...) + inPixels + "</Pixels></Image>" + omeEnd
	return omeImages(parseTree([]byte(all)), 1)[0]
}

// OMEResolution returns the resolution for a file whose description is OMEXML. ImageJ's has its unit in the
// description that this replaces.
func (m Metadata) OMEResolution() *Resolution {
	if s := m.PixelSize(); s != nil && (s.Source == "imagej" || s.Source == "ome" && m.Resolution == nil) {
		return cmp.Or(Slide{Microns: [2]float64{s.X * micrometres[s.Unit], s.Y * micrometres[s.Unit]}}.Resolution(), m.Resolution)
	}
	return m.Resolution
}

// The units of OME's schema.
var (
	omeLengths = lazy.Regexp(`^(([YZEPTGMkhdcmµnpfazy]|da)?m|Å|thou|li|in|ft|yd|mi|ua|ly|pc|pt|reference frame)$`)
	omeTimes   = lazy.Regexp(`^(([YZEPTGMkhdcmµnpfazy]|da)?s|min|h|d)$`)
)

// measure returns the attributes for a value and its unit, for node.start. There are none if the value is
// unknown, or if OME's schema lacks the unit.
func measure(name string, v float64, unit string) []any {
	known := omeLengths
	if name == "TimeIncrement" || name == "DeltaT" {
		known = omeTimes
	}
	unit = cmp.Or(map[string]string{"inch": "in", "meter": "m"}[unit], unit)
	if v == 0 || !known().MatchString(unit) {
		return nil
	}
	return []any{name, decimal(v), name + "Unit", unit}
}

// alphaChannel is the name of the channel that holds alpha.
const alphaChannel = "alpha"

// ownChannels returns what is known about the bands that are channels of their own.
func (m Metadata) ownChannels(f OMEForm, a Axes) map[int]Channel {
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

func escaped(text string) string {
	var b bytes.Buffer
	_ = xml.EscapeText(&b, []byte(AnyText([]byte(text)))) // a buffer cannot fail
	return b.String()
}

package metadata

import (
	"bytes"
	"encoding/xml"
	"math"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
)

// Slide is what a scanner's description says about a microscope slide. The description itself is
// not carried over: it states the layout of its file, may hold an image of the label, and makes
// other programs expect the scanner's format.
type Slide struct {
	Microns     [2]float64 // width and height of a pixel; 0 if unknown
	Downsamples []float64  // of all levels, if they do not follow from the levels' sizes
	Properties  []string   // each "NAME = VALUE"
}

// slideTitle begins the description of an image that was made from a slide. Its resolution is the
// scale. Properties follow in Aperio's form, which many scripts read.
const slideTitle = "Scanned slide|"

func isSlide(description []byte) bool { return bytes.HasPrefix(description, []byte(slideTitle)) }

// AperioSlide reads a description of the form "TITLE|NAME = VALUE|NAME = VALUE".
func AperioSlide(description []byte) (s Slide) {
	for _, property := range strings.Split(string(description), "|")[1:] {
		switch name, value, ok := strings.Cut(property, "="); {
		case strings.TrimSpace(name) == "MPP":
			size := parsePositive([]byte(strings.Replace(value, ",", ".", 1))) // some scanners follow the locale
			s.Microns = [2]float64{size, size}
		case ok:
			s.Properties = append(s.Properties, property)
		}
	}
	return s
}

// PhilipsSlide reads the XML of Philips. It has an object for each scanned image, and in that an
// object for each level.
func PhilipsSlide(description []byte) Slide {
	var (
		s          Slide
		full       [2]float64 // a pixel of level 0
		path       []string   // ObjectType or Name of the open elements
		wholeSlide bool
	)
	in := func(names ...string) bool { return slices.Equal(path[max(0, len(path)-len(names)):], names) }
	for at, t := range xmltext.Tokens(description) {
		switch t := t.(type) {
		case xml.StartElement:
			path = append(path, "")
			for _, a := range t.Attr {
				if a.Name.Local == "Name" || a.Name.Local == "ObjectType" {
					path[len(path)-1] = a.Value
				}
			}
		case xml.CharData:
			switch {
			case in("PIM_DP_IMAGE_TYPE"):
				wholeSlide = string(bytes.TrimSpace(t)) == "WSI"
			case in("PixelDataRepresentation", "DICOM_PIXEL_SPACING"):
				size := pixelSpacing(at.In(description))
				if s.Downsamples == nil {
					full = size
				}
				s.Downsamples = append(s.Downsamples, math.Round(size[0]/full[0]))
			case in("DICOM_PIXEL_SPACING"):
				s.Microns = pixelSpacing(at.In(description))
			}
		case xml.EndElement:
			path = path[:max(0, len(path)-1)]
			switch {
			case !in("PIM_DP_SCANNED_IMAGES", ""):
			case !wholeSlide:
				s, full = Slide{}, [2]float64{}
			case s.Microns[0] == 0:
				s.Microns = full
				return s
			default:
				return s
			}
		}
	}
	return s
}

// pixelSpacing converts DICOM's height and width in millimetres to width and height in microns.
func pixelSpacing(text []byte) (microns [2]float64) {
	if v := strings.Fields(strings.NewReplacer("&quot;", " ", `"`, " ").Replace(string(text))); len(v) == 2 {
		return [2]float64{1e3 * parsePositive([]byte(v[1])), 1e3 * parsePositive([]byte(v[0]))}
	}
	return microns
}

// QPTIFFSlide reads the XML of a page of a QPTIFF.
func QPTIFFSlide(description []byte) (s Slide) {
	for e := range xmltext.Elements(description) {
		if e.Depth == 1 && slices.Contains([]string{"SlideID", "Name", "Biomarker", "ExposureTime"}, e.Name.Local) {
			value, _, _ := bytes.Cut(description[e.End:], []byte("<"))
			s.Properties = append(s.Properties, e.Name.Local+" = "+string(bytes.TrimSpace(value)))
		}
	}
	return s
}

// Resolution returns the size of a pixel as a resolution, or nil.
func (s Slide) Resolution() *Resolution {
	if r := (&Resolution{1e4 / s.Microns[0], 1e4 / s.Microns[1], Centimetre}); r.Valid() {
		return r
	}
	return nil
}

// Microns returns the width and height of a pixel, or zeros if r is nil or has no unit.
func (r *Resolution) Microns() (size [2]float64) {
	if !r.Valid() || r.Unit == NoUnit {
		return size
	}
	in := r.In(Centimetre)
	return [2]float64{1e4 / in.X, 1e4 / in.Y}
}

// nearlySquare is how far a slide's pixel may differ from a square, in the ratio of its sides and in
// the cosine between them. Scanners calibrate each axis, and resizing rounds each side.
const nearlySquare = 0.01

// Description returns the description of an image that was made from the slide.
func (s Slide) Description() []byte {
	if math.Abs(s.Microns[0]/s.Microns[1]-1) < nearlySquare {
		s.Properties = append([]string{"MPP = " + decimal(s.Microns[0])}, s.Properties...)
	}
	return []byte(slideTitle + strings.Join(s.Properties, "|"))
}

// Moved returns the slide with pixels of the given size, and without the properties that no longer
// hold after pixels have moved.
func (s Slide) Moved(microns [2]float64) Slide {
	scaled := !(math.Abs(microns[0]/s.Microns[0]-1)+math.Abs(microns[1]/s.Microns[1]-1) < skew)
	return Slide{Microns: microns, Properties: slices.DeleteFunc(slices.Clone(s.Properties), func(property string) bool {
		name, _, _ := strings.Cut(property, "=")
		name = strings.TrimSpace(name)
		return name == "Left" || name == "Top" || scaled && (name == "AppMag" || name == "StripeWidth")
	})}
}

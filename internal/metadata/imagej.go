package metadata

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/notice"
)

// ImageJTags begins the names of the parts that the description of ImageJ lacks. Only a stack of ImageJ keeps them.
const ImageJTags = "ImageJ's "

// isImageJ reports whether ImageJ or a program like it wrote a description.
func isImageJ(description []byte) bool { return bytes.HasPrefix(description, []byte("ImageJ=")) }

// imageJ is a description by ImageJ, which has lines NAME=VALUE. ImageJ stores the pixels per unit
// as the resolution of the TIFF.
type imageJ []string

func readImageJ(description []byte) imageJ { return strings.SplitAfter(string(description), "\n") }

// value returns the value of a line, or "".
func (d imageJ) value(name string) string {
	for _, line := range d {
		if value, ok := strings.CutPrefix(line, name+"="); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// scaled reports whether the resolution is the scale. If it is not, it is meant for prints.
func (d imageJ) scaled() bool {
	unit := d.value("unit")
	return unit != "" && !strings.HasPrefix(unit, "pixel")
}

// spacing returns the step along z. ImageJ does not write one of 1, and writes a negative one for a stack that runs
// downwards.
func (d imageJ) spacing() string {
	if d.value("spacing") == "" && d.count("slices") > 1 {
		return "1"
	}
	return strings.TrimPrefix(d.value("spacing"), "-")
}

// SawImageJ adds to the Rest the lines of an input's description by ImageJ that no typed field holds, for a format
// that takes only those.
func (m *Metadata) SawImageJ(input Metadata) {
	text := input.description()
	if !isImageJ(text) {
		return
	}
	known := strings.Fields("ImageJ images channels slices frames hyperstack mode loop fps min max " +
		"unit yunit zunit tunit spacing finterval xorigin yorigin zorigin")
	for _, line := range readImageJ(text).uncalibrated().without(known...) {
		if name, _, ok := strings.Cut(line, "="); ok {
			m.Rest.Saw("ImageJ's entry %.40q", name)
		}
	}
}

// placed returns the description of an image that lies on the described one as p says. The point
// where ImageJ's coordinates begin, in pixels, moves with the image.
func (d imageJ) placed(p Placement) []byte {
	hasOwnY := d.value("yunit") != ""
	origin := ""
	if inverse, ok := p.Inverse(); ok {
		x, _ := strconv.ParseFloat(d.value("xorigin"), 64) // without the line it is 0
		y, _ := strconv.ParseFloat(d.value("yorigin"), 64)
		if x, y = inverse.At(x, y); finite(x, y) {
			origin = "xorigin=" + decimal(x) + "\nyorigin=" + decimal(y) + "\n"
		}
	}
	var out strings.Builder
	for _, line := range d {
		switch name, rest, _ := strings.Cut(line, "="); {
		case name == "xorigin", name == "yorigin":
			out.WriteString(origin)
			origin = ""
		case name == "unit" && hasOwnY && p.transposes():
			out.WriteString("yunit=" + rest)
		case name == "yunit" && p.transposes():
			out.WriteString("unit=" + rest)
		default:
			out.WriteString(line)
		}
	}
	return []byte(out.String())
}

// without returns the description without some lines.
func (d imageJ) without(names ...string) imageJ {
	return slices.DeleteFunc(slices.Clone(d), func(line string) bool {
		name, _, _ := strings.Cut(line, "=")
		return slices.Contains(names, name)
	})
}

// plane returns the description for a page of the stack, from 0, or nil if the stack lacks that page.
func (d imageJ) plane(page int) []byte {
	if page >= d.planes() {
		return nil
	}
	if page%d.count("channels") > 0 { // the range is that of the first channel
		d = d.without("min", "max")
	}
	z := page / d.count("channels") % d.count("slices")
	if origin, err := strconv.ParseFloat(d.value("zorigin"), 64); err == nil && z > 0 {
		d = slices.Insert(d.without("zorigin"), 1, "zorigin="+decimal(origin-float64(z))+"\n")
	}
	return []byte(strings.Join(d, ""))
}

// imageJ returns ImageJ's description for k.
func (k Derivation) imageJ(d imageJ, losses *lossReport) []byte {
	d = d.without("images", "channels", "slices", "frames", "hyperstack", "loop")
	if k.Revalued || k.Paged && k.Bands[0].From != 0 { // the range is that of the first channel
		d = d.without("min", "max")
	}
	if raw := d.uncalibrated(); !k.sameUnits() && len(raw) < len(d) {
		losses.lose("ImageJ's calibration of values")
		d, losses.corrected = raw, true
	}
	return []byte(strings.Join(d, ""))
}

// uncalibrated returns the description without the function that turns samples into values.
func (d imageJ) uncalibrated() imageJ {
	return d.without("cf", "c0", "c1", "c2", "c3", "c4", "c5", "vunit", "zeroclip")
}

// escapedUnit matches a unit that earlier versions did not decode: any with other letters than those of ASCII, except µm.
var escapedUnit = lazy.Regexp(`(?m)^[yzt]?unit=(\\u00B5[^m]|\\u(00[^B]|0[^0]|[^0]|00B[^5])|[^\x00-\x7f]([^m]|$))`)

// WithImageJ returns the metadata of a page with so many bands, in a file with the description. ImageJ's calibration of values,
// which is the same for all channels, becomes their scale and offset. corrections are as in raster.Info.
func (m Metadata) WithImageJ(description []byte, bands int) (_ Metadata, corrections []string) {
	const straightLine, mostBands = "0", 1024
	if !isImageJ(description) {
		return m, nil
	}
	if escapedUnit().Match(description) {
		corrections = []string{"escaped units"}
	}
	d := readImageJ(description)
	if d.scaled() && d.spacing() != d.value("spacing") {
		corrections = append(corrections, "z step of ImageJ")
	}
	band := GDALBand{Scale: parseFinite(d.value("c1")), Offset: parseFinite(d.value("c0"))}
	band.Unit = unitName(strings.TrimSuffix(d.value("vunit"), "Gray Value"))
	switch {
	case d.value("cf") == "" || m.HasMeasures():
	case d.value("cf") != straightLine || band.Scale == 0 || d.value("zeroclip") == "true":
		m.Ignored.Add(notice.Of("ImageJ's calibration of values is ignored: it is not a straight line").Advise("calc can compute it"))
	default:
		items := GDAL{Bands: slices.Repeat([]GDALBand{band}, min(bands*min(d.count("channels"), mostBands), mostBands))}.items()
		m = m.withGDALItems(append(m.allGDALItems(), gdalItems().FindAll([]byte(items), -1)...))
		corrections = append(corrections, "calibration of ImageJ")
	}
	return m, corrections
}

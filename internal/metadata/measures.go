package metadata

import (
	"encoding/binary"
	"fmt"
	"html"
	"strconv"
	"strings"

	"halorun/internal/metadata/exif"
)

// IsOME reports whether the description is OME-XML.
func (m Metadata) IsOME() bool { return isOME(m.description()) }

func (m Metadata) description() (text []byte) {
	if e, err := exif.Open(m.EXIF); err == nil {
		_, text = e.Description()
	}
	return text
}

// size returns both sides in one unit, or nil if a side is unknown.
func (s pixel) size(source string) *PixelSize {
	unitX, unitY := unitName(s.unitX), unitName(s.unitY)
	if unitX != unitY {
		s.y *= micrometres[unitY] / micrometres[unitX]
	}
	x, y := parsePositive([]byte(decimal(s.x))), parsePositive([]byte(decimal(s.y)))
	if x == 0 || y == 0 {
		return nil
	}
	return &PixelSize{x, y, unitX, source}
}

var oneSpelling = strings.NewReplacer("\u03bc", "\u00b5", "\u212b", "\u00c5")

// unitName undoes the escapes of XML and of ImageJ, and gives microns and ångströms one spelling.
func unitName(unit string) string {
	if unit == "" || unit == "µm" { // the usual ones, for speed
		return unit
	}
	if plain, err := strconv.Unquote(`"` + AnyText([]byte(unit)) + `"`); err == nil {
		unit = plain
	}
	switch unit = oneSpelling.Replace(html.UnescapeString(unit)); unit {
	case "um", "micron", "microns":
		return "µm"
	}
	return unit
}

// Georeferencing says where on Earth an image lies.
type Georeferencing struct {
	CRS string `json:"crs,omitempty"` // such as EPSG:32633, or "user-defined"
	// Transform is GDAL's geotransform t. The top left corner of pixel (x, y) lies at
	// (t[0] + x·t[1] + y·t[2], t[3] + x·t[4] + y·t[5]).
	Transform     []float64 `json:"geotransform,omitempty"`
	ControlPoints int       `json:"control_points,omitempty"`
	RPC           bool      `json:"rpc,omitempty"`
	NoData        string    `json:"nodata,omitempty"` // a text, because JSON has no NaN
}

// Keys of GeoTIFF, and some of their values.
const (
	keyModel         = 1024
	keyRaster        = 1025
	keyGeographicCRS = 2048
	keyAngularUnit   = 2054
	keyProjectedCRS  = 3072
	keyLinearUnit    = 3076

	modelGeographic = 2
	rasterIsPoint   = 2 // tiepoints and matrices count from the centre of the first pixel
	userDefined     = 32767
)

// Georeferencing returns what the GeoTIFF tags say, or nil if they say nothing.
func (m Metadata) Georeferencing() *Georeferencing {
	var g georeference
	for number, part := range g.tags() {
		*part = doubles(m.geoTag(number))
	}
	out := &Georeferencing{CRS: m.crs(), RPC: len(g.rpc) == rpcCount, NoData: strings.Trim(string(m.geoTag(tagGDALNoData).Data), "\x00 ")}
	if len(g.scale) >= 2 && g.scale[0] != 0 && g.scale[1] != 0 && len(g.tiepoints) >= 6 {
		g.matrix = g.asMatrix()
	}
	if t := g.matrix; len(t) != 16 {
		out.ControlPoints = len(g.tiepoints) / 6
	} else {
		if geoKey(m.geoTag(tagGeoKeys), keyRaster) == rasterIsPoint {
			t = placedMatrix(t, Placement{1, 0, -0.5, 0, 1, -0.5})
		}
		if finite(t[:8]...) {
			out.Transform = []float64{t[3], t[0], t[1], t[7], t[4], t[5]}
		}
	}
	if out.CRS+out.NoData == "" && out.Transform == nil && out.ControlPoints == 0 && !out.RPC {
		return nil
	}
	return out
}

// crsKey returns the value of the key for the CRS: an EPSG code, userDefined or 0.
func (m Metadata) crsKey() uint16 {
	keys := m.geoTag(tagGeoKeys)
	model, code := geoKey(keys, keyModel), geoKey(keys, keyProjectedCRS)
	if model == modelGeographic || model == 0 && code == 0 {
		code = geoKey(keys, keyGeographicCRS)
	}
	if code == 0 && model > 0 {
		return userDefined
	}
	return min(code, userDefined)
}

func (m Metadata) crs() string {
	switch code := m.crsKey(); code {
	case 0:
		return ""
	case userDefined:
		return "user-defined"
	default:
		return fmt.Sprint("EPSG:", code)
	}
}

// geoTag returns a tag of Geo. A missing tag has no data.
func (m Metadata) geoTag(number uint16) Tag {
	for _, t := range m.Geo {
		if t.Number == number {
			return t
		}
	}
	return Tag{}
}

// geoKey returns the value of a key in the directory of keys, or 0.
func geoKey(keys Tag, number uint16) uint16 {
	// Keys have four numbers: the key, the tag of its value or 0, a count, and the value. The
	// header has four numbers, too.
	for b := keys.Data; keys.Type == exif.TypeShort && len(b) >= 16; b = b[8:] {
		key := b[8:]
		if le := binary.LittleEndian; le.Uint16(key) == number && le.Uint16(key[2:]) == 0 {
			return le.Uint16(key[6:])
		}
	}
	return 0
}

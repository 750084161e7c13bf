package metadata

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/exif"
	"halorun/internal/notice"
)

// GDAL is what GDAL's own formats say about an image.
type GDAL struct {
	SRS       string      // WKT; may be ""
	Transform []float64   // as in Georeferencing; may be nil
	Items     [][2]string // names and values
	Others    []GDALItem
	Bands     []GDALBand
	Channels  bool // the descriptions of the bands are the names of channels, which may be stains
}

// GDALItem is an item of any domain.
type GDALItem struct {
	Name, Value, Domain string
	Band                int // from 1; 0 is the dataset
}

// GDALBand is what they say about a band.
type GDALBand struct {
	Description, Unit string
	Role              Role
	Scale, Offset     float64
	Items             [][2]string
}

const (
	tagGeoTexts = 34737

	keyProjectedCitation = 3073
	keyVerticalCRS       = 4096

	modelProjected = 1
	rasterIsArea   = 1
)

// Tags returns the tags of GeoTIFF that say the same, and notices for the user.
func (g GDAL) Tags() (tags []Tag, notices notice.List) {
	keys, citation, notices := crsKeys(g.SRS)
	keys[keyRaster] = rasterIsArea
	if slices.Contains(g.Items, [2]string{"AREA_OR_POINT", "Point"}) {
		keys[keyRaster] = rasterIsPoint
	}
	if t := g.Transform; len(t) == 6 && finite(t...) {
		m := []float64{t[1], t[2], 0, t[0], t[4], t[5], 0, t[3], 0, 0, 0, 0, 0, 0, 0, 1}
		if keys[keyRaster] == rasterIsPoint {
			m = placedMatrix(m, Placement{1, 0, 0.5, 0, 1, 0.5})
		}
		if t[2] == 0 && t[4] == 0 && t[5] < 0 {
			tags = append(tags, doublesTag(tagPixelScale, []float64{t[1], -t[5], 0}), doublesTag(tagTiepoints, []float64{0, 0, 0, m[3], m[7], 0}))
		} else {
			tags = append(tags, doublesTag(tagTransformation, m))
		}
	}
	if len(keys) > 1 || keys[keyRaster] == rasterIsPoint {
		tags = append(tags, keyTags(keys, citation)...)
	}
	if items := g.items(); items != "" {
		tags = append(tags, textTag(tagGDALMetadata, "<GDALMetadata>\n"+items+"</GDALMetadata>"))
	}
	return tags, notices
}

func textTag(number uint16, text string) Tag {
	return Tag{Number: number, Type: 2, Count: uint64(len(text) + 1), Data: append([]byte(text), 0)}
}

// keyTags returns the directory of keys, and the text of keyProjectedCitation.
func keyTags(keys map[uint16]uint16, citation string) []Tag {
	directory := []uint16{1, 1, 0, uint16(len(keys))}
	if keys[keyVerticalCRS] != 0 {
		directory[2] = 1 // GDAL ignores the heights of GeoTIFF 1.0
	}
	tags := []Tag{{Number: tagGeoKeys, Type: exif.TypeShort}}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if key != keyProjectedCitation {
			directory = append(directory, key, 0, 1, keys[key])
			continue
		}
		directory, tags = append(directory, key, tagGeoTexts, uint16(len(citation)+1), 0), append(tags, textTag(tagGeoTexts, citation+"|"))
	}
	tags[0].Count = uint64(len(directory))
	tags[0].Data, _ = binary.Append(nil, binary.LittleEndian, directory)
	return tags
}

// items returns the items of GDAL's XML.
func (g GDAL) items() string {
	var b strings.Builder
	escape := strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;").Replace
	add := func(name, attributes, value string) {
		if value != "" && name != "AREA_OR_POINT" {
			fmt.Fprintf(&b, "  <Item name=\"%s\"%s>%s</Item>\n", escape(name), attributes, escape(escape(value))) // twice, as GDAL does
		}
	}
	for _, item := range g.Items {
		add(item[0], "", item[1])
	}
	for _, item := range g.Others {
		attributes := ""
		if item.Band > 0 {
			attributes = fmt.Sprintf(` sample="%d"`, item.Band-1)
		}
		if item.Domain != "" {
			attributes += ` domain="` + escape(item.Domain) + `"`
		}
		add(item.Name, attributes, item.Value)
	}
	for i, band := range g.Bands {
		sample := fmt.Sprintf(` sample="%d"`, i)
		for _, item := range band.Items {
			add(item[0], sample, item[1])
		}
		role := func(name, value string) { add(strings.ToUpper(name), sample+` role="`+name+`"`, value) }
		if band.Scale != 1 || band.Offset != 0 {
			role("offset", strconv.FormatFloat(band.Offset, 'g', -1, 64))
			role("scale", strconv.FormatFloat(band.Scale, 'g', -1, 64))
		}
		role("unittype", band.Unit)
		role("description", band.Description)
		role("colorinterp", map[Role]string{Red: "Red", Green: "Green", Blue: "Blue"}[band.Role])
	}
	if g.Channels && slices.ContainsFunc(g.Bands, func(band GDALBand) bool { return band.Description != "" }) {
		b.WriteString("  " + channelMark + "\n")
	}
	return b.String()
}

// maxWKT fits into a key of GeoTIFF, whose length has 16 bits.
const maxWKT = 60_000

// crsKeys returns the keys for a CRS. One without EPSG codes keeps its WKT, in the citation in which GDAL and
// ArcGIS look for it.
func crsKeys(srs string) (keys map[uint16]uint16, citation string, notices notice.List) {
	keys = map[uint16]uint16{}
	if srs == "" {
		return keys, "", nil
	}
	var w wkt
	if len(srs) <= maxWKT {
		w = parseWKT(srs)
	}
	if w.kind == "" {
		return keys, "", notice.List{notice.Dropped.Of("CRS dropped: %.40q is not WKT of at most %d bytes", srs, maxWKT).
			Advise("'gdal_edit -a_srs' rewrites it")}
	}
	coded := true
	if w.kind == "COMPD_CS" || w.kind == "COMPOUNDCRS" {
		heights := w.part("VERT_CS", "VERTCRS")
		own := unitMetres[unitOfCode(heights.code(), heightUnits)] // lidar often has the code for metres, and feet
		keys[keyVerticalCRS] = heights.code()
		w, coded = w.horizontal(), own > 0 && math.Abs(cmp.Or(heights.unit(), own)/own-1) < 1e-4
	}
	unit := uint16(keyLinearUnit)
	switch code := w.code(); {
	case coded && code != 0 && (w.kind == "PROJCS" || w.kind == "PROJCRS"):
		keys[keyModel], keys[keyProjectedCRS] = modelProjected, code
	case coded && code != 0 && (w.kind == "GEOGCS" || w.kind == "GEOGCRS"):
		keys[keyModel], keys[keyGeographicCRS], unit = modelGeographic, code, keyAngularUnit
	default:
		return map[uint16]uint16{keyModel: userDefined, keyProjectedCitation: 0}, "ESRI PE String = " + srs, nil
	}
	if code := w.part("UNIT").code(); code != 0 {
		keys[unit] = cmp.Or(map[uint16]uint16{9122: 9102}[code], code) // both are degrees
	}
	return keys, "", nil
}

// wkt is an object of well-known text, such as UNIT["metre",1,AUTHORITY["EPSG","9001"]].
type wkt struct {
	kind   string
	values []string
	parts  []wkt
}

var wktTokens = lazy.Regexp(`"[^"]*"|[^\s,"\[\]]+\s*\[?|\]`)

// parseWKT returns the object in a text, or one without a kind.
func parseWKT(text string) wkt {
	var open []wkt
	for _, token := range wktTokens().FindAllString(text, -1) {
		last := len(open) - 1
		switch kind, opens := strings.CutSuffix(token, "["); {
		case opens:
			open = append(open, wkt{kind: strings.ToUpper(strings.TrimSpace(kind))})
		case last < 0:
			return wkt{}
		case token != "]":
			open[last].values = append(open[last].values, strings.Trim(token, "\" \t\r\n"))
		case last == 0:
			return open[0]
		default:
			open[last-1].parts, open = append(open[last-1].parts, open[last]), open[:last]
		}
	}
	return wkt{}
}

// part returns the first part that is of one of the kinds, or one without a kind.
func (w wkt) part(kinds ...string) wkt {
	if i := slices.IndexFunc(w.parts, func(p wkt) bool { return slices.Contains(kinds, p.kind) }); i >= 0 {
		return w.parts[i]
	}
	return wkt{}
}

// code returns the EPSG code, or 0 if there is none that GeoTIFF can hold.
func (w wkt) code() uint16 {
	if id := w.part("AUTHORITY", "ID").values; len(id) >= 2 && strings.EqualFold(id[0], "EPSG") {
		if code, err := strconv.ParseUint(id[1], 10, 16); err == nil && code < userDefined {
			return uint16(code)
		}
	}
	return 0
}

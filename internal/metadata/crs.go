package metadata

import (
	"cmp"
	_ "embed"
	"fmt"
	"strconv"
	"strings"

	"halorun/internal/lazy"
)

// epsgName matches EPSG:4326, OGC's URLs and URNs, and two codes for a CRS with heights.
var epsgName = lazy.Regexp(`(?i)` + epsgPrefix + `(\d{1,5})\b(?:(?:\+|[+,&].*` + epsgPrefix + `)(\d{1,5}))?$`)

// epsgPrefix matches what comes before a code, perhaps with the version of the database.
const epsgPrefix = `EPSG(?::+|:[\d.]+:|/[\d.]+/)`

// esriName matches ESRI:54009 and OGC's URN for it.
var esriName = lazy.Regexp(`(?i)^(?:urn:.*)?ESRI:(?:[\d.]*:)?(\d+)$`)

// esriCodes has a line with a code and its WKT for ESRI's projections of the world and of continents.
//
//go:embed esri.txt
var esriCodes string

// withoutESRICode returns the WKT for a name that has one of esriCodes, and any other text unchanged.
func withoutESRICode(text string) string {
	if found := esriName().FindStringSubmatch(text); found != nil {
		if _, rest, ok := strings.Cut(esriCodes, "\n"+found[1]+" "); ok {
			text, _, _ = strings.Cut(rest, "\n")
		}
	}
	return text
}

// CRSAsWKT returns what GDAL.SRS needs for a CRS that is given as WKT or by its EPSG code, and that code. Both are
// zero for other texts.
func CRSAsWKT(text string) (_ string, code uint16) {
	if text = strings.TrimSpace(text); len(text) > maxWKT {
		return "", 0
	}
	if strings.HasSuffix(text, "CRS84") {
		text = "EPSG:4326"
	}
	if found := epsgName().FindStringSubmatch(text); found != nil {
		return wktOfCodes(found[1], found[2])
	}
	w := parseWKT(text)
	unit := w.part("AXIS").part("LENGTHUNIT").values
	switch {
	case w.kind == "":
		return "", 0
	case w.kind == "PROJCRS" && w.code() != 0 && len(unit) > 0: // WKT 2 gives units no codes
		code := map[string]int{"metre": 9001, "foot": 9002, "US survey foot": 9003}[unit[0]]
		return fmt.Sprintf(`PROJCS["",UNIT["",1,%s],%s]`, authority(code), authority(w.code())), w.code()
	}
	if strings.HasPrefix(w.kind, "COMP") { // with heights
		w = w.horizontal()
	}
	return text, w.code()
}

func authority(code any) string { return fmt.Sprintf(`AUTHORITY["EPSG","%v"]`, code) }

// wktOfCodes returns only as much WKT as crsKeys reads. heights may be "".
func wktOfCodes(digits, heights string) (_ string, code uint16) {
	if _, parts, ok := strings.Cut(compoundCodes, " "+digits+"="); ok {
		digits, heights, _ = strings.Cut(strings.Fields(parts)[0], "+")
	}
	n, _ := strconv.Atoi(digits)
	if n == 0 || n >= userDefined {
		return "", 0
	}
	kind := "PROJCS"
	if inRanges(uint16(n), geographicCodes) {
		kind = "GEOGCS"
	}
	text := kind + `["",` + authority(n) + "]"
	if heights != "" {
		text = `COMPD_CS["",` + text + `,VERT_CS["",` + authority(heights) + "]]"
	}
	return text, uint16(n)
}

// crsText returns the CRS as OGC's URL, or else as WKT. It is "" if there is none, or none that WKT can be made of.
func (m Metadata) crsText() string {
	const url = "http://www.opengis.net/def/crs/EPSG/0/"
	code, coded := strings.CutPrefix(m.crs(), "EPSG:")
	heights := geoKey(m.geoTag(tagGeoKeys), keyVerticalCRS)
	switch {
	case coded && heights > 0 && heights < userDefined:
		return fmt.Sprintf("http://www.opengis.net/def/crs-compound?1=%s%s&2=%[1]s%[3]d", url, code, heights)
	case coded:
		return url + code
	}
	return cmp.Or(m.citedWKT(), m.userDefinedWKT())
}

// citedWKT returns the WKT that GDAL and ArcGIS put into a citation, or "".
func (m Metadata) citedWKT() string {
	_, text, _ := strings.Cut(string(m.geoTag(tagGeoTexts).Data), "ESRI PE String = ")
	text, _, _ = strings.Cut(text[:min(len(text), maxWKT)], "|")
	return AnyText([]byte(text))
}

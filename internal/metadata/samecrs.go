package metadata

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// SameCRS reports whether two values of Image.CRS give the same coordinates. Without PROJ's database, an EPSG code equals
// WKT without a code only for WGS 84 and its UTM zones.
func SameCRS(a, b string) bool {
	_, codeA := CRSAsWKT(a)
	_, codeB := CRSAsWKT(b)
	if a == b || codeA != 0 && codeB != 0 {
		return codeA == codeB
	}
	p, q := definitionOf(withoutESRICode(a), codeA), definitionOf(withoutESRICode(b), codeB)
	near := func(x, y float64) bool { return math.Abs(x-y) <= 1e-9*math.Abs(x) }
	sameDatum := p.datum == q.datum || p.datum == 0 || q.datum == 0
	return p.numbers["radius"] > 0 && p.method == q.method && sameDatum && maps.EqualFunc(p.numbers, q.numbers, near)
}

// IsMercator reports whether a value of Image.CRS has a normal Mercator projection: neither transverse nor oblique.
func IsMercator(crs string) bool {
	const codes = "2934 3000-3002 3349 3388 3395 3752 3785 3832 3857 3994 5329-5331 5641 21100 25700 53004 54004"
	_, code := CRSAsWKT(crs)
	method := definitionOf(crs, code).method
	isTurned := strings.Contains(method, "transverse") || strings.Contains(method, "oblique")
	return inRanges(code, codes) || (strings.Contains(method, "mercator") && !isTurned)
}

// definition is a CRS without the names in which WKT 1, WKT 2 and ESRI differ.
type definition struct {
	method  string
	datum   uint16             // the code of the geographic CRS, or 0
	numbers map[string]float64 // without those that are 0
}

const wgs84 = `GEOGCS["",DATUM["",SPHEROID["",6378137,298.257223563]],AUTHORITY["EPSG","4326"]]`

// definitionOf returns the definition of a CRS, which has an EPSG code unless that is 0.
func definitionOf(text string, code uint16) definition {
	const utmNorth, utmSouth = 326, 327 // the hundreds of the codes for zones
	switch half, zone := int(code)/100, int(code)%100; {
	case code == 4326:
		text = wgs84
	case (half == utmNorth || half == utmSouth) && zone >= 1 && zone <= 60:
		text = fmt.Sprintf(`PROJCS["",%s,PROJECTION["Transverse_Mercator"],PARAMETER["central_meridian",%d],PARAMETER["scale_factor",0.9996],`+
			`PARAMETER["false_easting",500000],PARAMETER["false_northing",%d],UNIT["",1]]`, wgs84, 6*zone-183, (half-utmNorth)*1e7)
	case len(text) > maxWKT:
		text = ""
	}
	w := parseWKT(text).horizontal()
	d, earth := definition{numbers: map[string]float64{}}, w
	if base := w.part("GEOGCS", "BASEGEOGCRS", "BASEGEODCRS"); base.kind != "" {
		earth = base
		d.numbers["unit"] = w.unit()
	}
	ellipsoid := earth.part("DATUM", "ENSEMBLE").part("SPHEROID", "ELLIPSOID")
	d.datum = earth.code()
	d.numbers["radius"], d.numbers["flattening"], d.numbers["prime"] = ellipsoid.number(1), ellipsoid.number(2), earth.part("PRIMEM").number(1)
	for _, p := range slices.Concat(w.parts, w.part("CONVERSION", "DERIVINGCONVERSION").parts) {
		switch {
		case len(p.values) == 0:
		case p.kind == "PROJECTION" || p.kind == "METHOD":
			d.method = methodName(p.values[0])
		case p.kind == "PARAMETER":
			d.numbers[parameterName(p.values[0])] = p.number(1)
		case p.kind == "EXTENSION": // the parameters of PROJ override the others
			d.method += fmt.Sprint(p.values)
		}
	}
	maps.DeleteFunc(d.numbers, func(name string, v float64) bool { return v == 0 || name == "scale" && v == 1 })
	return d
}

// number returns a value as a number, or 0.
func (w wkt) number(i int) (v float64) {
	if i < len(w.values) {
		v, _ = strconv.ParseFloat(w.values[i], 64)
	}
	return v
}

// methodName returns the sorted words of a projection's name that no dialect leaves out.
func methodName(name string) string {
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return !unicode.IsLetter(r) })
	words = slices.DeleteFunc(words, func(w string) bool {
		return slices.Contains([]string{"conic", "equal", "area", "sp", "variant", "a", "b"}, w)
	})
	slices.Sort(words)
	return strings.Join(words, " ")
}

// parameterName returns one name for those that the dialects give a parameter.
func parameterName(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "meridian", "longitude")
	if strings.Contains(name, "parallel") {
		return fmt.Sprint("parallel ", strings.Contains(name, "2"))
	}
	for _, word := range []string{"easting", "northing", "scale", "longitude", "latitude", "azimuth"} {
		if strings.Contains(name, word) && !strings.Contains(name, "point") {
			return word
		}
	}
	return name
}

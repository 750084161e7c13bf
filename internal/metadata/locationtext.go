package metadata

import (
	"bytes"
	"regexp"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

// anyOf returns an expression that is compiled at its first use.
func anyOf(patterns ...string) func() *regexp.Regexp {
	return lazy.Regexp(strings.Join(patterns, "|"))
}

// placePrefixes are the usual prefixes of XML namespaces that are only about places.
var placePrefixes = map[string]bool{"geo": true, "georss": true, "gml": true, "kml": true, "gpx": true, "cell": true}

var placeNames = anyOf(
	`(?i:gps|gnss|latitude|longt?itude|altitude|latlo?n|lrftarget|earthpos)`, // DJI writes "Longtitude"
	`(?i:easting|northing|geo_?(tag|hash|loc|pos|ref|coord)|locality|province|maker_?note)`,
	`(?i:(^|[:_ -])(sub|shot|dcterms|content)?location)`,
	`(?i:(^|:)(city|state|country(code|name)?|county|place|position|coord(inate)?s|coverage|spatial|geo|long|utm|mgrs)$)`,
	`(?i:(^|[^a-z])(lat|lon|lng)($|[^a-z]))`,
	`(Lat|Lon|Lng)($|[^a-z])`,
	`(?i:verbatimcoordinates|footprint)`,
)

// namesPlace reports whether a property or keyword is about the place.
func namesPlace(name string) bool { return placeNames().MatchString(name) }

var coordinates = anyOf(
	`(?i:(gps|gnss|latitude|longt?itude|easting|northing|coordinates)\w*( \w+ ?[:=])?\W{0,40}([NSEW] ?)?\d)`,
	`(?i:(\b|_)(lat|lon|long|lng|geo|location)\W{0,8}([NSEW] ?)?\d+[.,]\d)`,
	`(?i:\b(lat|lon|lng)(e7)?["']? ?[:=]\W{0,3}\d)`,
	`\b[1-9]\d{0,2}\.\d{3,}°?[,;/ +-]{1,4}\d{1,3}\.\d{3}`,      // 48.208, 16.373
	`\b0\d{0,2}\.\d{3,}°?[,;/ +-]{1,4}0*[1-9]\d{0,2}\.\d{3}`,   // two fractions below 1 are rarely a place
	`\d ?(°|º|deg) ?\d[\d.]* ?['′’]`,                           // 48° 12'
	`\d[°'"″ ,]{0,3}[NS][,;/ ]{0,3}\d[\d.,:°'"′″ ]{2,}[EWO]\b`, // 48.2 N 16.4 E, also NMEA
	`\b[NS][ :]?\d[\d.,:;°'"′″ ]{2,}[EWO][ :]?\d`,              // N48.2 E16.4
)

// hasCoordinates reports whether a text has a position in one of the usual notations.
func hasCoordinates(text []byte) bool {
	return bytes.ContainsAny(text, "0123456789") &&
		coordinates().MatchString(AnyText(bytes.ReplaceAll(text, []byte{0}, nil)))
}

// encodings are Base64 or hexadecimal digits that are longer than a checksum, and lists of bytes.
var encodings = anyOf(`[A-Za-z0-9+/]{60}\s*[A-Za-z0-9+/]{12,}`, `(\b(0x)?[0-9a-fA-F]{1,3},? ){32}`)

// isEncoded reports whether a text holds data that are not for people to read, such as a thumbnail.
func isEncoded(text []byte) bool {
	const escape = 0x1b // switches character sets
	isControl := func(r rune) bool { return r > 0 && r < ' ' && r != escape && !xmltext.IsSpace(byte(r)) }
	return len(text) > 4 && bytes.ContainsFunc(text, isControl) ||
		bytes.ContainsAny(text, "0123456789") && encodings().Match(text)
}

package metadata

import (
	"bytes"
	"strconv"
)

// Namespaces of the TIFF and EXIF properties in XMP.
const (
	tiffNamespace = "http://ns.adobe.com/tiff/1.0/"
	exifNamespace = "http://ns.adobe.com/exif/1.0/"
)

// usualPrefixes count even if a packet does not declare them.
var usualPrefixes = map[string]string{tiffNamespace: "tiff", exifNamespace: "exif"}

// prefixesOf returns the prefixes that a packet declares for a namespace: xmlns:PREFIX="…".
func prefixesOf(xmp []byte, namespace string) map[string]bool {
	prefixes := make(map[string]bool)
	if usual, ok := usualPrefixes[namespace]; ok {
		prefixes[usual] = true
	}
	for at := 0; len(prefixes) < maxPrefixes; {
		i := bytes.Index(xmp[at:], []byte(namespace))
		if i < 0 {
			break
		}
		begin := at + i
		at = begin + len(namespace)
		if begin == 0 || at == len(xmp) || !isQuote(xmp[begin-1]) || !isQuote(xmp[at]) {
			continue
		}
		before, found := bytes.CutSuffix(bytes.TrimRight(xmp[:begin-1], " \t\r\n"), []byte("="))
		before = bytes.TrimRight(before, " \t\r\n")
		if colon := bytes.LastIndexByte(before, ':'); found && colon >= 0 && bytes.HasSuffix(before[:colon], []byte("xmlns")) {
			prefixes[string(before[colon+1:])] = true
		}
	}
	return prefixes
}

func isQuote(b byte) bool { return b == '"' || b == '\'' }

// UprightXMP returns an XMP packet of the same length in which the orientation is 1. The
// orientation may be an attribute or an element.
func UprightXMP(xmp []byte) []byte {
	out := bytes.Clone(xmp)
	for prefix := range prefixesOf(xmp, tiffNamespace) {
		name := []byte(prefix + ":Orientation")
		for at := 0; ; {
			i := bytes.Index(out[at:], name)
			if i < 0 {
				break
			}
			begin := at + i
			at = begin + len(name)
			if begin > 0 && (out[begin-1] == '<' || isSpace(out[begin-1])) {
				setToOne(orientationValue(out[at:]))
			}
		}
	}
	return out
}

// orientationInXMP returns the orientation in an XMP packet, or 0 if the packet has none.
func orientationInXMP(xmp []byte) int {
	if !bytes.Contains(xmp, []byte(":Orientation")) { // parsing takes longer
		return 0
	}
	for _, x := range properties(xmp, tiffNamespace)["Orientation"] {
		if o, err := strconv.Atoi(string(bytes.TrimSpace(x.in(xmp)))); err == nil {
			return o
		}
	}
	return 0
}

// maxPrefixes is the most prefixes of a namespace that are searched for.
const maxPrefixes = 8

func isSpace(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }

func skipSpace(b []byte) []byte { return bytes.TrimLeft(b, " \t\r\n") }

// orientationValue returns the digits after the name of an attribute or element.
func orientationValue(b []byte) []byte {
	if attribute := skipSpace(b); len(attribute) > 0 && attribute[0] == '=' {
		b = skipSpace(attribute[1:])
		if len(b) == 0 || b[0] != '"' && b[0] != '\'' {
			return nil
		}
		return digits(skipSpace(b[1:]))
	}
	// An element has few attributes, so a search of 1 KiB is enough.
	end := bytes.IndexByte(b[:min(len(b), 1<<10)], '>')
	if end < 0 || end > 0 && (b[end-1] == '/' || !isSpace(b[0])) {
		return nil
	}
	return digits(skipSpace(b[end+1:]))
}

func digits(b []byte) []byte {
	rest := bytes.TrimLeft(b, "0123456789")
	return b[:len(b)-len(rest)]
}

// setToOne overwrites the digits of a number so that it is 1.
func setToOne(digits []byte) {
	for i := range digits {
		digits[i] = '0'
		if i == len(digits)-1 {
			digits[i] = '1'
		}
	}
}

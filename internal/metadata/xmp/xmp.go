package xmp

import (
	"bytes"
	"strconv"

	"halorun/internal/metadata/xmltext"
)

// Namespaces of the TIFF and EXIF properties in XMP.
const (
	TIFFNamespace = "http://ns.adobe.com/tiff/1.0/"
	exifNamespace = "http://ns.adobe.com/exif/1.0/"
)

// usualPrefixes count even if a packet does not declare them.
var usualPrefixes = map[string]string{TIFFNamespace: "tiff", exifNamespace: "exif"}

// prefixesOf returns the prefixes that a packet declares for a namespace: xmlns:PREFIX="…".
func prefixesOf(packet []byte, namespace string) map[string]bool {
	prefixes := make(map[string]bool)
	if usual, ok := usualPrefixes[namespace]; ok {
		prefixes[usual] = true
	}
	for at := 0; len(prefixes) < maxPrefixes; {
		i := bytes.Index(packet[at:], []byte(namespace))
		if i < 0 {
			break
		}
		begin := at + i
		at = begin + len(namespace)
		if begin == 0 || at == len(packet) || !isQuote(packet[begin-1]) || !isQuote(packet[at]) {
			continue
		}
		before, found := bytes.CutSuffix(bytes.TrimRight(packet[:begin-1], " \t\r\n"), []byte("="))
		before = bytes.TrimRight(before, " \t\r\n")
		if colon := bytes.LastIndexByte(before, ':'); found && colon >= 0 && bytes.HasSuffix(before[:colon], []byte("xmlns")) {
			prefixes[string(before[colon+1:])] = true
		}
	}
	return prefixes
}

func isQuote(b byte) bool { return b == '"' || b == '\'' }

// Upright returns an XMP packet of the same length in which the orientation is 1. The
// orientation may be an attribute or an element.
func Upright(packet []byte) []byte {
	out := bytes.Clone(packet)
	for prefix := range prefixesOf(packet, TIFFNamespace) {
		name := []byte(prefix + ":Orientation")
		for at := 0; ; {
			i := bytes.Index(out[at:], name)
			if i < 0 {
				break
			}
			begin := at + i
			at = begin + len(name)
			if begin > 0 && (out[begin-1] == '<' || xmltext.IsSpace(out[begin-1])) {
				setToOne(orientationValue(out[at:]))
			}
		}
	}
	return out
}

// Orientation returns the orientation in an XMP packet, or 0 if the packet has none.
func Orientation(packet []byte) int {
	if !bytes.Contains(packet, []byte(":Orientation")) { // parsing takes longer
		return 0
	}
	for _, x := range Properties(packet, TIFFNamespace)["Orientation"] {
		if o, err := strconv.Atoi(string(bytes.TrimSpace(x.In(packet)))); err == nil {
			return o
		}
	}
	return 0
}

// maxPrefixes is the most prefixes of a namespace that are searched for.
const maxPrefixes = 8

// orientationValue returns the digits after the name of an attribute or element.
func orientationValue(b []byte) []byte {
	if attribute := xmltext.SkipSpace(b); len(attribute) > 0 && attribute[0] == '=' {
		b = xmltext.SkipSpace(attribute[1:])
		if len(b) == 0 || b[0] != '"' && b[0] != '\'' {
			return nil
		}
		return digits(xmltext.SkipSpace(b[1:]))
	}
	// An element has few attributes, so a search of 1 KiB is enough.
	end := bytes.IndexByte(b[:min(len(b), 1<<10)], '>')
	if end < 0 || end > 0 && (b[end-1] == '/' || !xmltext.IsSpace(b[0])) {
		return nil
	}
	return digits(xmltext.SkipSpace(b[end+1:]))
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

package metadata

import (
	"encoding/xml"
	"slices"
	"strings"
)

// companions are properties about other pictures in the same file: a gain map or a film. Like the
// next two tables, it is an argument of matchProperties.
var companions = map[string][]string{
	"http://ns.adobe.com/hdr-gain-map/1.0/":           {""},
	"http://ns.apple.com/HDRGainMap/1.0/":             {""},
	"http://ns.google.com/photos/1.0/container/":      {""},
	"http://ns.google.com/photos/1.0/container/item/": {""},
	"http://ns.google.com/photos/1.0/camera/":         {"MotionPhoto", "MicroVideo"},
	"http://ns.google.com/photos/dd/1.0/device/":      {""},
	"http://ns.oplus.com/photos/1.0/camera/":          {"MotionPhoto", "OLivePhoto", "VideoLength"},
	"http://ns.apple.com/pixeldatainfo/1.0/":          {""},
	"http://ns.adobe.com/xmp/note/":                   {"HasExtendedXMP"},
}

// locations are properties about the place where the picture was taken.
var locations = map[string][]string{
	exifNamespace:                                 {"GPS"},
	"http://ns.adobe.com/photoshop/1.0/":          {"City", "State", "Country"},
	"http://iptc.org/std/Iptc4xmpCore/1.0/xmlns/": {"Location", "CountryCode"},
	"http://iptc.org/std/Iptc4xmpExt/2008-02-29/": {"Location"},
}

// colourSpaces are properties that name the picture's colour space.
var colourSpaces = map[string][]string{exifNamespace: {"ColorSpace"}, "http://ns.adobe.com/photoshop/1.0/": {"ICCProfile"}}

// matchProperties returns a function that matches names in an XMP packet. begins has the beginnings
// of the names by namespace. An empty beginning also matches the declaration of the namespace, since
// some programs only search for its text. The result is nil if no name in the packet can match.
func matchProperties(xmp []byte, begins map[string][]string) func(xml.Name) bool {
	gone := make(map[string][]string) // by prefix
	for namespace, names := range begins {
		for prefix := range prefixesOf(xmp, namespace) {
			gone[prefix] = append(gone[prefix], names...)
		}
	}
	if len(gone) == 0 {
		return nil
	}
	return func(n xml.Name) bool {
		if n.Space == "xmlns" {
			return slices.Contains(gone[n.Local], "")
		}
		return slices.ContainsFunc(gone[n.Space], func(begin string) bool { return strings.HasPrefix(n.Local, begin) })
	}
}

// without returns XML without the elements and attributes that gone chooses.
func without(text []byte, gone func(xml.Name) bool) []byte {
	if gone == nil {
		return text
	}
	var edits []edit
	depth, begin := 0, uint64(0) // of the element that is left out
	for at, t := range tokens(text) {
		switch t := t.(type) {
		case xml.StartElement:
			if depth > 0 || gone(t.Name) {
				if depth++; depth == 1 {
					begin = at.from
				}
				continue
			}
			for _, a := range attributesIn(text, int(at.from), t) {
				if gone(a.name) {
					edits = append(edits, edit{extent{a.named.from, a.text.to + 1}, ""})
				}
			}
		case xml.EndElement:
			if depth == 0 {
				continue
			}
			if depth--; depth == 0 {
				edits = append(edits, edit{extent{begin, at.to}, ""})
			}
		}
	}
	return edited(text, edits)
}

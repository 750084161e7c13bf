package metadata

import (
	"encoding/xml"
	"slices"
	"strings"
)

// companions are properties about other images in the same file: a gain map or a film. Like the
// next table, it is an argument of matchProperties.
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

// colourSpaces are properties that name the image's colour space.
var colourSpaces = map[string][]string{exifNamespace: {"ColorSpace"}, "http://ns.adobe.com/photoshop/1.0/": {"ICCProfile"}}

// matchProperties returns a function that matches names in an XMP packet. begins has the beginnings
// of the names by namespace. An empty beginning also matches the declaration of the namespace, since
// some programs only search for its text. The result is nil if no name in the packet can match.
func matchProperties(xmp []byte, begins map[string][]string) chooser {
	gone := make(map[string][]string) // by prefix
	for namespace, names := range begins {
		for prefix := range prefixesOf(xmp, namespace) {
			gone[prefix] = append(gone[prefix], names...)
		}
	}
	if len(gone) == 0 {
		return nil
	}
	return func(n xml.Name, _ []byte) bool {
		if n.Space == "xmlns" {
			return slices.Contains(gone[n.Local], "")
		}
		return slices.ContainsFunc(gone[n.Space], func(begin string) bool { return strings.HasPrefix(n.Local, begin) })
	}
}

// chooser chooses parts of XML. It gets an attribute's name and value, an element's name without a
// value, and texts and comments without a name.
type chooser func(name xml.Name, value []byte) bool

// keyAttributes hold the real name of an element in GDAL's and OME's lists: <Item name="…">. In those of
// libvips they are elements: <property><name>…</name>.
var keyAttributes = []string{"name", "key", "Key", "K"}

// without returns XML without the parts that gone chooses. If gone chooses character data, the
// whole element around it is removed.
func without(text []byte, gone chooser) []byte {
	if gone == nil {
		return text
	}
	var edits []edit
	var open []uint64 // where the elements around a token begin
	dropped := 0      // length of open at the element that is left out
	inKey := false
	for at, t := range tokens(text) {
		switch t := t.(type) {
		case xml.StartElement:
			inKey = len(open) > 0 && slices.Contains(keyAttributes, fullName(t.Name))
			open = append(open, at.from)
			if dropped > 0 {
				continue
			}
			if gone(t.Name, nil) || slices.ContainsFunc(t.Attr, func(a xml.Attr) bool {
				return slices.Contains(keyAttributes, fullName(a.Name)) && gone(xml.Name{Local: a.Value}, nil)
			}) {
				dropped = len(open)
				continue
			}
			for _, a := range attributesIn(text, int(at.from), t) {
				if gone(a.name, a.text.in(text)) {
					edits = append(edits, edit{a.whole(), ""})
				}
			}
		case xml.EndElement:
			if dropped > 0 && dropped == len(open) {
				begin := open[dropped-1]
				for len(edits) > 0 && edits[len(edits)-1].from >= begin {
					edits = edits[:len(edits)-1]
				}
				edits, dropped = append(edits, edit{extent{begin, at.to}, ""}), 0
			}
			open, inKey = open[:max(len(open)-1, 0)], false
		default:
			if dropped == 0 && inKey && gone(xml.Name{Local: string(at.in(text))}, nil) {
				dropped = len(open) - 1
			}
			if dropped > 0 || !gone(xml.Name{}, at.in(text)) {
				continue
			}
			edits = append(edits, edit{at, ""})
			if _, isText := t.(xml.CharData); isText {
				dropped = len(open)
			}
		}
	}
	return edited(text, edits)
}

package xmltext

import (
	"encoding/xml"
	"slices"

	"halorun/internal/byterange"
)

// Chooser chooses parts of XML. It gets an attribute's name and value, an element's name without a
// value, and texts and comments without a name.
type Chooser func(name xml.Name, value []byte) bool

// keyAttributes hold the real name of an element in GDAL's and OME's lists: <Item name="…">. In those of
// libvips they are elements: <property><name>…</name>.
var keyAttributes = []string{"name", "key", "Key", "K"}

// Without returns XML without the parts that gone chooses. If gone chooses character data, the
// whole element around it is removed.
func Without(text []byte, gone Chooser) []byte {
	if gone == nil {
		return text
	}
	var edits []Edit
	var open []int64 // where the elements around a token begin
	dropped := 0     // length of open at the element that is left out
	inKey := false
	for at, t := range Tokens(text) {
		switch t := t.(type) {
		case xml.StartElement:
			inKey = len(open) > 0 && slices.Contains(keyAttributes, FullName(t.Name))
			open = append(open, at.From)
			if dropped > 0 {
				continue
			}
			if gone(t.Name, nil) || slices.ContainsFunc(t.Attr, func(a xml.Attr) bool {
				return slices.Contains(keyAttributes, FullName(a.Name)) && gone(xml.Name{Local: a.Value}, nil)
			}) {
				dropped = len(open)
				continue
			}
			for _, a := range attributesIn(text, int(at.From), t) {
				if gone(a.Name, a.Text.In(text)) {
					edits = append(edits, Edit{a.Whole(), ""})
				}
			}
		case xml.EndElement:
			if dropped > 0 && dropped == len(open) {
				begin := open[dropped-1]
				for len(edits) > 0 && edits[len(edits)-1].From >= begin {
					edits = edits[:len(edits)-1]
				}
				edits, dropped = append(edits, Edit{byterange.Range{From: begin, To: at.To}, ""}), 0
			}
			open, inKey = open[:max(len(open)-1, 0)], false
		default:
			if dropped == 0 && inKey && gone(xml.Name{Local: string(at.In(text))}, nil) {
				dropped = len(open) - 1
			}
			if dropped > 0 || !gone(xml.Name{}, at.In(text)) {
				continue
			}
			edits = append(edits, Edit{at, ""})
			if _, isText := t.(xml.CharData); isText {
				dropped = len(open)
			}
		}
	}
	return Edited(text, edits)
}

package xmp

import (
	"encoding/xml"
	"slices"

	"halorun/internal/byterange"
	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

var (
	// essentialName matches the names that say who owns an image, and those of XMP's own syntax.
	essentialName = lazy.Regexp(`^(xmlns|rdf|plus|cc):|[Rr]ights|:([Cc]reator|Artist|Copyright|Credit)`)
	xmlPadding    = lazy.Regexp(`>\s+<`)
)

// Shortened leaves out the padding and the largest properties of a packet, until it has at most so many bytes. It
// returns nil if that is unnecessary or impossible.
func Shortened(packet []byte, most int) []byte {
	if len(packet) <= most || most == 0 {
		return nil
	}
	packet = xmlPadding().ReplaceAll(packet, []byte("><"))
	root := xmltext.Parse(packet)
	if root == nil {
		return nil
	}
	var edits []xmltext.Edit
	offer := func(name xml.Name, at byterange.Range) {
		if !essentialName().MatchString(xmltext.FullName(name)) {
			edits = append(edits, xmltext.Edit{Range: at, Text: ""})
		}
	}
	for _, rdf := range append(root.ChildrenNamed("RDF"), root) {
		for _, description := range rdf.ChildrenNamed("Description") {
			for _, a := range description.Attributes {
				offer(a.Name, a.Whole())
			}
			for _, c := range description.Children {
				offer(c.Name, c.Outer)
			}
		}
	}
	slices.SortStableFunc(edits, func(a, b xmltext.Edit) int { return len(b.In(packet)) - len(a.In(packet)) })
	n := 0
	for size := len(packet); size > most; n++ {
		if n == len(edits) {
			return nil
		}
		size -= len(edits[n].In(packet))
	}
	return xmltext.Edited(packet, edits[:n])
}

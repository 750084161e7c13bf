package metadata

import (
	"encoding/xml"
	"slices"

	"halorun/internal/lazy"
)

var (
	// essentialName matches the names that say who owns an image, and those of XMP's own syntax.
	essentialName = lazy.Regexp(`^(xmlns|rdf|plus|cc):|[Rr]ights|:([Cc]reator|Artist|Copyright|Credit)`)
	xmlPadding    = lazy.Regexp(`>\s+<`)
)

// shortenedXMP leaves out the padding and the largest properties of a packet, until it has at most so many bytes. It
// returns nil if that is unnecessary or impossible.
func shortenedXMP(xmp []byte, most int) []byte {
	if len(xmp) <= most || most == 0 {
		return nil
	}
	xmp = xmlPadding().ReplaceAll(xmp, []byte("><"))
	root := parseTree(xmp)
	if root == nil {
		return nil
	}
	var edits []edit
	offer := func(name xml.Name, at extent) {
		if !essentialName().MatchString(fullName(name)) {
			edits = append(edits, edit{at, ""})
		}
	}
	for _, rdf := range append(root.childrenNamed("RDF"), root) {
		for _, description := range rdf.childrenNamed("Description") {
			for _, a := range description.attributes {
				offer(a.name, a.whole())
			}
			for _, c := range description.children {
				offer(c.name, c.outer)
			}
		}
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return len(b.in(xmp)) - len(a.in(xmp)) })
	n := 0
	for size := len(xmp); size > most; n++ {
		if n == len(edits) {
			return nil
		}
		size -= len(edits[n].in(xmp))
	}
	return edited(xmp, edits[:n])
}

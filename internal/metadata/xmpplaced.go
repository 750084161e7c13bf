package metadata

import (
	"bytes"
	"strconv"

	"halorun/internal/lazy"
)

var xmpNumber = lazy.Regexp(`^\s*[0-9./]+\s*$`)

// placedXMP returns an XMP packet whose properties for the size of the image, if there are any,
// have the given values. If transposed, the resolutions along x and y are exchanged.
func placedXMP(xmp []byte, width, height int, transposed bool) []byte {
	var edits []edit
	tiff, exif := properties(xmp, tiffNamespace), properties(xmp, exifNamespace)
	for _, size := range []struct {
		at     []extent
		pixels int
	}{
		{tiff["ImageWidth"], width}, {tiff["ImageLength"], height},
		{exif["PixelXDimension"], width}, {exif["PixelYDimension"], height},
	} {
		for _, x := range size.at {
			edits = append(edits, edit{x, strconv.Itoa(size.pixels)})
		}
	}
	// Other text, such as a quote, could break the XML in its new place.
	isNumber := func(at []extent) bool { return len(at) == 1 && xmpNumber().Match(at[0].in(xmp)) }
	if x, y := tiff["XResolution"], tiff["YResolution"]; transposed && isNumber(x) && isNumber(y) {
		edits = append(edits, edit{x[0], string(y[0].in(xmp))}, edit{y[0], string(x[0].in(xmp))})
	}
	return edited(xmp, edits)
}

// properties returns where a packet has the values of the image's own properties in a namespace.
// Packets may also contain those of other images, from which this one was composed.
func properties(xmp []byte, namespace string) map[string][]extent {
	found := make(map[string][]extent)
	prefixes := prefixesOf(xmp, namespace)
	root := -1 // depth of the element RDF
	for e := range elements(xmp) {
		switch {
		case e.name.Local == "RDF" && root < 0:
			root = e.depth
		case root >= 0 && e.depth == root+1: // a description, with properties as attributes
			for _, a := range e.attributes {
				if prefixes[a.name.Space] {
					found[a.name.Local] = append(found[a.name.Local], a.text)
				}
			}
		case root >= 0 && e.depth == root+2 && prefixes[e.name.Space]: // a property as an element
			text, _, _ := bytes.Cut(xmp[e.end:], []byte("<"))
			if len(bytes.TrimSpace(text)) > 0 && xmp[e.end-2] != '/' {
				found[e.name.Local] = append(found[e.name.Local], extent{uint64(e.end), uint64(e.end + len(text))})
			}
		}
	}
	return found
}

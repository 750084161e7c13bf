package xmp

import (
	"bytes"
	"strconv"

	"halorun/internal/byterange"
	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

var xmpNumber = lazy.Regexp(`^\s*[0-9./]+\s*$`)

// Placed returns an XMP packet whose properties for the size of the image, if there are any,
// have the given values. If transposed, the resolutions along x and y are exchanged.
func Placed(packet []byte, width, height int, transposed bool) []byte {
	var edits []xmltext.Edit
	tiff, exif := Properties(packet, TIFFNamespace), Properties(packet, exifNamespace)
	for _, size := range []struct {
		at     []byterange.Range
		pixels int
	}{
		{tiff["ImageWidth"], width}, {tiff["ImageLength"], height},
		{exif["PixelXDimension"], width}, {exif["PixelYDimension"], height},
	} {
		for _, x := range size.at {
			edits = append(edits, xmltext.Edit{Range: x, Text: strconv.Itoa(size.pixels)})
		}
	}
	// Other text, such as a quote, could break the XML in its new place.
	isNumber := func(at []byterange.Range) bool { return len(at) == 1 && xmpNumber().Match(at[0].In(packet)) }
	if x, y := tiff["XResolution"], tiff["YResolution"]; transposed && isNumber(x) && isNumber(y) {
		edits = append(edits, xmltext.Edit{Range: x[0], Text: string(y[0].In(packet))})
		edits = append(edits, xmltext.Edit{Range: y[0], Text: string(x[0].In(packet))})
	}
	return xmltext.Edited(packet, edits)
}

// Properties returns where a packet has the values of the image's own properties in a namespace.
// Packets may also contain those of other images, from which this one was composed.
func Properties(packet []byte, namespace string) map[string][]byterange.Range {
	found := make(map[string][]byterange.Range)
	prefixes := prefixesOf(packet, namespace)
	root := -1 // depth of the element RDF
	for e := range xmltext.Elements(packet) {
		switch {
		case e.Name.Local == "RDF" && root < 0:
			root = e.Depth
		case root >= 0 && e.Depth == root+1: // a description, with properties as attributes
			for _, a := range e.Attributes {
				if prefixes[a.Name.Space] {
					found[a.Name.Local] = append(found[a.Name.Local], a.Text)
				}
			}
		case root >= 0 && e.Depth == root+2 && prefixes[e.Name.Space]: // a property as an element
			text, _, _ := bytes.Cut(packet[e.End:], []byte("<"))
			if len(bytes.TrimSpace(text)) > 0 && packet[e.End-2] != '/' {
				found[e.Name.Local] = append(found[e.Name.Local], byterange.Range{From: int64(e.End), To: int64(e.End + len(text))})
			}
		}
	}
	return found
}

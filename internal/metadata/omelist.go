package metadata

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
	"halorun/kernels/dtype"
)

// ListedImage is an image whose samples lie outside a TIFF.
type ListedImage struct {
	Name          string
	Width, Height int
	Type          dtype.Type
	Axes          Axes
}

// ListImages returns OME-XML without samples, as the layout of bioformats2raw has it. It returns nil if the schema
// lacks the type of an image.
func ListImages(images []ListedImage) []byte {
	element := func(name string) *xmltext.Node { return &xmltext.Node{Name: xml.Name{Local: name}} }
	var b strings.Builder
	b.WriteString(omeBegin)
	for i, m := range images {
		if m.Type == dtype.Int64 || m.Type == dtype.Uint64 {
			return nil
		}
		a := m.Axes
		b.WriteString(element("Image").StartTag("ID", fmt.Sprint("Image:", i), "Name", escapeXML(m.Name)))
		b.WriteString(element("Pixels").StartTag(slices.Concat([]any{
			"ID", fmt.Sprint("Pixels:", i), "DimensionOrder", "XYZCT", "Type", omeType(m.Type), "SizeX", m.Width, "SizeY", m.Height,
			"SizeZ", max(1, a.Z.Size), "SizeC", len(a.Channels), "SizeT", max(1, a.T.Size), "BigEndian", false,
		}, a.stepAttributes())...))
		for c, channel := range a.Channels {
			b.WriteString(element("Channel").WithAttributes("ID", fmt.Sprintf("Channel:%d:%d", i, c), "Name", escapeXML(channel.Name),
				"Color", omeColour(channel.Colour), "SamplesPerPixel", 1))
		}
		b.WriteString("<MetadataOnly/></Pixels></Image>")
	}
	return []byte(b.String() + omeEnd)
}

// stepAttributes returns the pixel size and the steps along z and time as attributes of Pixels, for
// node.startTag.
func (a Axes) stepAttributes() []any {
	return slices.Concat(quantityAttributes("PhysicalSizeX", a.X.Step, a.X.Unit), quantityAttributes("PhysicalSizeY", a.Y.Step, a.Y.Unit),
		quantityAttributes("PhysicalSizeZ", a.Z.Step, a.Z.Unit), quantityAttributes("TimeIncrement", a.T.Step, a.T.Unit))
}

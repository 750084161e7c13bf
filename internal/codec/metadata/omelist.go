package metadata

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"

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
	element := func(name string) *node { return &node{name: xml.Name{Local: name}} }
	var b strings.Builder
	b.WriteString(omeBegin)
	for i, m := range images {
		if m.Type == dtype.Int64 || m.Type == dtype.Uint64 {
			return nil
		}
		a := m.Axes
		b.WriteString(element("Image").start("ID", fmt.Sprint("Image:", i), "Name", escaped(m.Name)))
		b.WriteString(element("Pixels").start(slices.Concat([]any{
			"ID", fmt.Sprint("Pixels:", i), "DimensionOrder", "XYZCT", "Type", omeType(m.Type), "SizeX", m.Width, "SizeY", m.Height,
			"SizeZ", max(1, a.Z.Size), "SizeC", len(a.Channels), "SizeT", max(1, a.T.Size), "BigEndian", false,
		}, a.steps())...))
		for c, channel := range a.Channels {
			b.WriteString(element("Channel").rewritten("ID", fmt.Sprintf("Channel:%d:%d", i, c), "Name", escaped(channel.Name),
				"Color", omeColour(channel.Colour), "SamplesPerPixel", 1))
		}
		b.WriteString("<MetadataOnly/></Pixels></Image>")
	}
	return []byte(b.String() + omeEnd)
}

// steps returns the pixel size and the steps along z and time as attributes of Pixels, for
// node.start.
func (a Axes) steps() []any {
	return slices.Concat(measure("PhysicalSizeX", a.X.Step, a.X.Unit), measure("PhysicalSizeY", a.Y.Step, a.Y.Unit),
		measure("PhysicalSizeZ", a.Z.Step, a.Z.Unit), measure("TimeIncrement", a.T.Step, a.T.Unit))
}

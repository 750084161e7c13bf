package metadata

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/xml"
	"fmt"
	"slices"

	"halorun/kernels/dtype"
)

// FromAxes returns the metadata of one plane of a format that has Axes. They become OME-XML, which follows
// operations. a has a channel for each band.
func FromAxes(a Axes, width, height int, t dtype.Type) Metadata {
	text := append(a.ome(width, height, t), 0)
	const typeASCII, afterDirectory = 2, 8 + 2 + fieldBytes + 4
	exif, _ := binary.Append([]byte("II*\x00\x08\x00\x00\x00"), binary.LittleEndian, []uint16{1, tagDescription, typeASCII})
	exif, _ = binary.Append(exif, binary.LittleEndian, []uint32{uint32(len(text)), afterDirectory, 0}) // all have fixed sizes
	m := Metadata{EXIF: append(exif, text...), Picture: Stored(len(a.Channels))}
	for _, c := range a.Channels {
		m.Picture.Windows = append(m.Picture.Windows, c.Window)
	}
	const printed = 1000 // larger pixels, in micrometres, are those of maps
	if s := [2]float64{a.X.Step * micrometres[a.X.Unit], a.Y.Step * micrometres[a.Y.Unit]}; max(s[0], s[1]) < printed {
		m.Resolution = Slide{Microns: s}.Resolution()
	}
	return m
}

// ome returns OME-XML for one plane that has all channels as bands.
func (a Axes) ome(width, height int, t dtype.Type) []byte {
	var b bytes.Buffer
	attribute := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&b, ` %s="`, name)
			_ = xml.EscapeText(&b, []byte(value)) // a buffer cannot fail
			b.WriteByte('"')
		}
	}
	quantity := func(name string, v float64, axis Axis) {
		if v != 0 && axis.Step > 0 {
			attribute(name, decimal(v))
			attribute(name+"Unit", cmp.Or(axis.Unit, "reference frame"))
		}
	}
	bands := len(a.Channels)
	fmt.Fprintf(&b, omeBegin+`<Image ID="Image:0"><Pixels ID="Pixels:0" DimensionOrder="XYCZT" Type="%s" SizeX="%d" SizeY="%d" SizeZ="1" SizeC="%d" SizeT="1"`,
		omeType(t), width, height, bands)
	if a.T.Unit == "" {
		a.T.Step = 0 // OME has no word for an unknown unit of time
	}
	axes := []Axis{a.X, a.Y, a.Z, a.T}
	for i, name := range []string{"PhysicalSizeX", "PhysicalSizeY", "PhysicalSizeZ", "TimeIncrement"} {
		quantity(name, axes[i].Step, axes[i])
	}
	b.WriteByte('>')
	if !slices.ContainsFunc(a.Channels, func(c Channel) bool { return c.Name+c.Colour != "" }) {
		a.Channels = a.Channels[:1]
	}
	for i, c := range a.Channels {
		fmt.Fprintf(&b, `<Channel ID="Channel:0:%d" SamplesPerPixel="%d"`, i, bands)
		attribute("Name", c.Name)
		attribute("Color", omeColour(c.Colour))
		b.WriteString("/>")
	}
	b.WriteString(`<TiffData IFD="0" PlaneCount="1"/>`)
	if slices.ContainsFunc(axes, func(a Axis) bool { return a.Origin != 0 && a.Step > 0 }) {
		b.WriteString(`<Plane TheZ="0" TheC="0" TheT="0"`)
		for i, name := range []string{"PositionX", "PositionY", "PositionZ", "DeltaT"} {
			quantity(name, axes[i].Origin, axes[i])
		}
		b.WriteString("/>")
	}
	return append(b.Bytes(), "</Pixels></Image>"+omeEnd...)
}

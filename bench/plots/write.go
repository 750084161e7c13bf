package plots

import (
	"bytes"
	"encoding/binary"
	"encoding/xml"
	"fmt"
	"hash/crc32"
	"slices"

	"gonum.org/v1/plot/vg/vgimg"
	"gonum.org/v1/plot/vg/vgsvg"
)

// dotsPerInch is the resolution that journals require.
const dotsPerInch = 300

// SVG returns the plot as an SVG document.
func (f *Plot) SVG() ([]byte, error) {
	face, err := newFaces()
	if err != nil {
		return nil, err
	}
	c := vgsvg.New(Width, Height)
	f.draw(c, face)
	var b bytes.Buffer
	if _, err := c.WriteTo(&b); err != nil {
		return nil, err
	}

	// The letters are outlines, which a screen reader cannot read.
	var title bytes.Buffer
	_ = xml.EscapeText(&title, []byte(f.Title)) // a Buffer does not fail
	return bytes.Replace(b.Bytes(), []byte("<g "), fmt.Appendf(nil, "<title>%s</title>\n<g ", &title), 1), nil
}

// PNG returns the plot as a PNG.
func (f *Plot) PNG() ([]byte, error) {
	face, err := newFaces()
	if err != nil {
		return nil, err
	}
	c := vgimg.PngCanvas{Canvas: vgimg.NewWith(vgimg.UseWH(Width, Height), vgimg.UseDPI(dotsPerInch))}
	f.draw(c, face)
	var b bytes.Buffer
	if _, err := c.WriteTo(&b); err != nil {
		return nil, err
	}
	return withDensity(b.Bytes()), nil
}

// withDensity adds the resolution to a PNG, since Go's encoder does not write it.
func withDensity(png []byte) []byte {
	const (
		header = 8 + 12 + 13               // the signature, and the chunk IHDR
		metre  = dotsPerInch * 10000 / 254 // pixels in a metre
	)
	chunk := []byte("pHYs")
	chunk = binary.BigEndian.AppendUint32(chunk, metre)
	chunk = binary.BigEndian.AppendUint32(chunk, metre)
	chunk = append(chunk, 1) // the unit: metres
	all := slices.Clone(png[:header])
	all = binary.BigEndian.AppendUint32(all, uint32(len(chunk)-4))
	all = append(all, chunk...)
	all = binary.BigEndian.AppendUint32(all, crc32.ChecksumIEEE(chunk))
	return append(all, png[header:]...)
}

package raster

import (
	"io"

	"halorun/ranks/raster/tiff"
)

// tiffExpansion is the largest number of pixels that one byte of a TIFF can hold: eight rows of a
// fax, each of 65,536 pixels. Package tiff checks the size of each strip more closely.
const tiffExpansion = 8 * 65536

// parseTIFF reads the directory of a page.
func parseTIFF(src *io.SectionReader, o Options) (*header, error) {
	want := tiff.Options{Page: o.Page, Bands: o.Bands, Alpha: o.alpha(), Strict: o.Strict}
	if o.Scale != nil {
		want.Scale = &tiff.Scale{Min: o.Scale.Min, Max: o.Scale.Max}
	}
	m, err := tiff.Parse(src, src.Size(), want)
	if err != nil {
		return nil, err
	}
	h := &header{orientation: m.Orientation, expansion: tiffExpansion, pages: true, damage: m.Damage}
	h.Info = Info{Width: m.Width, Height: m.Height, Channels: m.Channels, Depth: m.Depth, Format: "tiff", Codec: "halorun/tiff",
		Notices: m.Notices, Meta: m.Meta, Alpha: m.Alpha}
	rowBytes, offset, open := m.Place()
	if open {
		h.place = &storedRows{rowBytes: rowBytes, offset: offset}
		return h, nil
	}
	b := &blocks{read: m.ReadArea, work: m.Memory(), inOrder: !m.Random()}
	b.Width, b.Height = m.Block()
	h.setBlocks(b)
	h.decoded = m.Decoded
	return h, nil
}

// isTIFF reports whether a file begins like a TIFF or BigTIFF.
func isTIFF(begin []byte) bool {
	return hasPrefix(begin, "II*\x00") || hasPrefix(begin, "MM\x00*") || hasPrefix(begin, "II+\x00") || hasPrefix(begin, "MM\x00+")
}

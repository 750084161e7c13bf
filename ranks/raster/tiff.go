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
	want.Cache = o.Memory
	m, err := tiff.Parse(src, src.Size(), want)
	if err != nil {
		return nil, err
	}
	h := &header{orientation: m.Orientation, expansion: tiffExpansion, pages: true, damage: m.Damage, takes: need{m.Memory(), m.Memory()}}
	h.Info = Info{Width: m.Width, Height: m.Height, Channels: m.Channels, Depth: m.Depth, Format: "tiff", Codec: "halorun/tiff",
		Notices: m.Notices, Meta: m.Meta, Alpha: m.Alpha}
	rowBytes, offset, open := m.Place()
	if open {
		h.place, h.takes = &storedRows{rowBytes: rowBytes, offset: offset}, need{}
		return h, nil
	}
	if m.Random() {
		h.random = m.ReadRows
		h.takes.memory += min(32<<20, int64(m.Width)*int64(m.Height)*int64(m.Channels))
	}
	if n := m.Memory(); n > uncheckedBytes {
		h.need = need{n, n}
	}
	h.stream = func(budget) (Stream, error) { return m.Stream() }
	return h, nil
}

// isTIFF reports whether a file begins like a TIFF or BigTIFF.
func isTIFF(begin []byte) bool {
	return hasPrefix(begin, "II*\x00") || hasPrefix(begin, "MM\x00*") || hasPrefix(begin, "II+\x00") || hasPrefix(begin, "MM\x00+")
}

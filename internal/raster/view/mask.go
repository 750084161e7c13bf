package view

import (
	"bytes"
	"slices"

	"halorun/internal/raster/source"
)

// Mask returns a plane in which all bytes of a pixel are 0 unless it has a valid, visible sample other than 0.
func Mask(from source.Source) source.Source { return mask{from} }

type mask struct{ source.Source }

func (m mask) Read(b source.Box) error {
	err := m.Source.Read(b)
	for _, row := range b.Rows() {
		clearMissing(row, &m.Describe().Info)
	}
	return err
}

// clearMissing clears all bytes of alpha, and of the samples that are 0, missing or transparent.
func clearMissing(row []byte, in *source.Info) {
	t, size, colours := in.Type, in.Type.Bytes(), in.Colours()
	nodata, marks := in.Nodata.In(t)
	if nodata == 0 && !t.IsFloat() && !in.Alpha || bytes.Count(row, []byte{0}) == len(row) {
		return
	}
	for pixel := range slices.Chunk(row, in.PixelBytes()) {
		hidden := in.Alpha && t.At(pixel, colours) == 0
		for band := range colours {
			if v := t.At(pixel, band); hidden || v == 0 || v != v || marks && v == nodata {
				clear(pixel[band*size:][:size])
			}
		}
		clear(pixel[colours*size:])
	}
}

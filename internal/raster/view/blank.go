package view

import (
	"image"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// missingPixel returns a pixel that is nodata and transparent, as far as an image has those, and otherwise 0.
func missingPixel(in *source.Info) []byte {
	pixel := make([]byte, in.PixelBytes())
	value, marks := in.Nodata.In(in.Type)
	for i := 0; marks && i < in.Colours(); i++ {
		in.Type.Set(pixel, i, value)
	}
	return pixel
}

// Blank returns a plane like another one, all of whose pixels are missing or 0.
func Blank(like source.Source) source.Source { return blank{like} }

type blank struct{ source.Source }

func (blank) Prefetch(image.Rectangle, *storage.Prefetch) {}

func (v blank) Read(b source.Box) error {
	b.Fill(missingPixel(&v.Describe().Info))
	return nil
}

package raster

import (
	"testing"

	"halorun/internal/metadata"
)

// Layout says where the rows of a file lie.
func TestLayoutOfPlainFormats(t *testing.T) {
	p := draw(13, 7, 3, 1)
	for _, format := range []string{"tiff", "ppm", "pnm", "raw", "rgb", "npy"} {
		header, row := p.output(format).Layout()
		if whole := write(t, p, format, false, atOnce(p)); int64(len(whole)) != header+row*int64(p.height) {
			t.Errorf("%s: %d bytes; a header of %d and %d rows of %d", format, len(whole), header, p.height, row)
		}
	}
}

func TestLayoutOfCompressedFormats(t *testing.T) {
	for _, format := range []string{"png", "jpeg"} {
		if header, row := (Output{Image: metadata.Image{Width: 3, Height: 3, Channels: 3}, Format: format, Quality: 1}).Layout(); header != 0 || row != 0 {
			t.Errorf("%s: %d and %d bytes", format, header, row)
		}
	}
}

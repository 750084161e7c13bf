package main

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"sync/atomic"

	"halorun/internal/codec/heif"
	"halorun/internal/codec/hevc"
	"halorun/internal/rowbuf"
)

// decodedImage delivers rows with red, green and blue.
type decodedImage struct {
	width, height int
	newPainter    func() painter // for each thread
	memory        linearMemory   // to be freed after the last row; nil if a module owns it
}

// A painter fills rows, of which the first is row top of the image.
type painter func(rows [][]byte, top int)

// ofRGBA returns an image of RGBA in a module's memory. bytes is the size of a sample. Samples are
// little-endian, and only their highest byte is used.
func ofRGBA(pixels []byte, width, height, stride, bytes int) *decodedImage {
	paint := func(rows [][]byte, top int) {
		for y, row := range rows {
			src := pixels[(top+y)*stride+bytes-1:]
			for x := range width {
				*(*[3]byte)(row[3*x:]) = [3]byte{src[4*x*bytes], src[(4*x+1)*bytes], src[(4*x+2)*bytes]}
			}
		}
	}
	return &decodedImage{width, height, func() painter { return paint }, nil}
}

// band is a reusable buffer for a strip of consecutive rows.
type band struct {
	bytes []byte
	list  [][]byte
}

func (b *band) rows(rowBytes, n int) [][]byte {
	b.bytes = rowbuf.Resized(b.bytes, n*rowBytes)
	b.list = slices.AppendSeq(b.list[:0], slices.Chunk(b.bytes, rowBytes))
	return b.list
}

// write writes the rows of an image, with alpha unless opacity is nil.
func write(to *os.File, m *heif.Image, colours, opacity *decodedImage) error {
	// Threads hold up to five bands each, which must fit into codec.ProgramBytes. More would only wait for the file.
	const bandBytes, mostThreads = 1 << 20, 4
	height := min(max(bandBytes/(3*m.Width), 1), 64)
	var failure atomic.Pointer[fullError]
	hevc.Each((m.Height+height-1)/height, min(runtime.GOMAXPROCS(0), mostThreads), func() func(int) bool {
		var rgb, grey, rgba band
		var paintOpacity painter
		paintColours := colours.newPainter()
		if opacity != nil {
			paintOpacity = opacity.newPainter()
		}
		return func(i int) bool {
			top, n := i*height, min(height, m.Height-i*height)
			paintColours(rgb.rows(3*m.Width, n), top)
			b := rgb.bytes
			if opacity != nil {
				paintOpacity(grey.rows(3*m.Width, n), top)
				rgba.rows(4*m.Width, n)
				b = addAlpha(rgba.bytes, rgb.bytes, grey.bytes, m.Multiplied)
			}
			_, err := to.WriteAt(b, int64(top)*int64(len(b)/n))
			if err != nil {
				failure.Store(&fullError{errors.Unwrap(err)})
			}
			return err == nil
		}
	})
	if err := failure.Load(); err != nil {
		return err
	}
	return nil
}

// addAlpha fills and returns dst: the colours, with the green of grey as alpha.
func addAlpha(dst, rgb, grey []byte, multiplied bool) []byte {
	for x := range len(dst) / 4 {
		pixel := [4]byte{rgb[3*x], rgb[3*x+1], rgb[3*x+2], grey[3*x+1]}
		if a := int(pixel[3]); multiplied && a > 0 {
			for i, v := range pixel[:3] {
				pixel[i] = byte(min((int(v)*255+a/2)/a, 255))
			}
		}
		*(*[4]byte)(dst[4*x:]) = pixel
	}
	return dst
}

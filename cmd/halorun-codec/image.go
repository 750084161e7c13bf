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
	"halorun/kernels/dtype"
)

// decodedImage delivers rows with red, green and blue.
type decodedImage struct {
	width, height int
	newPainter    func() painter // for each thread
	memory        linearMemory   // to be freed after the last row; nil if a module owns it
}

// A painter fills rows, of which the first is row top of the image.
type painter func(rows [][]byte, top int)

// ofRGBA returns an image of RGBA in a module's memory. from and to are the bytes of a sample there and in the
// image. Samples are little-endian.
func ofRGBA(pixels []byte, width, height, stride, from, to int) *decodedImage {
	paint := func(rows [][]byte, top int) {
		for y, row := range rows {
			low := pixels[(top+y)*stride:]
			high := low[from-1:]
			for x := range width {
				r, g, b := 4*x*from, (4*x+1)*from, (4*x+2)*from
				if to == 1 {
					*(*[3]byte)(row[3*x:]) = [3]byte{high[r], high[g], high[b]}
				} else {
					*(*[6]byte)(row[6*x:]) = [6]byte{low[r], high[r], low[g], high[g], low[b], high[b]}
				}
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
func write(to *os.File, m *heif.Image, colours, opacity *decodedImage, bytes int) error {
	// Threads hold up to five bands each, which must fit into codec.ProgramBytes. More would only wait for the file.
	const bandBytes, mostThreads = 1 << 20, 4
	oneBand := m.Width * bytes
	height := min(max(bandBytes/(3*oneBand), 1), 64)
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
			paintColours(rgb.rows(3*oneBand, n), top)
			b := rgb.bytes
			if opacity != nil {
				paintOpacity(grey.rows(3*oneBand, n), top)
				rgba.rows(4*oneBand, n)
				if b = rgba.bytes; bytes == 1 {
					addAlpha(b, rgb.bytes, grey.bytes, m.Multiplied)
				} else {
					addAlpha(dtype.View[uint16](b), dtype.View[uint16](rgb.bytes), dtype.View[uint16](grey.bytes), m.Multiplied)
				}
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

// addAlpha fills dst with the colours, and the green of grey as alpha.
func addAlpha[T uint8 | uint16](dst, rgb, grey []T, multiplied bool) {
	white := int(^T(0))
	for x := range len(dst) / 4 {
		pixel := [4]T{rgb[3*x], rgb[3*x+1], rgb[3*x+2], grey[3*x+1]}
		if a := int(pixel[3]); multiplied && a > 0 {
			for i, v := range pixel[:3] {
				pixel[i] = T(min((int(v)*white+a/2)/a, white))
			}
		}
		*(*[4]T)(dst[4*x:]) = pixel
	}
}

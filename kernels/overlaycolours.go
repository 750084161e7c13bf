package kernels

import (
	"image"
	"slices"

	"halorun/internal/codec/icc"
)

// laidPicture is the picture of an overlay, with the meaning of its samples.
type laidPicture struct {
	*image.NRGBA
	space     icc.Space
	converted bool // visible samples differ from those of the file
}

// coloured reports whether a visible pixel is not grey.
func (l *laidPicture) coloured() bool {
	for p := range slices.Chunk(l.Pix, 4) {
		if p[3] > 0 && (p[0] != p[1] || p[0] != p[2]) {
			return true
		}
	}
	return false
}

// convert gives the visible pixels the samples of another space.
func (l *laidPicture) convert(to icc.Space) error {
	convert, err := icc.Between(l.space, to)
	if convert == nil {
		return err
	}
	var last [3]byte
	result := convert(last)
	for p := range slices.Chunk(l.Pix, 4) {
		if p[3] == 0 {
			continue
		}
		if [3]byte(p) != last {
			last, result = [3]byte(p), convert([3]byte(p))
		}
		l.converted = l.converted || result != last
		copy(p, result[:])
	}
	return nil
}

// printed converts a CMYK picture to sRGB, in the same memory.
func printed(m *image.CMYK, inks icc.Inks) *image.NRGBA {
	for p := range slices.Chunk(m.Pix, 4) {
		rgb := inks([4]byte(p))
		p[0], p[1], p[2], p[3] = rgb[0], rgb[1], rgb[2], white
	}
	return (*image.NRGBA)(m)
}

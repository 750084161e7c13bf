// Package alpha says what becomes of a picture's alpha when it is read, and does the arithmetic.
//
// Alpha is unassociated, as in PNG: colours are not multiplied by it. 0 is transparent.
package alpha

import "halorun/internal/colour"

// Use says what becomes of alpha. The zero Use drops it.
type Use struct {
	Keep       bool        // deliver alpha after the colours of each pixel
	Background *colour.RGB // put the picture in front of this colour
}

// Drops reports whether alpha is ignored.
func (u Use) Drops() bool { return !u.Keep && u.Background == nil }

// Channels returns how many samples a pixel has after u was applied to a picture that has alpha and
// the given number of colours, 1 or 3. A grey picture becomes coloured if the background is.
func (u Use) Channels(colours int) int {
	switch {
	case u.Keep:
		return colours + 1
	case u.Background != nil && !u.Background.Grey():
		return 3
	}
	return colours
}

// Blend returns colour·alpha + background·(1 − alpha), rounded to the nearest integer. All values
// are from 0 to most, where most is white and opaque. most is at most 65535.
func Blend(colour, alpha, background, most uint32) uint32 {
	return (colour*alpha + background*(most-alpha) + most/2) / most
}

// Pixel applies u to a pixel whose samples have 16 or fewer bits, and writes its result to dst,
// which has u.Channels(colours) bytes. most is white and opaque, either 255 or 65535. reduce
// converts such a sample to 8 bits.
func (u Use) Pixel(dst []byte, colours []uint32, alpha, most uint32, reduce func(uint32) byte) {
	if u.Keep {
		for i, c := range colours {
			dst[i] = reduce(c)
		}
		dst[len(colours)] = reduce(alpha)
		return
	}
	for i := range dst {
		c := colours[min(i, len(colours)-1)]
		dst[i] = reduce(Blend(c, alpha, uint32(u.Background[i])*(most/255), most))
	}
}

// Row applies u to a row of pixels with red, green, blue and alpha. dst has u.Channels(3) bytes a
// pixel.
func (u Use) Row(dst, rgba []byte) {
	if u.Keep {
		copy(dst, rgba)
		return
	}
	var colours [3]uint32
	for ; len(rgba) >= 4; dst, rgba = dst[3:], rgba[4:] {
		if u.Drops() {
			copy(dst[:3], rgba)
			continue
		}
		for i := range colours {
			colours[i] = uint32(rgba[i])
		}
		u.Pixel(dst[:3], colours[:], uint32(rgba[3]), 255, func(v uint32) byte { return byte(v) })
	}
}

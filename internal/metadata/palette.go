package metadata

import "image/color"

// Palette has the colour for each index of an image. Colours of 8 bits are multiplied by 257.
type Palette []color.NRGBA64

// Opaque returns the entry of a Palette for red, green and blue of 8 bits.
func Opaque(c [3]byte) color.NRGBA64 {
	return color.NRGBA64{R: 257 * uint16(c[0]), G: 257 * uint16(c[1]), B: 257 * uint16(c[2]), A: 0xffff}
}

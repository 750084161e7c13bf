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

// Package alpha puts a sample in front of a background.
//
// Alpha is unassociated, as in PNG: colours are not multiplied by it. 0 is transparent.
package alpha

// Blend returns colour·alpha + background·(1 − alpha), rounded to the nearest integer. All values
// are from 0 to most, where most is white and opaque. most is at most 65535.
func Blend(colour, alpha, background, most uint32) uint32 {
	return (colour*alpha + background*(most-alpha) + most/2) / most
}

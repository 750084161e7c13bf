//go:build !purego

package perpixel

// invertNEON writes 255 − v for each of the n ≥ 16 bytes of src.
//
//go:noescape
func invertNEON(dst, src *byte, n int)

// keepNEON combines src with 48 bytes of mask by AND, repeatedly. n must be a multiple of 3 and at
// least 48.
//
//go:noescape
func keepNEON(dst, src *byte, n int, mask *byte)

// lookUpNEON replaces n ≥ 16 bytes by their entries in the table.
//
//go:noescape
func lookUpNEON(dst, src *byte, n int, table *[256]byte)

// coloursNEON writes n ≥ 32 pixels of three bytes. Each byte of src selects an entry in the tables
// for red, green and blue.
//
//go:noescape
func coloursNEON(dst, src *byte, n int, tables *[768]byte)

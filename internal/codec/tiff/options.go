package tiff

import "halorun/internal/codec/jpeg"

// Options say what to read from a file, and how.
type Options struct {
	// Expect, unless nil, is told of tables before they are read. It also means that small reads are costly.
	Expect func(at, n int64)

	// Page is the number of the page, from 1. 0 means that the file must be a slide or have only
	// one page.
	Page int
	// Level chooses among the page and its reduced copies. It gets Image.Levels and returns an index.
	// nil chooses the page itself.
	Level func(sizes [][2]int, orientation int) (int, error)
	// Tolerated is the worst damage of JPEG data that is read, as libtiff reads it.
	Tolerated jpeg.Damage
	// SRGB converts CIE Lab as colour management does, and not as libtiff does.
	SRGB bool
	// Whole raises the limit in bytes up to which a block is decoded at once, so that several readers can share
	// the rows of blocks. A block counts twice: as stored, and as pixels.
	Whole int64
}

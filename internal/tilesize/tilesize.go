// Package tilesize chooses the height of tiles.
package tilesize

import "halorun/kernels"

// Bytes is the default size of a tile's result: large enough for fast writes and messages,
// small enough to stay in the cache until it is written.
const Bytes = 1 << 20

// LocalBytes replaces Bytes if the result stays on the rank. Smaller tiles fit into a faster
// cache.
const LocalBytes = 256 << 10

// Rows returns the default height of the tiles of a stage.
func Rows(s kernels.Stage) int {
	if s.Global() != nil {
		return RowsFor(s, LocalBytes)
	}
	return RowsFor(s, Bytes)
}

// RowsFor returns the height of a tile with about the given bytes.
func RowsFor(s kernels.Stage, bytes int) int {
	// Large filters share work between the rows of a tile, so they need several even if rows are long.
	const smallHalo, enough = 6, 32
	least := 1
	if halo := Halo(s); halo > smallHalo {
		least = min(2*halo, enough)
	}
	// If tiles are dealt in turn, the first and last row of each one travel, or the nearest objects.
	if _, hasEdges := s.Global().(interface{ HasEdges() }); hasEdges || s.Labels() {
		least = enough
	}
	return max(least, bytes/s.Out.RowBytes())
}

// Halo returns how many more rows than one a stage reads for a row of its result.
func Halo(s kernels.Stage) int {
	return s.InRows(kernels.Rows{Lo: s.Out.Height / 2, Hi: s.Out.Height/2 + 1}).Len() - 1
}

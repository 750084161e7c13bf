// Package bands keeps decoded rows until all their readers have taken them.
//
// Files are decoded block by block, and jobs read row by row. A band is a row of blocks, or several if
// they are small. It is decoded in pieces, which any waiting reader works on, and it is released in slabs.
//
//	          piece       piece       piece
//	       ┌─────┬─────┬─────┬─────┬─────┬─────┐
//	slab   │     │     │     │     │     │     │ ──► Take
//	slab   │block│block│block│block│block│block│
//	slab   │     │     │     │     │     │     │
//	       └─────┴─────┴─────┴─────┴─────┴─────┘
//
// A Cache is told in advance which rows will be taken, and how often. So it evicts nothing.
//
// # Laws
//
// Each block under a wanted row is decoded at most once, and no other block is, whatever the order and the
// number of readers.
//
// Each block is requested at most once, unless a reader leaves it out and another one needs it later.
//
// The slabs in memory fit into the room. A band for which there is no room goes through a scratch file.
//
// A reader waits only for decoding, never for another reader to take its rows.
package bands

// Package chunkrows keeps decoded rows until all their readers have taken them.
//
// Files are decoded chunk by chunk, and jobs read row by row. Several small chunk rows count as one.
// A chunk row is decoded in pieces, which any waiting reader works on, and it is released in slabs.
//
//	          piece       piece       piece
//	       ┌─────┬─────┬─────┬─────┬─────┬─────┐
//	slab   │     │     │     │     │     │     │ ──► Take
//	slab   │chunk│chunk│chunk│chunk│chunk│chunk│
//	slab   │     │     │     │     │     │     │
//	       └─────┴─────┴─────┴─────┴─────┴─────┘
//
// A Cache is told in advance which rows will be taken, and how often. So it evicts nothing.
//
// # Laws
//
// Each chunk under a needed pixel of a wanted row is decoded at most once, and no other chunk is, whatever the order and the
// number of readers.
//
// Each chunk is requested at most once, unless a reader leaves it out and another one needs it later.
//
// The slabs in memory fit into the budget. A chunk row for which there is no room goes through a scratch file.
//
// A reader waits only for decoding, never for another reader to take its rows.
package chunkrows

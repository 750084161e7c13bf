// Package cascade makes the blocks of all levels of a pyramid from the rows of a picture. It knows no
// network, and no format: a pyramid.Container encodes the blocks.
//
//	rows ──► band 0 ──┬─► blocks
//	                  └─► fragment ─┐
//	rows ──► band 1 ──┬─► blocks    ├─► band 0 of level 1 ──┬─► blocks
//	                  └─► fragment ─┘                       └─► fragment ─► …
//
// A band is a row of blocks. Making it gives its encoded blocks, and its rows at half the size. These are
// fragments, each for one band of the next level: two make such a band, with one row of a neighbour if
// blocks overlap or the height is odd. Whoever adds the last fragment makes the band, and drops the fragments.
// So a Lane that goes down the picture holds one band, and about as much again in fragments.
//
// Blocks and fragments are Items, which a Cascade keeps until all are there. Processes that share a picture
// send each other the fragments at the borders between their rows.
//
// # Laws
//
// The bytes of an item depend only on the picture, never on who made it, when or how often.
//
// An item appears whole or not at all, and fragments are dropped only after what they make has appeared.
//
// From any set of items, the bands that Missing names complete the pyramid. It names no band whose results
// are there.
package cascade

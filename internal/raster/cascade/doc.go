// Package cascade makes the chunks of all levels of a pyramid from the rows of each plane. It knows no
// network, and no format: a pyramid.Container encodes the chunks.
//
//	rows ──► chunk row 0 ──┬─► chunks
//	                       └─► fragment ─┐
//	rows ──► chunk row 1 ──┬─► chunks    ├─► chunk row 0 of level 1 ──┬─► chunks
//	                       └─► fragment ─┘                            └─► fragment ─► …
//
// A chunk row is the chunks that lie side by side in one level. A slab is the planes of a volume
// that share chunks. A page is a piece of the bytes of encoded chunks or of a fragment. A band is a
// run of rows here, not a channel. The ledger is the durable record of finished work.
//
// The level above is the next larger one. A sheet is a thread's buffer for the pixels of a chunk
// row. A rim is rows that a fragment passes on unreduced, because reducing them also needs rows of
// another chunk row. Empty space is an area whose pixels are known to have one value, the blank.
//
// Making a chunk row gives its encoded chunks, and its rows at half the size. These are fragments, each for one
// chunk row of the next level: two make such a chunk row, with one row of a neighbour if chunks overlap or the
// height is odd. The thread that adds the last fragment makes the chunk row, and drops the fragments. So a Thread that
// goes down the image holds one chunk row, and about as much again in fragments. If the container can encode its
// chunks from top to bottom, as with JPEG, the thread holds only a band of that chunk row.
//
// In a volume, a chunk row has all planes of a slab, and is made from the fragments of two slabs if levels halve z. A plane
// that is made from several slabs is not reduced in their fragments, so no plane is computed twice.
//
// A wide image is divided into sections of columns. Each has its own chunk rows, which are made from the fragments of
// two sections above, with one column of a neighbour as for rows. A chunk row of empty space is never made: its chunks
// are the same everywhere, and its fragments are left out.
// To the planner, such a chunk row is done from the start. It has no checkpoint, and any rank can give its chunks at
// the end. A chunk whose pixels are all the same is encoded once, wherever that value comes from.
//
// A band has 16 rows, which stay in the processor's cache. Sections, empty space and a tight memory limit use whole
// chunk rows.
//
// Chunks and fragments are Items, which a Cascade keeps until all are there. Processes that share an image
// send each other the fragments at the borders between their rows. Lossy chunks cannot give the next level, so the
// ledger also has the fragments that are not used up yet. It holds the only copy of the chunks. A new plan follows from
// what is missing, from the smallest level back to the full size.
//
// # Laws
//
// The bytes of an item depend only on the image, never on who made it, when or how often.
//
// An item appears whole or not at all, and fragments are dropped only after what they make has appeared.
//
// From any set of items, the chunk rows that Missing names complete the pyramid. It names no chunk row whose results
// are there.
package cascade

// Package stitch joins the objects that a function has numbered in each block of a volume, when the rows of
// blocks are spread over ranks. An image is a volume of one plane. What exceeds its memory waits in a scratch file.
//
//	a block's numbers ─► Pack ─► Put ─┬─► rim ─► compare with neighbours ─► links ─► rank 0: join, number
//	                                  │                                                        │
//	                                  └─► core ─► panels ◄── labels of the parts at seams ◄────┘
//	                                                └─► Row, Spans
//
// A block's core is the block without its halo, and its window is the block with the halo, as far
// as that lies in the volume. A part is a number that occurs in the core. Numbers that occur only
// in the halo are dropped, since the window may cut their objects. Each pixel of the result belongs
// to the part that its own block found there. A seam is the border between the cores of two blocks.
// A strip is a row of blocks, and a slab is the strips of the same planes. The rows of both count
// plane by plane.
//
// Pack keeps the runs of all parts in the core. For the parts at a seam it also keeps a rim, which has their runs
// wherever another block sees them (pack.go). These bytes are all that moves to checkpoints and to new plans.
//
// Resolve sends rims to the ranks whose later strips see them. Each block's rim is compared with those of the
// earlier blocks whose cores it sees; compare.go has the rule. Rank 0 joins the linked parts, and numbers them from
// the counts of the other parts in each row (join.go). So it gets nothing else about those, and each seam travels
// once, whatever the shape of the objects. Then each rank labels its runs, and sorts them by row (panel.go).
//
// These laws hold:
//
//   - Labels count from 1, in the order of the objects' first pixels by z, y and x.
//   - The result does not depend on ranks, threads, memory, or the numbers that the function has
//     chosen.
//   - If each block sees the objects in its core whole, and as they are in the whole volume, the result has exactly
//     those objects. They may have several pieces.
//   - If the function finds connected components, the result has those of the whole volume, if no seam lacks a
//     halo.
//
// A run is a stretch of pixels in one row that have the same number. A part is at a seam if it
// crosses one or comes within a few pixels of it; all other parts are inner. An inner part is an
// object by itself. A part begins in the row of its first pixel in the core.
package stitch

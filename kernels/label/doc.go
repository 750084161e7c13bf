// Package label numbers the connected objects of an image whose rows are spread over ranks. Its memory
// depends on the width of the image, not on the number of objects; the rest can wait in a scratch file.
//
//	pixels ─► Marker ─► marks ─► Put ─► bands ─► join, gather ─► summaries ─► rank 0: join, gather, number
//	                                                                                         │
//	pixels ◄─ Row ◄─ a label for each run ◄─ number ◄─ labels of the objects at the borders ◄┘
//
// A run is a sequence of adjacent pixels of one object in a row. Marks are the bits from which runs
// and their contacts are found. They have one bit for each pixel, or up to five if values count
// (marks.go). They are all that moves to checkpoints and to new plans.
//
// Resolve cuts the rows of a rank into bands of adjacent rows, at least one for each thread
// (band.go). Three sweeps go over the runs of a band (sweep.go). After the second, the band knows
// its closed objects, which touch no other band. Its summary has their count, and the open objects
// with the band's first and last row. Rank 0 applies the same three sweeps to the summaries, and
// answers each with the labels of its open objects (merge.go). So every border travels once,
// whatever the shape of the objects.
//
// A Volume has the same marks, with up to 14 bits if values count. Its rows may touch those of many
// other ranks, and two planes may not fit into memory, so it has no bands. Each thread takes a
// share of the rank's pieces, which are some rows of a plane (volume.go). It visits them in the
// order of z and y, and joins their runs in a forest whose pages can wait in the scratch file
// (forest.go). The share's summary has its open objects, the rows that touch other shares, and
// counts of the closed objects (share.go). Rank 0 joins these rows in the same way, and answers
// with labels (union.go).
//
// With Rule.Largest, each rank ranks the objects that it has numbered, and rank 0 joins these short lists.
// The labels of the chosen objects are replaced while rows are read (largest.go).
//
// An object is open if it may continue in another band or share. It is kept if the Rule accepts its
// area, and dropped otherwise. It begins at its first pixel in reading order, and labels count the
// kept objects in that order, from 1. A node is an element of a union-find structure: a part of an
// object. Local rows are the rows of this rank, and a thread is one goroutine.
package label

// Package grid turns rows into the blocks of python and exec, and keeps their results.
//
//	rows ──► a strip of blocks, with halos ──► batches ──► a call, here or on another rank ──► results ──► rows
//	         cutter.go                         batches.go  call.go                             grid.go     join.go
//
// A block is the part of the image that user code gets as one array, and its halo is the margin of
// neighbouring pixels that comes with it. The ledger is the durable record of finished results.
//
// A strip is a row of blocks, or a few rows if calls take batches. It is the unit of reading and writing, since files
// are made of rows. A batch is the unit of work; without batch= it is one block. A Run has the strips that one plan gives
// to a rank. Whoever is idle takes its next batch.
//
// Results belong to the Grid, not to a Run. If a new plan ends the Run, a call that has begun goes on, and the next Run
// gets its result.
//
// In a volume, rows have the numbers of kernels.Grid.Layout. A block is the rows of its planes, one below the other.
//
// # Laws
//
// Batches and their results depend on the op alone, never on ranks, plans or memory.
//
// No batch is computed whose result some rank has, or is computing, or has in its ledger. Only a call
// that stalls is copied to another rank, and the first result counts. A result that would take longer
// on a slow link than its call is computed again, too.
//
// Memory does not depend on the width of the image, apart from single rows. What exceeds the budget waits in a
// scratch file.
package grid

// Package checkpoint records a rank's finished work, and restores it after a loss or in a later attempt.
//
//	Keep, InPlace, Append, SaveItems ──► files in Options.Dir ──► Commit: synced, or uploaded to Options.Mirror
//
//	Load: the head shares the files ──► Offer, Placed, Adopt ──► a new plan ──► Restore
//
// The ledger is all these files of a job. Each member (one started rank process) writes its own,
// and the head is the member that coordinates the others. A segment is a file of records of tiles.
// An OUTPUT in chunks has a file for each item instead, such as an encoded chunk row.
//
// Package ledger has the format of the files, package mirror their copy in a store, and package journal the records
// of a job with many images.
//
// # Laws
//
// A failing ledger ends the recording, and never the job.
//
// Each file is read by one member, and all members agree on that member.
//
// Offer names only tiles whose checksums it has verified. Restore returns these rows, or ErrNotRestored.
package checkpoint

// Package mirror copies local files that only grow to a folder in a store, so that another machine can continue a
// job. The stored formats of ledgers and journals stay as they are.
//
//	FOLDER/journal-HOLDER.AT-END   Journal: bytes AT to END-1 of the owner's journal
//	FOLDER/NAME.seg.AT-END         Ledger: bytes AT to END-1 of a rank's file
//
// A lease.Lease says who owns FOLDER. Each name in it belongs to one process, and tells its content. So a process
// that has lost the lease cannot overwrite what its successor relies on.
package mirror

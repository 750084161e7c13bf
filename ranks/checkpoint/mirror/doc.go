// Package mirror copies local files that only grow to a folder in a store, so that another machine can continue a
// job. The stored formats of ledgers and journals stay as they are.
//
//	FOLDER.json                    Lease: who owns FOLDER, and the owner's description of it
//	FOLDER/owner-HOLDER            proves that the lease was not removed meanwhile
//	FOLDER/journal-HOLDER.AT-END   Journal: bytes AT to END-1 of the owner's journal
//	FOLDER/NAME.seg.AT-END         Ledger: the same for a file of a rank
//
// Only FOLDER.json ever changes, and only by conditional writes. All other names belong to one process, and tell
// their content. So a process that has lost the lease cannot overwrite what its successor relies on.
package mirror

// Package store keeps what a server has accepted: jobs, their images and their results, and the
// settings of clients. It owns the data folder:
//
//	journal-7         records of all jobs and settings; the number rises with every takeover and
//	                  compaction
//	inputs/JOB.0      image 0 of a job, until it is finished
//	results/JOB.0-7   its result, written under journal number 7
//	uploads/ID        an image that a client uploads in parts
//	work/ID           files of requests that nothing promises to finish
//	standby-ID        a server that waits to take over
//
// What Accept has taken survives a crash of the server and of its host, and so does what Finish has
// recorded.
//
// Any number of servers may share a folder, and the one with the highest number writes it. A server
// takes over in this order:
//
//  1. It creates the journal with the next number. A hard link gives the journal its name, so only
//     one server succeeds.
//  2. It reads the older journals, and copies what is still needed.
//  3. It deletes the older journals, the oldest first.
//
// The former server learns this by itself, even if it was only suspended: after each write it checks
// that its journal is the newest, and only then says that the write has succeeded. So the new server
// has read every record for which the former server has reported success.
//
// On a full disk the copy of step 2 waits for the first write that finds room. Until then the older
// journals stay, and jobs can only be read and deleted.
package store

// Package head makes the files of one process a store for another: those of the head for a rank that cannot see them.
//
//	Dial ──► Store ── Conn ──► Serve ──► the storage.Store that the job gives it
//
//	request         answer
//	open, identify  a description of each file; for open, then their first bytes
//	load            a description, then all bytes
//	read            the bytes
//	write, put      none: they are pipelined, and an error ends Serve
//	get, stat, …    a description; for get, then the bytes
//
// Each call takes one round trip at most. The server passes names only to its store, so that store decides what a rank
// can reach. It keeps no file open for reading: an object is its name and its modification time.
//
// The process that owns a job creates, commits and lists, so a Store does not offer these verbs. Written bytes have
// reached the draft when Writer.Sync or Serve has returned.
package head

// Package sink takes the rows of a job's last stage to OUTPUT. A rank knows only the interface Sink.
//
// Each member (one started rank process) has a Sink. The head is the member on the machine where
// Halorun was started. They fill the draft: the unfinished file, folder or upload that becomes
// OUTPUT when the job succeeds.
//
//	kind                OUTPUT                                     who writes                     file
//	rows in place       uncompressed, in a file or a store         each rank, or the head for it  inplace.go
//	a stream in order   a pipe; compressed, with few ranks         the head                       stream.go
//	keyed pieces        compressed, with many ranks or hosts, or   each rank, or the head for it  pieces.go
//	                    in a store; in chunks
//
// A piece is encoded bytes whose place depends on the sizes of all pieces before them. It is a
// chunk row (levels.go), some frames of a video (video.go) or a segment,
// which is a run of rows that is encoded by itself
// (segments.go). All pieces follow one algorithm, and a placer does its last steps for a file, a
// stream, a folder or an upload:
//
//	encode ──► keep ──► send sizes to the head ──► get places ──► write
//
// A member that lacks the draft sends its pieces to the head while it computes, so that the link carries both directions at
// once. The head keeps them until they have places (early.go).
//
// Files of a folder need no places, so by default they are written as soon as they are encoded
// (folder.go, uploads.go).
//
// A member writes to a file only if it can prove that this is the head's file: by its inode, its size, and a time
// that the head has just given it (draft.go). Otherwise it writes through the head's store.
//
// If INPUT is a stream, ranks get chunk rows in turn, and the rounds for the chunk rows between ranks (seams.go) go on
// while they compute.
//
// A job whose only result is a table has the format raster.NoImage. Its chain ends with the stage whose decision has
// the table's lines. Its sink reports that OUTPUT needs no rows, so plans end there (onlytables.go).
//
// # Laws
//
// The bytes of OUTPUT depend only on its rows and its format, never on the kind, the members or the plans.
//
// A host sends a shared file only the bytes that its members write (storage.Writer.Share). So the writes of a
// lost host are harmless, however late they arrive.
//
// A sink outlasts epochs. After any call has failed, Open may follow in a later epoch, and reports what is left.
// But if the failure may have left a gap in the draft, Open returns that error again.
//
// A member keeps a tile or a piece until OUTPUT has it, or until another member has taken it over.
//
// The launcher commits OUTPUT. A sink only fills its draft.
package sink

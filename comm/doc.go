// Package comm connects the ranks of a job, which are identical processes. It provides messages
// between two ranks, collective calls among all ranks, and the movement of rows. It knows nothing
// about pixels.
//
//	scatter, halo, gather       Mover       moves rectangles to the ranks that need them
//	Barrier, Bcast, …           World       all ranks call these, in the same order
//	Send, Recv, Sendrecv        World       two ranks, matched by tag
//	────────────────────────────────────────────────────────────────────────
//	one link to every peer      link        matching, credits, order, errors
//	frames                      Link        from a Transport, such as TCP
//
// A message of up to Config.EagerLimit bytes is sent at once, if it fits into the window. The
// window is the number of bytes that the receiver stores for early messages. The receiver returns
// the credit when the message is received. Any other message is announced first, and sent when the
// receiver has a buffer for it. As in Open MPI, the announcement carries the message's first bytes,
// its lead, so that the link is not idle until the answer arrives. A lead occupies the window like a
// short message.
//
//	Send                                             Recv
//	  ├── RTS (tag, id, size), lead ───────────────▶  │ matched by source and tag
//	  │  ◀───────────────────────── CTS (id, room) ──┤ a buffer is available
//	  ├── data, 512 KiB ───────────────────────────▶  │ read directly into the buffer
//	  ├── data, 512 KiB ───────────────────────────▶  │
//	returns                                          returns
//
// Other messages may be sent between two data frames. Each link is read all the time, except for
// pauses of milliseconds: by a call that waits, or else by a goroutine of its own. Reading never
// waits for writing. So ranks that send to each other cannot block each other, and a peer that is
// slow to receive is not mistaken for a dead one.
//
// Long frames between hosts are compressed while the link is slow, if they shrink (packing.go).
//
// # Failure
//
// Every call ends: with its context, after Config.CallTimeout, or as soon as its peer is lost. The
// error is a *RankError that names both ranks, their hosts and the operation. A World whose peer is
// lost cannot be repaired. The caller closes it, which also ends pending calls on the other ranks,
// and joins a new World with the next epoch. World.Lose ends all calls at once if the caller learns
// of a loss before the links do. Frames and handshakes from other epochs are rejected.
//
// Over TCP, each end of a link notices by itself that the link has failed, also while it is idle.
// World.OnBroken reports that without a call.
//
// # Terms
//
// An epoch is one generation of a job's ranks, with its own World. A member is one process, whose
// ID is unique in the job. A receive is posted while it waits for a matching message, and a message
// is early if it arrives before its receive. In a sparse world (Config.Sparse), most links are
// connected on first use, with the help of one rank, the hub.
package comm

// Package ranks is the program that every rank of a job runs (SPMD: single program, multiple data).
//
// The data flows through these steps, one file each:
//
//	 INPUT                                                                                  OUTPUT
//	   │                                                                                      ▲
//	   ▼                                                                                      │
//	source ──► scatter ──► [ halo ──► kernels ──► decision ] per stage ──► gather ──► sink ───┘
//	the head   tiles to    rows of     a stage's    resolved               tiles in    the head
//	or all     owners      neighbours  pipeline     by all ranks           order       or all
//
// A tile is a run of whole rows. The head is the member on the machine where Halorun was started,
// which has the files INPUT and OUTPUT. It is the source and the sink. It is either one of the
// ranks or an additional member. Its Plan defines the tiles, the rank that computes each tile, and
// the ranks that read and write the files directly. The remaining ranks get their rows from the
// source and send their results to the sink. A rank computes on one or more lanes (threads). Each
// lane processes its own runs of rows from top to bottom.
//
// If INPUT has compressed strips or tiles, runs begin where a row of these blocks does (shares.go), and one
// member decodes each such row (scatter.go).
//
// A stage before a global decision (Canny's hysteresis) ends in a kernels.Decision. It holds each
// rank's rows in a compact form, resolves them with all ranks, and supplies the rows of the next
// stage.
//
// An operation that needs rows in another order, such as a rotation, begins a stage. The decision
// before it keeps the rows, and lanes receive the blocks that make up their rows (rearrange.go).
//
// On other hosts, the paths of INPUT and OUTPUT may lead to different files. A member uses a file
// only if it can prove that this is the head's file: by storage.Identity, and for OUTPUT also by a
// mark that the head has written into it. Otherwise the source sends the member its rows, and the
// sink receives them. If members on several hosts write OUTPUT, the head writes the blocks that
// contain rows of more than one member.
//
// Members without INPUT fetch its compressed blocks instead of rows, if it has any (fetch.go). On several
// hosts, ranks write their own parts of a compressed OUTPUT (parts.go), and idle ranks take over rows
// (balance.go).
//
// An OUTPUT in blocks, such as a pyramid, replaces gather and sink by the steps in pyramid.go.
//
// In an object store, members upload a compressed OUTPUT while they compute (uploads.go).
//
// The operations python and exec give ranks whole rows of blocks (usercode.go).
//
// Ranks measure labelled objects, and the head writes their table (table.go).
//
// When a member is lost, the others keep their results (progress.go). A new member reads from the
// ledger what the lost one has stored (restore.go). All members report their results to the head,
// and its plan for the next epoch covers the missing rows.
//
// When members join or leave on purpose, an epoch ends between two tiles (turns.go). Those that leave
// take part in one more epoch, in which they give their results to the others (handover.go).
//
// The bytes of OUTPUT depend only on the picture, the chain and the output's options. They do not
// depend on the number of ranks or lanes, on the tile height, or on which ranks read and write.
package ranks

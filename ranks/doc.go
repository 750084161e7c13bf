// Package ranks is the program that every rank of a job runs (SPMD: single program, multiple data).
//
// run.go has the line that the data follows:
//
//	 INPUT                                                                        OUTPUT
//	   │                                                                            ▲
//	   ▼                                                                            │
//	source ──► scatter ──► [ halo ──► kernels ──► decision, ledger ] per stage ──► sink
//	source.go  scatter.go    halo.go  compute.go  decision.go                      package sink
//
// A tile is a run of whole rows. The head is the member on the machine where Halorun was started, which has the files
// INPUT and OUTPUT. It is either one of the ranks or an additional member. Its plan (package plan) defines the tiles,
// the rank that computes each tile, and the ranks that read and write the files directly. A rank computes on one or
// more lanes (threads). Each lane processes its own runs of rows from top to bottom.
//
// If INPUT has chunks, runs begin where a chunk row does, and one member decodes each chunk row (scatter.go).
//
// A stage before a global decision (Canny's hysteresis) ends in a kernels.Decision. It holds each
// rank's rows in a compact form, resolves them with all ranks, and supplies the rows of the next
// stage.
//
// An operation that needs rows in another order, such as a rotation, begins a stage. The decision
// before it keeps the rows, and lanes receive the areas that make up their rows (rearrange.go).
//
// On other hosts, the path of INPUT may lead to a different file. A member reads a file only if storage.Identity proves
// that it is the head's. Otherwise the member fetches the chunks from the head's store (fetch.go), or the head sends it
// rows. Idle lanes take over rows (balance.go).
//
// Ranks share the calls of python and exec block by block (usercode.go). Ranks measure labelled objects, and the
// head writes their table (table.go).
//
// A stack takes the same line. Its plans have the regions of all planes, or one large plane (stack.go, regions.go).
//
// A wide picture is divided into sections of columns. Its plans have the rows of all sections (sections.go).
//
// When a member is lost, the others keep their results, and a new member reads what the lost one has recorded (package
// checkpoint). All members report their results (progress.go), and the plan for the next epoch covers the missing rows.
//
// When members join or leave on purpose, an epoch ends between two tiles (turns.go). Those that leave
// take part in one more epoch, in which they give their results to the others (handover.go).
//
// The bytes of OUTPUT depend only on the picture, the chain and the output's options. They do not
// depend on the number of ranks or lanes, on the tile height, or on which ranks read and write.
package ranks

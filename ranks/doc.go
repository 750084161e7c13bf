// Package ranks is the program that every rank of a job runs (SPMD: single program, multiple data).
//
// run.go has the path that the data follows:
//
//	 INPUT                                                                        OUTPUT
//	   │                                                                            ▲
//	   ▼                                                                            │
//	source ──► scatter ──► [ halo ──► kernels ──► decision, ledger ] per stage ──► sink
//	source.go  scatter.go    halo.go  compute.go  decision.go                      package sink
//
// A member is one started process of the job. An epoch is a time in which the members stay the
// same; it ends when one is lost, joins or leaves. The ledger is the record of finished work.
//
// A tile is a run of whole rows. The head is the member on the machine where Halorun was started, which has the files
// INPUT and OUTPUT. It is either one of the ranks or an additional member. Its plan (package plan) defines the tiles,
// the rank that computes each tile, and the ranks that read and write the files directly. A rank computes on one or
// more threads. Each thread processes its own runs of rows from top to bottom.
//
// If INPUT has chunks, runs begin where a chunk row does, and one member decodes each chunk row (scatter.go).
//
// A stage before a global decision (Canny's hysteresis) ends in a kernels.Decision. It holds each
// rank's rows in a compact form, resolves them with all ranks, and supplies the rows of the next
// stage.
//
// An operation that needs rows in another order, such as a rotation, begins a stage. The decision
// before it keeps the rows, and threads receive the areas that make up their rows (rearrange.go).
//
// On other hosts, the path of INPUT may lead to a different file. A member reads a file only if storage.Identity proves
// that it is the head's. Otherwise the member fetches the chunks from the head's store (fetch.go), or the head sends it
// rows. The first plan follows estimated costs (weights.go), and later ones measured speeds (balance.go).
//
// Ranks share the calls of python and exec block by block (usercode.go). Ranks measure labelled objects, and the
// head writes their table (table.go).
//
// Stacks, volumes and sections of columns take the same path. A compute.Layout says what their rows stand for, and which
// part of the job a plan has (part.go).
//
// When a member is lost, the others keep their results, and a new member reads what the lost one has recorded (package
// checkpoint). All members report their results (claims.go), and the plan for the next epoch covers the missing rows.
//
// When members join or leave on purpose, an epoch ends between two tiles (epoch.go). Those that leave
// take part in one more epoch, in which they give their results to the others (handover.go).
//
// The bytes of OUTPUT depend only on the image, the chain and the output's options. They do not
// depend on the number of ranks or threads, on the tile height, or on which ranks read and write.
//
// # Chunks
//
// A chain that begins with crop reads only the chunks under it, unless they are strips that the file's orientation
// turns into columns. For a leading quarter turn, threads decode columns of chunks if that repeats at most one row's
// worth of chunks at each border between ranks. The image then need not be kept. Nor is it kept if INPUT is not
// compressed and the job has no memory limit: ranks then read the areas from INPUT.
//
// Some chunks are decoded again. trim reads the image once more before the job starts, and a table once more for its
// samples. After a new plan, each thread decodes the chunk row again in which it was interrupted.
//
// A baseline JPEG has entry points instead of chunks. Ranks first find them together (search.go). Each then decodes its
// own rows and halo. If the file's orientation turns it, areas between entry points count as chunks.
//
// # Stacks and volumes
//
// The head surveys the planes once, and groups them into forms that the same stages can compute. INPUT is read as one
// tall image in the order of its chunks (source.Strip). So the cache, the requests ahead and the exchange of halos are
// those of a plane. If forms differ, each is a tall image of its own, which a thread reads without messages. Rows of a
// layer that exceed the memory wait in a scratch file. OUTPUT always consists of keyed pieces, and a plane's table is
// one more. So checkpoints, handover and uploads are those of a pyramid.
//
// In a volume, a run of row numbers is a box. Its halo is a list of rows, which the rank that has decoded or decided
// them sends. With one pass, a plan has all volumes. Otherwise it has one, so that scratch files hold only one volume.
//
// # User code
//
// The launcher only assumes the type of a function's result, so the ranks check the job again after a trial call. The
// checkpoint of a block's result is freed when its rows have one, so the ledger does not grow by a copy of OUTPUT.
// Labels and rows go to a decision as blocks. Each plan fills a new decision from the results, which stay until the job
// ends. Anything that would need rows of two strips reads them from a stage that keeps them, so no block is computed
// twice.
//
// A block on which the code fails travels through the launcher to a rank on another host, which package roster chooses.
// This happens below plans, images and trial calls. So it serves all kinds of jobs, and a faulty function is known
// after one more call.
package ranks

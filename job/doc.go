// Package job runs one job: ranks turn INPUT into OUTPUT, and this package moves OUTPUT into place.
//
//	Request                   request.go
//	   │ inspect              inspect.go for one image; newFolderJob and newIndexJob for many
//	   ▼
//	prepared job              image.go, folder.go, index.go
//	   │ begin                an earlier attempt: receipt.go, resume.go, record.go; drafts: output.go
//	   │ compute              the ranks: launch.go; a small image needs none: inprocess.go
//	   │ commit               committer.go
//	   ▼
//	Report                    report.go
//
// run.go takes these steps. The Request never changes on the way. The parts of a run do not know it: an
// inspector reads INPUT, an ownership holds the leases, a committer creates and renames outputs, and a
// receipt records that the job has finished.
//
// With many images, each rank does whole images. Two kinds of job use one batch for that:
//
//	folder.go   index.go                what each image becomes, and what follows the last one
//	     └─────────┼──────────┘
//	               ▼
//	           batch.go                 the record, the journal (journal.go) and the ranks
//
//	inputs.go ──► listpass.go ─► queue.go ──► folder.Dispatcher ──► tally.go
//	 read INPUT    name outputs   skip finished   deal to ranks        count and report
//
// Package listing searches for the images and has the rules for the names of their outputs.
//
// Terms:
//
//   - INPUT and OUTPUT are the arguments of the command. LABELS is the argument of 'halorun measure'
//     that numbers the objects.
//   - The head is the machine of the launcher, or the process there that reads INPUT and writes
//     OUTPUT.
//   - An attempt is one run of a job. Resuming the job begins another attempt.
//   - A job's record keeps its description, a jobs.Job, for later attempts. The ledger has the
//     finished tiles of an image. The journal has a folder.Record for each of many images.
//   - A draft is an unfinished output: a temporary file or folder, or an upload. Its commit gives
//     it the final name.
//   - An address is the URL of an object in a store such as S3, or on the web. A lease is a lock in
//     a store, which its holder must keep renewing.
//   - A partner is a further input that belongs to an image, such as its mask.
//   - The root of an image with many files, such as a Zarr, is the file that is opened first. A
//     links.Set describes all its files.
//   - A private draft belongs to one process, and may vanish if that process is killed.
//   - User code is what the operations python and exec run. A trial call on one block finds the
//     type and the bands of its result. A reader is a Python library that decodes INPUT.
//   - An engine is a scheduler or workflow manager, such as Slurm, that may run a command again.
//
// Conventions:
//
//   - cmp.Or(context.Cause(ctx), err) reports why the job was stopped, if it was, instead of the
//     error that followed from stopping it.
//   - Messages say "option NAME". Request.Wording spells that, for example to "--NAME".
//
// The package does not use signals, environment variables, the working folder or standard streams,
// so one process can run several jobs at once.
package job

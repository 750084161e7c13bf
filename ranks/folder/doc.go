// Package folder converts many images: those of a list that ends, such as a folder, or those that
// clients of a server send for as long as it runs.
//
//	Add, Do ──► queue ──► deal ──link──► [ open ──► compute ──► store ] ──link──► journal
//	            └──── the Dispatcher ───┘ └─ a thread of a Member: whole ─┘         the Dispatcher
//	                                         images; large ones in a world
//
// The Dispatcher runs in the process of the launcher. It owns the queue (queue.go), decides which
// rank gets which image (deal.go), knows which images are suspected of ending their ranks
// (blame.go), and writes the journal (record.go). It never decodes an image, so no image can end
// it.
//
// A Member is the work of one rank process. Each thread asks for an image when it has none,
// and for the next one while it still works. It reads, computes and encodes its image alone, tile
// by tile (thread.go, image.go). Meanwhile it opens and reads ahead its next image, and commits
// the previous one. No thread waits for the images of other threads.
//
// Small images are dealt out and reported in batches, which shrink towards the end (batch.go).
// The pages of a reader are dealt out in runs (pages.go).
// Small files and outputs that pass the Dispatcher travel in those batches, too. The Dispatcher's
// CPU time counts as work of the threads on its host, which pause for it, except in a server
// (throttle.go). Between hosts a Link is a TLS connection, or passes ssh (package launcher/direct).
//
// Each member has its own Link to the Dispatcher (wire.go, service.go). Members do not know each
// other, so a lost member costs only its own images: the others go on while the launcher starts a
// new process. It needs no state: the Dispatcher has all of it.
//
// # Terms
//
//   - An order is a message from the Dispatcher to a member. A report goes the other way.
//   - An Entry describes an image. While the image is unfinished, the Dispatcher tracks it with a
//     ticket, and the thread that has it with a work. A Record says how it ended.
//   - A service is the Dispatcher's state for one member.
//   - An epoch is one membership of the job. A new one begins when members are lost, join or leave.
//   - The head is the launcher's host, or the member there that reads and writes large images.
//   - A draft is an unfinished output. Its commit gives it the final name.
//   - An address is the URL of an object in a store such as S3, or on the web.
//   - A partner is a further input that belongs to an image, such as its mask.
//   - The sample of a file is a checksum of parts of it.
//
// # Large images
//
// The header of an image shows whether it is large: it has more than Job.Split pixels, or it needs
// more memory than Job.ImageMemory. A thread returns a large image to the Dispatcher, with the
// description of a job for this image alone. The members of an epoch then connect in a world made
// for this image, and compute it with the program of package ranks (largeworker.go, largerun.go).
// If members are lost, join or leave meanwhile, the Dispatcher repeats its order in the next epoch,
// and ranks.Turns moves the work to the new members. The image has its own segments in the job's
// ledger until it is done or has failed (checkpoint.go). A thread without the file asks only for
// its header (peek.go).
//
// When the list has ended, large images come last, one after the other, and get all threads. While
// the list is open, a large image starts at once. It then gets all threads of each rank but one, and
// half of Job.ImageMemory; small images keep the other thread and half. A rank with one thread computes
// both at a time.
//
// # Stacks
//
// A stack is one image, small or large by the pixels of all its planes. An OME-TIFF in several files is one
// image, too: the first of its files in the list stands for all.
//
// # Files
//
// A member on the Dispatcher's host opens the input itself: device and inode prove that it is the
// same file. On other hosts, storage.Identity does. In the same way, a member that can write the
// output folder writes there; a mark in the folder proves that it is the same one. For the
// remaining members, the Dispatcher's files are a store of package head on their links
// (headfiles.go). It has only the files of a member's own images (servedfiles.go). In both cases
// the output is written under a temporary name in Job.Temp, a folder within the output folder, and
// then renamed (store.go, disk.go). At the end, the head takes back images whose files travel
// slowly (recall.go).
//
// # Partners
//
// The launcher finds and describes the partners of each image, and its record has their checksum. A
// member opens them like an input of many files, and keeps a copy of one that all images share (partners.go).
//
// # Tables
//
// With Job.Table, members send the rows of each image's table of objects to the Dispatcher, which keeps them
// in the journal (rows.go).
//
// # Addresses
//
// An origin (origin.go) and a destination (destination.go) have what differs between paths and addresses.
// Package job/listing lists a prefix or describes the addresses of a list, while ranks already
// work. An Entry then has the ETag of its object. Every member fetches and puts objects itself, with several
// requests under way for each thread (transit.go). One listing of the output folder shows which recorded outputs
// are still there (outputs.go). Package web retries requests, so threads do not. Errors that would fail every
// image end the job (outage.go).
//
// # The user's code
//
// All threads of a member share its processes for python and exec, and its trial calls (usercode.go). Images are
// then dealt out by the speed of each rank (dealcode.go). With batch-images, a thread gets fixed windows of
// the list (windows.go).
//
// # Laws
//
// The output of an image is the same, byte for byte, as that of a job for this image alone. It
// does not depend on the rank, the order, lost members or other images. With batch-images, it may depend on
// the other images of its window.
//
// An image gets its final name only when it is complete, and is recorded as done only after that.
// A recorded image is not computed again, in this attempt or a later one, as long as its output
// exists with the recorded size and its input is unchanged.
//
// Every image ends once, as done or failed, whichever members are lost. A bad image fails with
// its reason and does not stop the others. Errors of the disk or the network are retried three
// times, and then on another member (retry.go); errors in the image itself are not.
//
// An image does not fail because of a lost rank that was also computing other images. Such an
// image is a suspect: a rank computes it with no other image at the same time. If that rank is
// lost too, the image fails.
//
// A client waits for the images at work, and not for those of other clients that wait, too.
package folder

package job

import (
	"strconv"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// Requeued identifies a job that an engine such as Slurm may start again, on a head that cannot see
// the earlier checkpoints. Each start derives the names of its temporary files from Job and
// Restarts, so that the next start can remove them. The zero value means that there is no such job.
type Requeued struct {
	Job      string
	Restarts int
}

// startID returns the ID of the temporary files of one start of a requeued job.
func (o *Request) startID(start int) [4]byte {
	input, _ := storage.Abs(o.Input)
	return files.ID(o.Requeued.Job, strconv.Itoa(start), input, o.Ops, o.Settings())
}

// maxRestarts is how many earlier starts a job looks back.
const maxRestarts = 1000

func (remoteOutput) requeuedTempPath(string, func([4]byte) string) string { return "" }

// requeuedTempPath gives each start its own name, since a head that was only cut off must not
// commit its successor's file.
func (d diskOutput) requeuedTempPath(keep string, path func(id [4]byte) string) string {
	if d.requeued.Job == "" {
		return ""
	}
	of := func(start int) string { return path(d.startID(start)) }
	for start := max(0, d.requeued.Restarts-maxRestarts); start < d.requeued.Restarts; start++ {
		if left := of(start); left != keep {
			local.Discard(left)
		}
	}
	own := of(d.requeued.Restarts)
	if _, err := files.Lstat(own); err == nil {
		return "" // an earlier command of this start has left it, to be resumed
	}
	return own
}

// requeuedDraftPath removes the drafts of an output that earlier starts of a requeued job have
// left, except keep. It returns the path for the draft of this start, or "" if any name will do.
func (r *run) requeuedDraftPath(keep, name string) string {
	return r.placeOf(r.Output).requeuedTempPath(keep, func(id [4]byte) string {
		draft, _ := r.Store.DraftName(name, id) // creating the output reports the error
		return draft
	})
}

package job

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"

	"halorun/internal/files"
	"halorun/launcher/jobs"
	"halorun/ranks/links"
	"halorun/ranks/storage"
)

// drafts is the folder.Keeper of a job that can be resumed. Like the unfinished OUTPUT of a single
// picture, a draft is beside its target, and the job's description lists it.
type drafts struct {
	*run
	record  *jobRecord
	folders []string // the job's temporary folders

	mu    sync.Mutex
	paths []string
}

// newDrafts takes over the drafts of earlier attempts, and begins the record, which may be nil.
func (r *run) newDrafts(record *jobRecord, folders []string) *drafts {
	d := &drafts{run: r, record: record, folders: folders}
	if record != nil {
		d.paths = slices.DeleteFunc(slices.Clone(record.job.Remove), func(path string) bool { return slices.Contains(folders, path) })
	}
	d.list()
	return d
}

// list writes the drafts that still exist, and new ones, into the job's description.
func (d *drafts) list(added ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.paths = append(slices.DeleteFunc(d.paths, func(path string) bool { return !hasDraft(path) || slices.Contains(added, path) }), added...)
	d.record.begin(slices.Concat(d.folders, d.paths))
}

// hasDraft reports whether a draft may exist, also in the middle of its commit.
func hasDraft(path string) bool {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = os.Lstat(path + files.SwapSuffix)
	}
	return !errors.Is(err, fs.ErrNotExist)
}

func (d *drafts) Sum(input storage.File, size int64, set *links.Set) (string, error) {
	if set != nil && d.Checkpoint.Full {
		return d.linksSum(input.Context, set)
	}
	return d.fullSum(input, size)
}

func (d *drafts) Draft(ctx context.Context, path string, key [32]byte, o storage.Options) (storage.Target, error) {
	draft, err := files.Temporary(path, [4]byte(key[:]))
	if err != nil {
		return nil, err
	}
	d.list(draft)
	o.Draft = draft
	if hasDraft(draft) {
		o.Resume = draft
	}
	return d.createOutput(ctx, path, o)
}

// remove removes all drafts. d may be nil.
func (d *drafts) remove() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, path := range d.paths {
		jobs.RemoveTemporary(path)
	}
}

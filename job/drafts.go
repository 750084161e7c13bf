package job

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/launcher/jobs"
)

// drafts is the folder.Keeper of a job that can be resumed. Like the unfinished OUTPUT of a single
// image, a draft is beside its target, and the job's description lists it.
type drafts struct {
	inputHasher
	committer *committer
	record    *jobRecord
	folders   []string // the job's temporary folders

	mu      sync.Mutex
	paths   []string
	uploads map[string]jobs.Upload
}

// newDrafts takes over the drafts of earlier attempts, and begins the record, which may be nil.
func (r *run) newDrafts(record *jobRecord, folders []string) *drafts {
	d := &drafts{inputHasher: r.hasher(), committer: r.committer, record: record, folders: folders, uploads: make(map[string]jobs.Upload)}
	if record != nil {
		maps.Copy(d.uploads, record.job.Uploads)
		others := slices.Clone(folders)
		for _, u := range d.uploads {
			others = append(others, u.Draft)
		}
		d.paths = slices.DeleteFunc(slices.Clone(record.job.Remove), func(path string) bool { return slices.Contains(others, path) })
	}
	d.list()
	return d
}

// list writes the drafts that still exist, and new ones, into the job's description.
func (d *drafts) list(added ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.paths = append(slices.DeleteFunc(d.paths, func(path string) bool { return !hasDraft(path) || slices.Contains(added, path) }), added...)
	all, uploads := slices.Concat(d.folders, d.paths), maps.Clone(d.uploads)
	for _, u := range uploads {
		all = append(all, u.Draft)
	}
	if d.record != nil {
		d.record.do(func() bool {
			d.record.job.Uploads = uploads
			return true
		})
	}
	d.record.begin(all)
}

// hasDraft reports whether a draft may exist, also in the middle of its commit.
func hasDraft(path string) bool {
	_, err := files.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = files.Lstat(path + files.SwapSuffix)
	}
	return !errors.Is(err, fs.ErrNotExist)
}

func (d *drafts) Draft(ctx context.Context, path string, key [32]byte, o storage.Options) (storage.Target, error) {
	draft, err := d.localDraft(path, key)
	if err != nil {
		return nil, err
	} else if draft == "" {
		return d.upload(ctx, path, hex.EncodeToString(key[:]), o)
	}
	o.Draft = draft
	if hasDraft(draft) {
		o.Resume = draft
	}
	target, err := d.committer.createOutput(ctx, path, o)
	if err != nil {
		return nil, err
	}
	return target, nil
}

// localDraft returns a path for the draft of an output, and adds it to the job's description. It
// returns "" if the output's store names drafts itself. The path differs from that of any head from
// which this one has taken over the job, since that head may still be writing.
func (d *drafts) localDraft(path string, key [32]byte) (string, error) {
	id, _ := hex.DecodeString(d.record.draftID(hex.EncodeToString(key[:4]))) // the digits are valid
	draft, err := d.store.DraftName(path, [4]byte(id))
	if err == nil && draft != "" {
		d.list(draft)
	}
	return draft, err
}

// upload continues or begins the draft of an output at an address. The store names the draft, so
// the job's description keeps its key.
func (d *drafts) upload(ctx context.Context, address, key string, o storage.Options) (storage.Target, error) {
	d.mu.Lock()
	earlier, found := d.uploads[address]
	d.mu.Unlock()
	if earlier.Key == key {
		o.Resume = earlier.Draft
	} else if found { // the image has changed
		if err := d.committer.owner.confirm(ctx); err != nil {
			return nil, err
		}
		if err := d.store.Discard(ctx, earlier.Draft, raster.Layouts()); err != nil {
			return nil, err
		}
	}
	target, err := d.committer.createOutput(ctx, address, o)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	d.uploads[address] = jobs.Upload{Draft: target.Draft(), Key: key}
	d.mu.Unlock()
	d.list()
	target.onCommit = func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.uploads, address)
	}
	return target, nil
}

// remove removes the drafts that jobRecord.end has left. d may be nil.
func (d *drafts) remove() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, path := range d.paths {
		local.Discard(path)
	}
	d.paths = nil
	if d.record != nil && d.record.aborted {
		return
	}
	for address, u := range d.uploads {
		if err := d.store.Discard(context.Background(), u.Draft, raster.Layouts()); err != nil {
			d.committer.log.Warn(fmt.Sprintf("cannot abort the upload of %s: %v", address, err))
		}
	}
	clear(d.uploads)
}

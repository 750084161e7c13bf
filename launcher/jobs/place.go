package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/mirror"
)

// Place is where jobs are kept: a local folder, or one in a store.
type Place struct {
	Root  string
	Store anywhere.Store // leads to Root, and to the uploads of jobs
	// Layouts says which files of a folder are Halorun's, and so may be removed with a draft. It
	// must be set if Store leads to addresses.
	Layouts []*storage.Folder
}

// atOnce is the number of jobs in a store that are read at the same time.
const atOnce = 16

// keeper is the way in which a Place keeps descriptions and checkpoints.
type keeper interface {
	load(ctx context.Context, id string) (*Job, error)
	list(ctx context.Context) ([]*Job, error)
	// remove removes a job with its drafts, unless it runs. announce is set for a job that has not
	// changed for a long time. It is called before the job is gone, because the process may end at
	// any time.
	remove(ctx context.Context, id string, announce func(*Job)) error
	// prune calls remove, which reports its success, for the jobs that Place.Prune removes.
	prune(ctx context.Context, keep string, now time.Time, remove func(id, why string) bool)
	// medium keeps the leases of heads.
	medium() lease.Medium
	// hostRoot returns the folder in which this host has the ledgers.
	hostRoot() string
	// nextID returns the ID with which a removed job starts again.
	nextID(removed, fresh string) string
}

func (p Place) keeper() keeper {
	if p.Store.IsRemote(p.Root) {
		return inLeases{p}
	}
	return inFolders{p}
}

// OnHost returns the place in which this host has the ledgers of the jobs. It may be p itself.
func (p Place) OnHost() Place {
	p.Root = p.keeper().hostRoot()
	return p
}

// Folder returns the folder of a job.
func (p Place) Folder(id string) string { return storage.Join(p.Root, id) }

// Load reads the description of a job. If the job does not exist, the error is fs.ErrNotExist.
func (p Place) Load(ctx context.Context, id string) (*Job, error) { return p.keeper().load(ctx, id) }

// List returns the jobs that can be resumed, the latest first. In a store, it includes jobs that
// are Over but still have drafts.
func (p Place) List(ctx context.Context) ([]*Job, error) { return p.keeper().list(ctx) }

// Running reports by ID which of the jobs run.
func (p Place) Running(ctx context.Context, all []*Job) map[string]bool {
	runs := make([]bool, len(all))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, j := range all {
		g.Go(func() error {
			runs[i] = p.Store.IsLocked(ctx, p.Folder(j.ID)) && !p.isAbandoned(ctx, j)
			return nil
		})
	}
	_ = g.Wait() // nothing fails
	byID := make(map[string]bool)
	for i, j := range all {
		byID[j.ID] = runs[i]
	}
	return byID
}

// Remove removes a job with its drafts, unless it runs. If an upload cannot be aborted, the job stays.
func (p Place) Remove(ctx context.Context, id string) error { return p.keeper().remove(ctx, id, nil) }

// Restart removes a job that starts from the beginning, and returns its next ID, which is the old or the fresh one.
func (p Place) Restart(ctx context.Context, id, fresh string) (string, error) {
	return p.keeper().nextID(id, fresh), p.Remove(ctx, id)
}

// Sweep removes the description and the checkpoints of a job in a store. The job must be Over.
func (p Place) Sweep(ctx context.Context, id string) error {
	_ = Sweep(p.OnHost().Folder(id)) // Prune removes what is left
	return lease.Sweep(ctx, p.Store.Remote, p.Folder(id), mirror.IsChunk)
}

// RemoveDrafts aborts uploads, and then removes the temporary files of local.Discard.
func (p Place) RemoveDrafts(ctx context.Context, drafts []string) error {
	if err := p.AbortUploads(ctx, drafts); err != nil {
		return err
	}
	for _, draft := range drafts {
		local.Discard(draft)
	}
	return nil
}

// AbortUploads discards those of the drafts that are in a store.
func (p Place) AbortUploads(ctx context.Context, drafts []string) error {
	if err := p.Store.AbortUploads(ctx, drafts, p.Layouts); err != nil {
		return fmt.Errorf("%w: %w", ErrUploadStays, err)
	}
	return nil
}

// ErrUploadStays means that a job is kept because its upload could not be aborted. Only the job's
// description names that upload, so a later removal needs it.
var ErrUploadStays = errors.New("is kept, because its upload cannot be aborted")

// Parse returns the description of the job id, which was read from a place with the given name.
func Parse(b []byte, name, id string) (*Job, error) {
	j := new(Job)
	if err := json.Unmarshal(b, j); err != nil {
		return nil, fmt.Errorf("%s %w: %w", name, lease.ErrDamaged, err)
	}
	if j.ID != id {
		return nil, fmt.Errorf("%s %w: it belongs to job %q", name, lease.ErrDamaged, j.ID)
	}
	return j, nil
}

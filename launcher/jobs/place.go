package jobs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/ranks/checkpoint/mirror"
)

// Place is where jobs are kept: a local folder, or one in a store. There, a job's description is the content of
// the lease.Lease of ROOT/JOB.
type Place struct {
	Root  string
	Store anywhere.Store // leads to Root, and to the uploads of jobs
	// Layouts is as for storage.Drafter.Discard. It must be set if Store leads to addresses.
	Layouts []*storage.Folder
}

// atOnce is the number of jobs in a store that are read at the same time.
const atOnce = 16

// InStore reports whether Root is an address.
func (p Place) InStore() bool { return p.Store.IsRemote(p.Root) }

// Folder returns the folder of a job.
func (p Place) Folder(id string) string { return storage.Join(p.Root, id) }

// Load is the function Load for any place.
func (p Place) Load(ctx context.Context, id string) (*Job, error) {
	if !p.InStore() {
		return Load(p.Root, id)
	} else if !isID(id) {
		return nil, fmt.Errorf("%q is %w", id, errNoID)
	}
	st, err := lease.Read(ctx, p.Store.Remote, p.Folder(id))
	if err != nil {
		return nil, err
	}
	j, err := Parse(st.Content, p.Folder(id), id)
	if err == nil {
		j.Over = st.Over
	}
	return j, err
}

// stored returns the leases of the jobs in a store, by ID.
func (p Place) stored(ctx context.Context) (map[string]storage.Info, error) {
	all := make(map[string]storage.Info)
	for info, err := range p.Store.Remote.Scan(ctx, p.Folder(""), true) {
		if err != nil {
			return nil, err
		}
		if id, ok := strings.CutSuffix(strings.TrimPrefix(info.Name, p.Folder("")), lease.Suffix); ok && isID(id) {
			all[id] = info
		}
	}
	return all, nil
}

// List is the function List for any place. In a store, it includes jobs that are Over but still have drafts.
func (p Place) List(ctx context.Context) (all []*Job, err error) {
	if !p.InStore() {
		return List(p.Root)
	}
	ids, err := p.stored(ctx)
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(atOnce)
	for id := range ids {
		g.Go(func() error {
			j, err := p.Load(ctx, id)
			if errors.Is(err, fs.ErrNotExist) || errors.Is(err, lease.ErrDamaged) || err == nil && j.Over && len(j.Remove) == 0 {
				return nil
			} else if err != nil {
				return err // otherwise a job would start again although it has checkpoints
			}
			mu.Lock()
			defer mu.Unlock()
			all = append(all, j)
			return nil
		})
	}
	if err = errors.Join(err, g.Wait()); err != nil {
		return nil, err
	}
	slices.SortFunc(all, latestFirst)
	return all, nil
}

// Running reports by ID which of the jobs run.
func (p Place) Running(ctx context.Context, all []*Job) map[string]bool {
	runs := make([]bool, len(all))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for i, j := range all {
		g.Go(func() error {
			runs[i] = p.Store.IsLocked(ctx, p.Folder(j.ID))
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
func (p Place) Remove(ctx context.Context, id string) error { return p.remove(ctx, id, nil) }

// remove is Remove. announce is set for a job that has not changed for a long time. It is called before the job is
// gone, because the process may end at any time.
func (p Place) remove(ctx context.Context, id string, announce func(*Job)) error {
	if !p.InStore() {
		unlock, err := Lock(p.Root, id)
		if err != nil {
			return err
		}
		defer unlock()
		return p.removeLocked(ctx, id, announce)
	}
	j, err := p.Load(ctx, id)
	if err != nil { // objects of other programs stay
		return err
	}
	lock, err := p.Store.Lock(ctx, p.Folder(id), storage.LockOptions{AtOnce: announce != nil, Owns: mirror.IsChunk})
	if err == nil {
		err = lock.Retire()
	}
	if err != nil && !errors.Is(err, lease.ErrOver) {
		return err
	} else if err == nil && announce != nil {
		announce(j)
	}
	j, err = p.Load(ctx, id)
	if err == nil {
		err = p.RemoveDrafts(ctx, j.Remove)
	}
	if err != nil {
		return err
	}
	return p.Sweep(ctx, id)
}

func (p Place) removeLocked(ctx context.Context, id string, announce func(*Job)) error {
	j, err := Load(p.Root, id)
	if errors.Is(err, errNoID) {
		return err
	}
	var drafts []string
	if err == nil {
		drafts = j.Remove
	}
	if err := p.AbortUploads(ctx, drafts); err != nil {
		return err
	}
	if entries, _ := os.ReadDir(p.Folder(id)); announce != nil && len(entries) > 1 { // more than the lock
		announce(j)
	}
	for _, draft := range drafts {
		local.Discard(draft)
	}
	return Sweep(p.Folder(id))
}

// Sweep removes the description and the checkpoints of a job in a store. The job must be Over.
func (p Place) Sweep(ctx context.Context, id string) error {
	_ = Sweep(filepath.Join(HostRoot(), id)) // Prune removes what is left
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

// ErrUploadStays means that a job is kept, because nothing else knows its upload.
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

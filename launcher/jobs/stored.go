package jobs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/mirror"
)

// inLeases keeps jobs in a store. The description of a job is the content of the lease of ROOT/JOB.
type inLeases struct{ Place }

// StoreError is an error of the store that has the jobs, as opposed to a mistake in the ID of a job.
type StoreError struct{ Err error }

func (e *StoreError) Error() string { return e.Err.Error() }
func (e *StoreError) Unwrap() error { return e.Err }

func (p inLeases) load(ctx context.Context, id string) (*Job, error) {
	if !isID(id) {
		return nil, fmt.Errorf("%q is %w", id, errNoID)
	}
	st, err := lease.Read(ctx, p.Store.Remote, p.Folder(id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, err
	} else if err != nil {
		return nil, &StoreError{err}
	}
	j, err := Parse(st.Content, p.Folder(id), id)
	if err != nil {
		return nil, &StoreError{err}
	}
	j.Over, j.Foreign = st.Over, true
	return j, nil
}

// leases returns the leases of the jobs, by ID, and those of heads.
func (p inLeases) leases(ctx context.Context) (map[string]storage.Info, error) {
	all := make(map[string]storage.Info)
	for info, err := range p.Store.Objects(ctx, p.Root) {
		if err != nil {
			return nil, err
		}
		if id, ok := strings.CutSuffix(strings.TrimPrefix(info.Name, p.Folder("")), lease.Suffix); ok {
			all[id] = info
		}
	}
	return all, nil
}

func (p inLeases) list(ctx context.Context) (all []*Job, err error) {
	ids, err := p.leases(ctx)
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(atOnce)
	for id := range ids {
		g.Go(func() error {
			j, err := p.load(ctx, id)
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
		return nil, &StoreError{err}
	}
	slices.SortFunc(all, latestFirst)
	return all, nil
}

func (p inLeases) remove(ctx context.Context, id string, announce func(*Job)) error {
	j, err := p.load(ctx, id)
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
	j, err = p.load(ctx, id)
	if err == nil {
		err = p.RemoveDrafts(ctx, j.Remove)
	}
	if err != nil {
		return err
	}
	return p.Sweep(ctx, id)
}

func (p inLeases) prune(ctx context.Context, keep string, now time.Time, remove func(id, why string) bool) {
	all, _ := p.leases(ctx) // the next call tries again
	for id, info := range all {
		if key, ok := strings.CutPrefix(id, headPrefix); ok && isOld(info.ModTime, now) {
			p.RemoveHead(ctx, key)
		} else if isID(id) && id != keep && isOld(info.ModTime, now) {
			remove(id, tooOld)
		}
	}
}

func (p inLeases) medium() lease.Medium { return p.Store.Remote }

func (inLeases) hostRoot() string { return HostRoot() }

// nextID avoids the old ID, since a former head may still remove objects with it.
func (inLeases) nextID(_, fresh string) string { return fresh }

// Package anywhere chooses the store by the name: an address leads to package remote, a path to package local.
package anywhere

import (
	"context"
	"errors"
	"iter"

	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
)

// Store implements storage.Backend. The zero value takes every name for a path, so a server opens no address.
type Store struct{ Remote *remote.Store }

// IsRemote reports whether a name leads to Remote.
func (s Store) IsRemote(name string) bool { return s.Remote != nil && storage.IsAddress(name) }

func (s Store) of(name string) storage.Backend {
	if s.IsRemote(name) {
		return lease.Store{Store: s.Remote}
	}
	return local.Store{}
}

// Open implements storage.Store.
func (s Store) Open(ctx context.Context, name string) (storage.Object, error) {
	return s.of(name).Open(ctx, name)
}

// Create implements storage.Store.
func (s Store) Create(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	return s.of(name).Create(ctx, name, o)
}

// Write implements storage.Store.
func (s Store) Write(ctx context.Context, draft string) (storage.Writer, error) {
	return s.of(draft).Write(ctx, draft)
}

// List implements storage.Store.
func (s Store) List(ctx context.Context, folder string) iter.Seq2[storage.Entry, error] {
	return s.of(folder).List(ctx, folder)
}

// Describe implements storage.Finder.
func (s Store) Describe(ctx context.Context, name string) (storage.Info, error) {
	return s.of(name).Describe(ctx, name)
}

// Find implements storage.Finder.
func (s Store) Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[storage.Info, error] {
	return s.of(folder).Find(ctx, folder, takes)
}

// Save implements storage.Keeper.
func (s Store) Save(ctx context.Context, name string, content []byte, o storage.SaveOptions) error {
	return s.of(name).Save(ctx, name, content, o)
}

// IsMissing implements storage.Keeper.
func (s Store) IsMissing(ctx context.Context, name string) bool {
	return s.of(name).IsMissing(ctx, name)
}

// Objects implements storage.Keeper.
func (s Store) Objects(ctx context.Context, folder string) iter.Seq2[storage.Info, error] {
	return s.of(folder).Objects(ctx, folder)
}

// MakeFolder implements storage.Keeper.
func (s Store) MakeFolder(name string, parents bool) error {
	return s.of(name).MakeFolder(name, parents)
}

// RealName implements storage.Keeper.
func (s Store) RealName(name string) (string, error) { return s.of(name).RealName(name) }

// Sync implements storage.Keeper.
func (s Store) Sync(name string) error { return s.of(name).Sync(name) }

// SyncAll implements storage.Keeper.
func (s Store) SyncAll(name string) error { return s.of(name).SyncAll(name) }

// CheckWrite implements storage.Drafter.
func (s Store) CheckWrite(ctx context.Context, name string, f *storage.Folder) error {
	return s.of(name).CheckWrite(ctx, name, f)
}

// DraftName implements storage.Drafter.
func (s Store) DraftName(name string, id [4]byte) (string, error) {
	return s.of(name).DraftName(name, id)
}

// FitsPrivate implements storage.Drafter.
func (s Store) FitsPrivate(name string, most int64) bool {
	return s.of(name).FitsPrivate(name, most)
}

// CheckSize implements storage.Drafter.
func (s Store) CheckSize(name string, most, size int64) error {
	return s.of(name).CheckSize(name, most, size)
}

// HasParts implements storage.Drafter.
func (s Store) HasParts(ctx context.Context, draft string) bool {
	return s.of(draft).HasParts(ctx, draft)
}

// Isolate implements storage.Drafter.
func (s Store) Isolate(draft string, next func(string) string) (string, error) {
	return s.of(draft).Isolate(draft, next)
}

// Discard implements storage.Drafter.
func (s Store) Discard(ctx context.Context, draft string, layouts []*storage.Folder) error {
	return s.of(draft).Discard(ctx, draft, layouts)
}

// WorkFolder implements storage.Drafter.
func (s Store) WorkFolder(name, scratch string) (storage.WorkFolder, error) {
	return s.of(name).WorkFolder(name, scratch)
}

// Lock implements storage.Locker.
func (s Store) Lock(ctx context.Context, folder string, o storage.LockOptions) (storage.Lock, error) {
	return s.of(folder).Lock(ctx, folder, o)
}

// IsLocked implements storage.Locker.
func (s Store) IsLocked(ctx context.Context, folder string) bool {
	return s.of(folder).IsLocked(ctx, folder)
}

// Remove implements storage.Keeper. All names must be in one store.
func (s Store) Remove(ctx context.Context, names ...string) error {
	if len(names) == 0 {
		return nil
	}
	return s.of(names[0]).Remove(ctx, names...)
}

// AbortUploads discards the drafts that are at addresses. They cost money, and removing them may
// fail.
func (s Store) AbortUploads(ctx context.Context, drafts []string, layouts []*storage.Folder) error {
	for _, draft := range drafts {
		if !storage.IsAddress(draft) {
			continue
		}
		if s.Remote == nil {
			return errors.New("this process has no credentials")
		}
		if err := s.Remote.Discard(ctx, draft, layouts); err != nil {
			return err
		}
	}
	return nil
}

// Package anywhere chooses the store by the name: an address leads to package remote, a path to package local.
package anywhere

import (
	"context"
	"iter"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
)

// Store implements storage.Store and storage.Finder. The zero value takes every name for a path, so a server opens no
// address.
type Store struct{ Remote *remote.Store }

// IsRemote reports whether a name leads to Remote.
func (s Store) IsRemote(name string) bool { return s.Remote != nil && storage.IsAddress(name) }

func (s Store) of(name string) interface {
	storage.Store
	storage.Finder
} {
	if s.IsRemote(name) {
		return s.Remote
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

// CheckWrite returns an error if a folder is in the way of an output, or a store would refuse it. f may be nil.
func (s Store) CheckWrite(ctx context.Context, name string, f *storage.Folder) error {
	switch {
	case s.IsRemote(name):
		return s.Remote.CheckWrite(ctx, name, f)
	case f != nil:
		return local.CheckFolder(name, f)
	}
	return nil
}

// Discard aborts a draft that an earlier process has left at an address.
func (s Store) Discard(ctx context.Context, draft string) error {
	return s.Remote.Discard(ctx, draft, []*storage.Folder{raster.FolderOf("ome-zarr"), raster.FolderOf("dzi")})
}

package remote

import (
	"context"

	"halorun/ranks/storage"
)

// Open implements storage.Store. Its one request also fetches the first bytes. All reads are pinned to the version
// that it finds, and fail with storage.ErrChanged if there is another.
func (s *Store) Open(ctx context.Context, name string) (storage.Object, error) { return nil, errToDo }

// OpenKnown is Open without a request, for an object that a listing or another process has described.
func (s *Store) OpenKnown(info storage.Info) storage.Object { return nil }

// Describe implements storage.Finder, with one request.
func (s *Store) Describe(ctx context.Context, name string) (storage.Info, error) {
	return storage.Info{}, errToDo
}

// Get returns a small object, with one request. More than limit bytes are an error.
func (s *Store) Get(ctx context.Context, name string, limit int64) ([]byte, storage.Info, error) {
	return nil, storage.Info{}, errToDo
}

// Package remote is the store of objects in Azure Blob, in S3 and on the web. Names are addresses.
//
//	launcher: New(services) ◄── Answer ◄── control connection ◄── Connect(ask): a rank
//	              │                                                      │
//	              └────────────► signed GET and PUT, by package web ◄────┘
package remote

import (
	"context"
	"errors"
	"iter"

	"halorun/ranks/storage"
	"halorun/ranks/storage/web"
)

// Store implements storage.Store and storage.Finder. All methods work in the launcher and in ranks, unless they say
// otherwise. In a rank, Create works only for a Private draft, or a folder.
type Store struct {
	// Admit is that of storage.Admitter, in the launcher. It must be set before the first use.
	Admit func(name string) (string, error)

	client  *web.Client
	scratch string
	spools  spools
	headers headers
}

// Services returns the Service for an address. It is called for each use.
type Services func(ctx context.Context, address string) (Service, error)

// New returns the Store of a process with credentials.
func New(client *web.Client, services Services) *Store { return &Store{client: client} }

// Connect returns the Store of a rank. ask returns the result of Answer in the launcher, and is called by several
// goroutines. scratch is the folder for what does not fit into memory, as for scratch.In.
func Connect(ask func(ctx context.Context, question []byte) ([]byte, error), scratch string) *Store {
	return &Store{client: web.New(), scratch: scratch}
}

// Answer answers a question of a rank. Several goroutines may call it.
func (s *Store) Answer(ctx context.Context, question []byte) []byte { return nil }

// AllowWrites lets ranks write and remove an object, and those below it as a folder. Create allows its own draft.
func (s *Store) AllowWrites(name string) {}

// Counts returns what this process has asked of stores. s may be nil.
func (s *Store) Counts() web.Counts { return web.Counts{} }

var errToDo = errors.ErrUnsupported

// sign returns a Grant that is valid for a while.
func (s *Store) sign(ctx context.Context, n Need) (Grant, error) { return Grant{}, errToDo }

// explain is Service.Explain.
func (s *Store) explain(ctx context.Context, n Need, status int, code string) error { return errToDo }

// Create implements storage.Store.
func (s *Store) Create(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	return nil, errToDo
}

// Write implements storage.Store. The result is a storage.FolderWriter for a folder, and a storage.PartWriter for
// a file that is not Private.
func (s *Store) Write(ctx context.Context, draft string) (storage.Writer, error) { return nil, errToDo }

// CheckWrite returns the error that Create would, for the lack of a right or a folder that is in the way. f may be nil.
func (s *Store) CheckWrite(ctx context.Context, name string, f *storage.Folder) error { return errToDo }

// Discard is Target.Abort for a draft of an earlier process. It ignores names that are not those of drafts.
func (s *Store) Discard(ctx context.Context, draft string) error { return errToDo }

// List implements storage.Store.
func (s *Store) List(ctx context.Context, folder string) iter.Seq2[storage.Entry, error] {
	return func(yield func(storage.Entry, error) bool) { yield(storage.Entry{}, errToDo) }
}

// Scan is Service.List.
func (s *Store) Scan(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) { yield(storage.Info{}, errToDo) }
}

// Find implements storage.Finder. On the web its error is errors.ErrUnsupported.
func (s *Store) Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[storage.Info, error] {
	return s.Scan(ctx, folder, false)
}

// Put writes a whole object with one request, and returns its Tag. The media type follows from the name.
func (s *Store) Put(ctx context.Context, name string, size int64, content storage.Content, c Condition) (tag string, err error) {
	return "", errToDo
}

// Remove removes objects. Missing ones are no error.
func (s *Store) Remove(ctx context.Context, names ...string) error { return errToDo }

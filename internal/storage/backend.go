package storage

import (
	"context"
	"errors"
	"iter"
	"math"
)

// Backend is a Store with all that the owner of a job needs, so that a job does not ask where a name leads.
type Backend interface {
	Store
	Finder
	Keeper
	Drafter
	Locker
}

// Keeper handles whole objects and their folders. Stores without folders, links and disks embed Flat.
type Keeper interface {
	// Save replaces a small object.
	Save(ctx context.Context, name string, content []byte, o SaveOptions) error
	// Remove removes objects, but no folders. Missing ones are not an error.
	Remove(ctx context.Context, names ...string) error
	// IsMissing reports whether it is certain that no object and no folder has a name.
	IsMissing(ctx context.Context, name string) bool
	// Objects yields the objects that lie directly in a folder, sorted. A missing folder has none.
	Objects(ctx context.Context, folder string) iter.Seq2[Info, error]

	// MakeFolder lets objects be created in a folder, which may exist. parents also makes the folders above it.
	MakeFolder(name string, parents bool) error
	// RealName returns the absolute name to which symbolic links lead. The object need not exist, but its folder must.
	RealName(name string) (string, error)
	// Sync makes a draft or an object survive a crash, or the names in a folder.
	Sync(name string) error
	// SyncAll makes everything on the disk of a name durable, in less time than many calls of Sync.
	SyncAll(name string) error
}

// SaveOptions are those of Keeper.Save.
type SaveOptions struct {
	// Personal keeps other users from reading the object where files have owners, and makes its folder.
	Personal bool
	Durable  bool // a Personal object is complete even after a crash
}

// Drafter handles drafts apart from their Targets, which may be those of a process that has ended.
type Drafter interface {
	// CheckWrite returns an error if a folder is in the way of Create, or if the store would refuse only the Commit.
	// f may be nil.
	CheckWrite(ctx context.Context, name string, f *Folder) error
	// DraftName returns an Options.Draft that Options.Resume accepts later, or "" if the store names its drafts.
	DraftName(name string, id [4]byte) (string, error)
	// FitsPrivate reports whether the draft of an object with so many bytes, or UnknownSize, should be Private.
	FitsPrivate(name string, most int64) bool
	// CheckSize returns an error if a draft that was begun with Options.Most cannot grow to a size.
	CheckSize(name string, most, size int64) error
	// HasParts reports whether a draft may have whole parts, which spare a resumed job their upload.
	HasParts(ctx context.Context, draft string) bool
	// Isolate returns a draft with the content of another one, which a process that has lost its Lock cannot
	// damage. It is the same draft, or one with the ID that next makes of the old ID.
	Isolate(draft string, next func(id string) string) (string, error)
	// Discard is Target.Abort by the name of a draft. layouts says which files of a folder are Halorun's.
	Discard(ctx context.Context, draft string, layouts []*Folder) error
	// WorkFolder returns the folder for the files from which an object is made. scratch is the
	// folder for temporary files; "" is the host's default.
	WorkFolder(name, scratch string) (WorkFolder, error)
}

// UnknownSize stands for the size of an object that may have any.
const UnknownSize = math.MaxInt64

// WorkFolder is a folder on this machine; local.OpenWork opens it.
type WorkFolder struct {
	Path     string
	Personal bool // it lies among the files of all users, who can guess its name
}

// Locker gives folders one owner at a time.
type Locker interface {
	// Lock makes this process the owner of a folder, until Release or the end of the process. If the folder has an
	// owner, the error is ErrLocked.
	Lock(ctx context.Context, folder string, o LockOptions) (Lock, error)
	// IsLocked reports whether a folder has an owner. It changes nothing.
	IsLocked(ctx context.Context, folder string) bool
}

// LockOptions matter where a Lock is a lease, which can be lost. See package lease.
type LockOptions struct {
	// Initial is the JSON content of a lease that does not exist yet. If it is nil, a missing lease is an
	// fs.ErrNotExist.
	Initial []byte
	AtOnce  bool // do not wait for another process's lease to expire
	// Patient keeps a lease, without a word, however long its renewals fail.
	Patient bool
	// Lost is called once, with lease.ErrLost or with the store's error that has led to lease.ErrGivenUp. It may be nil.
	Lost func(error)
	// Owns reports whether a name in the folder is one that its owners write. It may be nil.
	Owns func(name string) bool
}

// Lock is the ownership of a folder.
type Lock interface {
	// Retire keeps other processes out while the owner removes the folder, however long that takes.
	Retire() error
	// Release lets the next process take the lock without waiting, unless it is retired.
	Release() error
}

// ErrLocked means that a folder has an owner. Its text suits the folder of a job.
var ErrLocked = errors.New("it is running")

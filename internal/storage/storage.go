package storage

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
)

// Store is a place where objects lie. Names have slashes between folders.
type Store interface {
	// Open opens an object or a draft for reading.
	Open(ctx context.Context, name string) (Object, error)
	// Create begins an object that will replace the one with the given name, if there is one.
	Create(ctx context.Context, name string, o Options) (Target, error)
	// Write opens the draft of a target.
	Write(ctx context.Context, draft string) (Writer, error)
	// List yields what lies directly in a folder. An error is its last value.
	List(ctx context.Context, folder string) iter.Seq2[Entry, error]
}

// Object is an open object.
type Object interface {
	Stat(ctx context.Context) (Info, error)
	// ReadAt fills the buffers, one after the other, with the bytes from at on. If the object ends before
	// they are full, the error is io.EOF.
	ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error)
	io.Closer
}

// Mapper is an Object that can be put into the address space, until it is closed. Reading the memory is a
// fault where ReadAt would fail.
type Mapper interface {
	Map() ([]byte, error)
}

// Info describes an object.
type Info struct {
	Name string
	Size int64
	Version
	ChangeTime int64 // of the object or its attributes, which no copy can keep; 0 at an address
}

// Version distinguishes the objects that have had a name. A store sets the fields that it knows.
type Version struct {
	Boot          string // ID of the machine's current boot, within which Device is valid
	Device, Inode uint64
	ModTime       int64 // nanoseconds since 1970; whole seconds at an address
	// Tag is the ETag of an object at an address, without quotes, and never empty there.
	Tag string `json:",omitempty"`
}

// IsOnDisk reports whether the object is a file that this host has opened itself.
func (v Version) IsOnDisk() bool { return v.Device != 0 || v.Inode != 0 }

// Options are those of a new Target.
type Options struct {
	Size    int64  // of the complete object, whose space is then reserved; 0 if it is unknown
	Most    int64  // more bytes than the object can have; 0 if that is unknown, too
	Type    string // its media type; "" follows from the name
	Resume  string // the draft of an earlier Target with the same name, to be continued
	Draft   string // proposes a name for a new draft
	Private bool   // only this process writes, and the draft may vanish with it

	Folder *Folder // set if the object consists of many files; Write then returns a FolderWriter
}

// ErrNoDraft means that Options.Resume does not name a usable draft.
var ErrNoDraft = errors.New("the unfinished file cannot be continued")

// Target is an object that is being written.
type Target interface {
	// Draft returns the name of the unfinished object.
	Draft() string
	// Commit gives the object its name. All writers must be closed. If durable is set and they were synced,
	// the object survives a crash.
	Commit(ctx context.Context, durable bool) error
	// Abort removes the draft, unless it was committed.
	Abort(ctx context.Context)
}

// Writer writes parts of a draft. It is safe for concurrent use.
type Writer interface {
	Stat(ctx context.Context) (Info, error)
	// WriteAt writes the buffers, one after the other, from byte at on.
	WriteAt(ctx context.Context, at int64, bufs ...[]byte) error
	// Reset drops all parts, also those of other writers.
	Reset(ctx context.Context) error
	// Sync makes this writer's parts durable, and visible on other hosts.
	Sync(ctx context.Context) error
	// Share prepares for writers on other hosts, and reports whether all will keep each other's parts. It
	// must precede the first write. Parts may then stay in this process until Sync or Close.
	Share() bool
	io.Closer
}

// FolderWriter is the Writer of a draft that is a folder. Its other methods apply to the file MarkFile in it,
// except Sync. At an address, Put works in the background: Sync and Close wait for it, and return its errors.
type FolderWriter interface {
	Writer
	// Put writes a whole file. Its name may lead through folders. Writing the same content again is harmless.
	Put(ctx context.Context, name string, content []byte) error
	// Get returns a file that any writer has put, or fs.ErrNotExist.
	Get(ctx context.Context, name string) ([]byte, error)
}

// MarkFile is the file by which processes recognise a draft that is a folder. Commit leaves it out.
const MarkFile = ".halorun-mark"

// LedgerFolder may hold checkpoints in a draft that is a folder on a disk. Commit leaves it out.
const LedgerFolder = ".halorun-ledger"

// LeftOut reports whether Commit leaves out a file of a draft that is a folder.
func LeftOut(name string) bool { return name == MarkFile || strings.HasPrefix(name, LedgerFolder+"/") }

// Entry is an object or a folder in a listing.
type Entry struct {
	Name   string // within the listed folder
	Folder bool
}

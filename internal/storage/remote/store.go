// Package remote is the store of objects in Azure Blob, in S3 and on the web. Names are addresses.
//
//	launcher: New(services) ◄── Answer ◄── control connection ◄── Connect(ask): a rank
//	              │                                                      │
//	              └────────────► signed GET and PUT, by package web ◄────┘
//
// The launcher has the credentials. A rank asks the launcher for a Grant, which is a signed
// request, and sends that request itself. A draft is an output that is not yet committed.
//
// There are three kinds of drafts:
//
//	upload   a file in numbered parts. Writers send whole parts themselves, and the rest to the launcher.
//	private  a file that its process keeps, and sends with one PUT.
//	folder   the final prefix, with a claim in it. Writers put files; the owner puts the roots last.
package remote

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sync/singleflight"

	"halorun/internal/scratch"
	"halorun/internal/spill"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// Store implements storage.Backend except for locks. All methods work in the launcher and in ranks, unless they say
// otherwise. In a rank, Create works only for a Private draft, or a folder.
type Store struct {
	storage.Flat

	// Admit is that of storage.Admitter, in the launcher. It must be set before the first use.
	Admit func(name string) (string, error)
	// Grace is how long a job waits after it has taken a folder from another, whose writers must notice that first.
	// An abort waits half as long for the parts of ranks that have just ended. Tests may shorten it.
	Grace time.Duration

	client   *web.Client
	scratch  string
	services Services // nil in a rank
	launcher *line    // nil in the launcher

	many      atomic.Bool // as given to Wait
	probing   singleflight.Group
	traits    sync.Map // by origin
	described sync.Map // by origin: the latest URL that Describe has found

	lastRoot atomic.Pointer[foundRoot] // saves round trips, since several steps of a job ask for the root of INPUT

	spools      spools
	headers     headers
	spillBuffer spill.Allocator
	cursors     cursors
	unsent      int64               // the size of spillBuffer and of fileBytes; an output uses one
	fileBytes   *semaphore.Weighted // of the files of folders that wait or are being sent
	fileSlots   *semaphore.Weighted

	mu      sync.Mutex
	owners  map[string]owner // of the drafts that this process has created, by their names
	uploads map[Upload]int   // to which ranks may send parts; without media types
	granted time.Time        // when a rank last got the signature for a part
	allowed map[string]int   // the names that ranks may write, with all below them
}

// Services returns the Service for an address. It is called for each use.
type Services func(ctx context.Context, address string) (Service, error)

// New returns the Store of a process with credentials.
func New(client *web.Client, services Services) *Store {
	s := &Store{
		Grace: 2 * claimCheck, client: client, services: services,
		fileSlots: semaphore.NewWeighted(filesAtOnce),
		owners:    make(map[string]owner), uploads: make(map[Upload]int), allowed: make(map[string]int),
	}
	s.LimitUnsent(0)
	return s
}

// LimitUnsent sets the memory for bytes that are written but not yet sent, before the first use. 0 means the
// default. s may be nil.
func (s *Store) LimitUnsent(bytes int64) {
	if s != nil {
		s.unsent = min(cmp.Or(bytes, storage.UnsentBytes), storage.UnsentBytes)
		s.fileBytes = semaphore.NewWeighted(s.unsent)
		create := func() (spill.File, error) { return scratch.New(scratch.In(s.scratch)) }
		s.spillBuffer = spill.Allocator{Limit: s.unsent, Create: create, Leftovers: &freeBlocks}
	}
}

// Connect returns the Store of a rank. ask returns the result of Answer in the launcher, and is called by several
// goroutines. scratch is the folder for what does not fit into memory; "" is the host's folder for
// temporary files.
func Connect(ask func(ctx context.Context, question []byte) ([]byte, error), scratch string) *Store {
	s := New(web.New(), nil)
	s.launcher, s.scratch = &line{ask: ask}, scratch
	s.Wait(context.Background(), nil, false) // the launcher decides
	return s
}

// UseScratch sets the folder for what does not fit into memory, before the first use. s may be nil.
func (s *Store) UseScratch(folder string) {
	if s != nil {
		s.scratch = folder
	}
}

// Client returns what sends the requests of this process.
func (s *Store) Client() *web.Client { return s.client }

// IsAwaited reports whether a request is under way. s may be nil.
func (s *Store) IsAwaited() bool { return s != nil && s.client.IsAwaited() }

// Counts returns what this process has asked of stores. s may be nil.
func (s *Store) Counts() web.Counts {
	if s == nil {
		return web.Counts{}
	}
	return s.client.Counts()
}

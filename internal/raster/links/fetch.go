package links

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"strconv"
	"strings"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
)

// Head is the way to the process that has an image's files.
type Head struct {
	Store *head.Store // whose server has Set.Offer
	// Fail is told why a read has failed, since a decoder may take that for damage that it can forgive.
	Fail   func(error)
	Budget int // for small files that were fetched, in bytes
	// Root spares the request that opens the root file. It may be nil.
	Root *head.Object
}

// aheadBytes is the memory of each open large file, for bytes that were fetched ahead.
const aheadBytes = 1 << 20

// Offer returns the store that the head serves to Fetch. It has only the files of the image.
func (s *Set) Offer(from storage.Store) storage.Store {
	return head.Inputs(confined{pinned{s, from}}.Open)
}

// key chooses the blocks in which copies are compared.
func (s *Set) key() []byte { return []byte(s.Exact) }

// Fetch opens the root file on a host that may lack files, or have others with their names. It uses
// a file of its own store only after the head has compared it. The head says which files are
// missing. After the root file is closed, no request is open, and none follows.
func (s *Set) Fetch(ctx context.Context, own storage.Store, from Head) (storage.File, error) {
	f := &fetcher{Head: from, ctx: ctx, own: own, set: s}
	f.known, f.runs = make(map[string]head.Opened), make(map[string]int)
	if from.Root != nil {
		f.keep(head.Opened{Object: *from.Root})
	}
	o, err := s.openRoot(ctx, f)
	if err != nil {
		return storage.File{}, err
	}
	return s.linked(ctx, root{o, f}, f), nil
}

// root is the root file of a fetcher.
type root struct {
	storage.Object
	from *fetcher
}

func (r root) Unwrap() storage.Object { return r.Object }

// Close also ends the reading ahead of files that a decoder has left open.
func (r root) Close() error {
	r.from.mu.Lock()
	r.from.closed = true
	r.from.mu.Unlock()
	return r.Object.Close()
}

// fetcher opens the head's files. It opens addresses itself.
type fetcher struct {
	Head
	ctx context.Context
	own storage.Store
	set *Set

	mu     sync.Mutex // held from a request to its answer
	closed bool
	known  map[string]head.Opened
	order  []string       // of known, the oldest first
	runs   map[string]int // by the tile that follows a batch: the batch's length
}

func (f *fetcher) Open(ctx context.Context, name string) (storage.Object, error) {
	if storage.IsAddress(name) {
		return pinned{f.set, f.own}.Open(ctx, name)
	}
	r, err := f.describe(ctx, name)
	switch {
	case err != nil:
		return nil, err
	case r.Err != nil && r.Err.Broken != "":
		return nil, storage.BrokenLink{Name: r.Err.Broken}
	case r.Err != nil && r.Err.Missing:
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	case r.Err != nil && r.Err.Unseen:
		return nil, notice.Because(storage.ErrUnseen, "%s", r.Err.Text)
	case r.Err != nil && r.Err.Changed:
		return nil, notice.Because(ErrChanged, "%s", r.Err.Text)
	case r.Err != nil:
		return nil, notice.IO.Errorf(name, "%s", r.Err.Text)
	case r.Same:
		if o, err := f.own.Open(ctx, name); err == nil {
			storage.Pin(o)
			if info, err := o.Stat(ctx); err == nil && info.Size == r.Info.Size && info.ModTime == r.Info.ModTime {
				return o, nil
			}
			o.Close() // the copy has changed since
		}
	}
	if int64(len(r.Start)) == r.Info.Size {
		return &r.Object, nil
	}
	return storage.ReadAhead(f.ctx, large{&r.Object, f}, r.Info.Size, aheadBytes), nil
}

// FilesOf implements storage.Bundler.
func (f *fetcher) FilesOf(image string) ([]string, int64) { return f.set.filesOf(image) }

// Find implements storage.Walker. It knows only Set.Members.
func (f *fetcher) Find(_ context.Context, folder string, _ func(string, bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for _, name := range f.set.Members {
			if strings.HasPrefix(name, folder) && !yield(storage.Info{Name: name}, nil) {
				return
			}
		}
		yield(storage.Info{}, errors.ErrUnsupported)
	}
}

// describe returns the head's reply about a file. If the tiles to its left were opened, it also asks for those
// to its right, which lie under the same rows.
func (f *fetcher) describe(ctx context.Context, name string) (head.Opened, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, ok := f.known[name]; ok {
		return r, nil
	}
	if f.closed {
		return head.Opened{}, fs.ErrClosed
	}
	wanted, most := []head.Wanted{f.want(ctx, name)}, 1
	if before := f.runs[name]; before > 0 {
		most = min(2*before+2, head.MostFiles)
		delete(f.runs, name)
	}
	for next := rightOf(name); len(wanted) < most; next = rightOf(next) {
		if _, ok := f.known[next]; ok {
			break
		}
		wanted = append(wanted, f.want(ctx, next))
	}
	replies, err := f.Store.OpenAll(ctx, f.set.key(), wanted...)
	if err != nil {
		f.Fail(err)
		return head.Opened{}, err
	}
	for _, r := range replies {
		f.keep(r)
	}
	if next := rightOf(wanted[len(replies)-1].Name); f.set.Tiles && next != "" {
		if len(f.runs) >= mostRuns {
			clear(f.runs)
		}
		f.runs[next] = len(replies)
	}
	return replies[0], nil
}

// mostRuns is more rows of tiles than are read at a time.
const mostRuns = 4096

// want returns the request for a file. If this host has a file of that name, the request includes
// its identity, which the head compares with the original.
func (f *fetcher) want(ctx context.Context, name string) head.Wanted {
	w := head.Wanted{Name: name}
	if file, err := storage.Open(ctx, f.own, name); err == nil {
		defer file.Close()
		if id, err := storage.Identify(file, f.set.key()); err == nil {
			w.Copy = &id
		}
	}
	return w
}

// keep remembers a reply, and forgets the oldest ones that exceed the Budget.
func (f *fetcher) keep(r head.Opened) {
	const entryBytes = 512
	f.known[r.Info.Name], f.order = r, append(f.order, r.Info.Name)
	for f.Budget -= len(r.Start) + entryBytes; f.Budget < 0 && len(f.order) > 0; f.order = f.order[1:] {
		f.Budget += len(f.known[f.order[0]].Start) + entryBytes
		delete(f.known, f.order[0])
	}
}

// rightOf returns the name of the next tile in a row, or "" if name is not that of a tile. Its column is
// the first number of COLUMN_ROW.jpeg in Deep Zoom, and the last number in Zarr.
func rightOf(name string) string {
	base := strings.LastIndexByte(name, '/') + 1
	from, to := strings.LastIndexAny(name, "./")+1, len(name)
	if i := strings.IndexByte(name[base:], '_'); i >= 0 {
		from, to = base, base+i
	}
	column, err := strconv.ParseUint(name[from:to], 10, 62)
	if err != nil {
		return ""
	}
	return name[:from] + strconv.FormatUint(column+1, 10) + name[to:]
}

// large is a file of the head that needs requests to be read.
type large struct {
	*head.Object
	from *fetcher
}

func (l large) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	l.from.mu.Lock()
	defer l.from.mu.Unlock()
	if l.from.closed {
		return 0, fs.ErrClosed
	}
	n, err := l.Object.ReadAt(ctx, at, bufs...)
	if answered, ok := errors.AsType[*head.Error](err); ok {
		err = &ReadError{l.Info.Name, answered.Text}
	}
	if err != nil && at >= 0 { // the Ahead reads nothing beyond the end
		l.from.Fail(err)
	}
	return n, err
}

// ReadError says why the head cannot read a file that it has opened before.
type ReadError struct{ Name, Reason string }

func (e *ReadError) Error() string { return e.Name + ": " + e.Reason }

func (e *ReadError) Blamed() notice.Blame { return notice.Blame{Kind: notice.IO, Subject: e.Name} }

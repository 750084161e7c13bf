package links

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"sync"

	"halorun/internal/storage"
)

// Head is the way to the process that has a picture's files.
type Head struct {
	// Ask returns the result of Set.Answer there. It gets one question at a time.
	Ask func(ctx context.Context, question []byte) ([]byte, error)
	// Fail is told why a read has failed, since a decoder may take that for damage that it can forgive.
	Fail func(error)
	Room int // for small files that were fetched, in bytes
}

// aheadBytes is the memory of each open large file, for bytes that were fetched ahead.
const aheadBytes = 1 << 20

// Fetch is Open for a host that may lack files, or have others with their names. It uses a file of its own store
// only after the head has compared it. The head says which files are missing. After the root file is closed,
// no question is open, and none follows.
func (s *Set) Fetch(ctx context.Context, own storage.Store, head Head) (storage.File, error) {
	f := &fetcher{Head: head, ctx: ctx, own: own, set: s, known: make(map[string]reply), runs: make(map[string]int)}
	o, err := f.Open(ctx, s.Root)
	if err != nil {
		return storage.File{}, err
	}
	return storage.File{Context: ctx, Object: storage.LinkedIn(s.Dir, root{o, f}, f, s.Root)}, nil
}

// root is the root file of a fetcher.
type root struct {
	storage.Object
	from *fetcher
}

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

	mu     sync.Mutex // held from a question to its answer
	closed bool
	known  map[string]reply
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
	case r.Broken != "":
		return nil, storage.BrokenLink{Name: r.Broken}
	case r.Missing:
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	case r.Error != "":
		return nil, errors.New(r.Error)
	case r.Same:
		if o, err := f.own.Open(ctx, name); err == nil {
			if info, err := o.Stat(ctx); err == nil && info.Size == r.Size && info.ModTime == r.ModTime {
				return o, nil
			}
			o.Close() // the copy has changed since
		}
	}
	o := &distant{f, name, r}
	if int64(r.Bytes) == r.Size {
		return o, nil
	}
	return storage.ReadAhead(f.ctx, o, r.Size, aheadBytes), nil
}

// describe returns the head's reply about a file. If the tiles to its left were opened, it also asks for those
// to its right, which lie under the same rows.
func (f *fetcher) describe(ctx context.Context, name string) (reply, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, ok := f.known[name]; ok {
		return r, nil
	}
	q, most := question{Open: []wanted{f.want(ctx, name)}}, 1
	if before := f.runs[name]; before > 0 {
		most = min(2*before+2, batchFiles)
		delete(f.runs, name)
	}
	for next := rightOf(name); len(q.Open) < most; next = rightOf(next) {
		if _, ok := f.known[next]; ok {
			break
		}
		q.Open = append(q.Open, f.want(ctx, next))
	}
	replies, err := f.ask(ctx, q)
	if err != nil {
		return reply{}, err
	}
	replies = replies[:min(len(replies), len(q.Open))]
	for i, r := range replies {
		f.keep(string(q.Open[i].Name), r)
	}
	if next := rightOf(string(q.Open[len(replies)-1].Name)); f.set.Tiles && next != "" {
		if len(f.runs) >= mostRuns {
			clear(f.runs)
		}
		f.runs[next] = len(replies)
	}
	return replies[0], nil
}

// mostRuns is more rows of tiles than are read at a time.
const mostRuns = 4096

func (f *fetcher) want(ctx context.Context, name string) wanted {
	w := wanted{Name: []byte(name)}
	if file, err := storage.Open(ctx, f.own, name); err == nil {
		defer file.Close()
		if id, err := storage.Identify(file, f.set.key()); err == nil {
			w.Copy = &id
		}
	}
	return w
}

// keep remembers a reply, and forgets the oldest ones that exceed the room.
func (f *fetcher) keep(name string, r reply) {
	const entryBytes = 512
	f.known[name], f.order = r, append(f.order, name)
	for f.Room -= r.Bytes + entryBytes; f.Room < 0 && len(f.order) > 0; f.order = f.order[1:] {
		f.Room += f.known[f.order[0]].Bytes + entryBytes
		delete(f.known, f.order[0])
	}
}

// ask sends a question. f.mu must be held.
func (f *fetcher) ask(ctx context.Context, q question) (replies []reply, err error) {
	if f.closed {
		return nil, fs.ErrClosed
	}
	b, err := json.Marshal(q)
	if err == nil {
		b, err = f.Ask(ctx, b)
	}
	if err == nil {
		replies, err = parseAnswer(b)
	}
	if err != nil {
		f.Fail(err)
	}
	return replies, err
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

// distant is a file of the head.
type distant struct {
	from *fetcher
	name string
	reply
}

func (d *distant) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Name: d.name, Size: d.Size, Version: storage.Version{ModTime: d.ModTime}}, nil
}

func (d *distant) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	for _, b := range bufs {
		for len(b) > 0 {
			if at < 0 || at >= d.Size {
				return done, io.EOF
			}
			part := d.bytes[min(at, int64(len(d.bytes))):]
			if len(part) == 0 {
				if part, err = d.fetch(ctx, at, int(min(int64(len(b)), d.Size-at, batchBytes))); err != nil {
					return done, err
				}
			}
			n := copy(b, part)
			b, at, done = b[n:], at+int64(n), done+n
		}
	}
	return done, nil
}

func (d *distant) fetch(ctx context.Context, at int64, n int) ([]byte, error) {
	d.from.mu.Lock()
	defer d.from.mu.Unlock()
	replies, err := d.from.ask(ctx, question{Name: []byte(d.name), ModTime: d.ModTime, At: at, Bytes: n})
	if err != nil {
		return nil, err
	}
	if r := replies[0]; r.Bytes != n {
		err = &ReadError{d.name, r.Error}
		d.from.Fail(err)
	}
	return replies[0].bytes, err
}

func (d *distant) Close() error { return nil }

// ReadError says why the head cannot read a file that it has opened before.
type ReadError struct{ Name, Reason string }

func (e *ReadError) Error() string { return e.Name + ": " + e.Reason }

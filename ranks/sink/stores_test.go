package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/kernels"
)

// The stores in this file report each call as an event, and delay writes as far as storage.Writer allows.

type destination int

const (
	toDisk destination = iota
	toPipe
	toBucket
	toEqualParts // a bucket whose parts must have the same size
)

const outputName, partBytes = "result.out", 100

func (j *job) createDraft() {
	j.draft, j.store = filepath.Join(j.dir, "draft"), newMemoryStore(j.to)
	switch {
	case j.to != toDisk:
	case j.out.OutputKind().Folder != nil:
		j.must(os.Mkdir(j.draft, 0o777))
	default:
		j.must(os.WriteFile(j.draft, nil, 0o666))
	}
}

func (p *process) file() File {
	f := File{Name: outputName, Store: processStore{of: p}, Path: p.job.draft, Stream: p.job.to == toPipe}
	if p.job.to >= toBucket {
		f.Path = "s3://bucket/draft" // only a name: the store is in memory
	} else if p.host == 'c' {
		f.Path += " on c"
	}
	return f
}

// written returns what a commit would give. A single file has the name "".
func (j *job) written() map[string][]byte {
	if j.to != toDisk {
		return j.store.files
	}
	files := make(map[string][]byte)
	j.must(filepath.WalkDir(j.draft, func(path string, e fs.DirEntry, err error) error {
		if name := strings.TrimPrefix(path[len(j.draft):], "/"); err == nil && !e.IsDir() && !storage.LeftOut(name) {
			files[name], err = os.ReadFile(path)
		}
		return err
	}))
	return files
}

type processStore struct {
	storage.Store
	of *process
}

func (s processStore) Open(ctx context.Context, name string) (storage.Object, error) {
	op := "open"
	if filepath.Dir(name) == s.of.File.Path && filepath.Base(name) != storage.MarkFile {
		op = "read"
	}
	if err := s.of.does(op); err != nil {
		return nil, err
	}
	o, err := local.Store{}.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	s.of.job.open.Add(1)
	return diskReader{o, s.of}, nil
}

func (s processStore) Write(ctx context.Context, name string) (storage.Writer, error) {
	p := s.of
	if err := p.does("create"); err != nil {
		return nil, err
	}
	if p.job.to != toDisk {
		p.job.open.Add(1)
		return &memoryWriter{store: p.job.store, of: p}, nil
	}
	w, err := local.Store{}.Write(ctx, name)
	if err != nil {
		return nil, err
	}
	p.job.open.Add(1)
	return &diskWriter{Writer: w, of: p}, nil
}

type diskReader struct {
	storage.Object
	of *process
}

func (r diskReader) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := r.Object.ReadAt(ctx, at, bufs...)
	return n, cmp.Or(r.of.does("read"), err)
}

func (r diskReader) Close() error {
	r.of.job.open.Add(-1)
	return r.Object.Close()
}

// diskWriter keeps the writes of other hosts than the head's until Sync or Close.
type diskWriter struct {
	storage.Writer
	of     *process
	mu     sync.Mutex
	unsent []func() error
}

func (w *diskWriter) do(op string, work func() error) error {
	if err := w.of.does(op); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return work()
}

func (w *diskWriter) send() (err error) {
	for _, write := range w.unsent {
		err = cmp.Or(err, write())
	}
	w.unsent = nil
	return err
}

func (w *diskWriter) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	return w.do("write", func() error {
		b := slices.Concat(bufs...)
		w.unsent = append(w.unsent, func() error { return w.Writer.WriteAt(ctx, at, b) })
		if w.of.host != 'a' {
			return nil
		}
		return w.send()
	})
}

func (w *diskWriter) Put(ctx context.Context, name string, content []byte) error {
	return w.do("write", func() error { return w.Writer.(storage.FolderWriter).Put(ctx, name, content) })
}

func (w *diskWriter) Get(ctx context.Context, name string) ([]byte, error) {
	return w.Writer.(storage.FolderWriter).Get(ctx, name)
}

func (w *diskWriter) Stat(ctx context.Context) (storage.Info, error) {
	info, err := w.Writer.Stat(ctx)
	return info, cmp.Or(w.of.does("stat"), err)
}

func (w *diskWriter) Reset(ctx context.Context) error {
	return w.do("reset", func() error { return w.Writer.Reset(ctx) })
}

func (w *diskWriter) Reserve(size int64) error {
	return w.do("reserve", func() error { return w.Writer.(*local.File).Reserve(size) })
}

func (w *diskWriter) Share() bool                { return w.of.does("share") == nil }
func (w *diskWriter) Sync(context.Context) error { return w.do("sync", w.send) }

func (w *diskWriter) Close() error {
	w.of.job.open.Add(-1)
	return errors.Join(w.do("close", w.send), w.Writer.Close())
}

// memoryStore is a pipe, or a bucket with one draft.
type memoryStore struct {
	kind  destination
	least int64 // bytes of a part
	mu    sync.Mutex
	files map[string][]byte
	parts map[storage.Part][]byte
}

func newMemoryStore(kind destination) *memoryStore {
	return &memoryStore{kind: kind, least: partBytes, files: make(map[string][]byte), parts: make(map[storage.Part][]byte)}
}

func overwrite(file []byte, at int, b []byte) []byte {
	file = append(file, make([]byte, max(0, at+len(b)-len(file)))...)
	copy(file[at:], b)
	return file
}

// memoryWriter sends complete parts at once, and all else with Sync or Close.
type memoryWriter struct {
	storage.FolderWriter
	store   *memoryStore
	of      *process
	content []byte
	unsent  rowset.Set // bytes of content
	puts    []func()
}

func (w *memoryWriter) do(op string, work func()) error {
	if err := w.of.does(op); err != nil {
		return err
	}
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	work()
	return nil
}

func (w *memoryWriter) send(all rowset.Set) {
	for _, r := range all {
		w.store.files[""] = overwrite(w.store.files[""], r.Lo, w.content[r.Lo:r.Hi])
	}
	w.unsent = w.unsent.Without(all)
}

func (w *memoryWriter) sendAll() {
	w.send(w.unsent)
	for _, put := range w.puts {
		put()
	}
	w.puts = nil
}

func (w *memoryWriter) WriteAt(_ context.Context, at int64, bufs ...[]byte) error {
	return w.do("write", func() {
		b := slices.Concat(bufs...)
		if w.store.kind == toPipe {
			w.store.files[""] = append(w.store.files[""], b...)
			return
		}
		w.content = overwrite(w.content, int(at), b)
		w.unsent = w.unsent.With(kernels.Rows{Lo: int(at), Hi: int(at) + len(b)})
		for n := max(2, int(at)/partBytes); n <= len(w.content)/partBytes; n++ {
			if part := (kernels.Rows{Lo: (n - 1) * partBytes, Hi: n * partBytes}); w.unsent.Has(part) {
				w.send(rowset.Set{part})
				w.store.parts[storage.Part{Number: n, Size: partBytes}] = nil
			}
		}
	})
}

func (w *memoryWriter) Put(_ context.Context, name string, content []byte) error {
	content = slices.Clone(content)
	return w.do("upload", func() { w.puts = append(w.puts, func() { w.store.files[name] = content }) })
}

func (w *memoryWriter) Reset(context.Context) error {
	if w.store.kind == toPipe {
		return errors.ErrUnsupported
	}
	return w.do("reset", func() { clear(w.store.files) })
}

func (w *memoryWriter) Sync(context.Context) error {
	if w.store.kind == toPipe {
		return errors.ErrUnsupported
	}
	return w.do("sync", w.sendAll)
}

func (w *memoryWriter) Close() error {
	w.of.job.open.Add(-1)
	if w.content == nil && w.puts == nil {
		return nil
	}
	return w.do("close", w.sendAll)
}

func (w *memoryWriter) Share() bool { return w.of.does("share") == nil }
func (w *memoryWriter) Grid() int64 { return partBytes }

func (w *memoryWriter) Limits() storage.Limits {
	return storage.Limits{Count: 1000, Least: w.store.least, Most: 1 << 20, Equal: w.store.kind == toEqualParts}
}

func (w *memoryWriter) Parts(context.Context) (all []storage.Part, err error) {
	err = w.do("list", func() { all = slices.Collect(maps.Keys(w.store.parts)) })
	return all, err
}

func (w *memoryWriter) PutPart(_ context.Context, part storage.Part, content storage.Content) error {
	for range content {
		break // an attempt may end early
	}
	var b []byte
	for page, err := range content {
		if err != nil {
			return err
		}
		b = append(b, page...)
	}
	if int64(len(b)) != part.Size {
		return fmt.Errorf("part %v has %d bytes", part, len(b))
	}
	return w.do("upload", func() { w.store.parts[part] = b })
}

func (w *memoryWriter) Choose(_ context.Context, parts []storage.Part) error {
	return w.do("choose", func() {
		clear(w.store.files)
		for _, part := range parts {
			w.store.files[""] = append(w.store.files[""], w.store.parts[part]...)
		}
	})
}

package formats

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/storagetest"
	"halorun/internal/testutil/testfacts"
)

var errBroken = errors.New("the device is broken")

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// contents has the bytes of files, by their names.
type contents = map[string][]byte

// memoryFiles are files that may refer to each other. Their names may be addresses, but no request
// leaves the process.
type memoryFiles struct {
	contents
	refusals    map[string]error // of opening, by name
	failAt      int64            // the call that fails, from 1
	remembers   bool             // the root reports its failed read later, as the file of a job does
	calls, open atomic.Int64
}

func oneFile(content []byte) *memoryFiles { return &memoryFiles{contents: contents{"in": content}} }

func (m *memoryFiles) call(op string) error {
	if m.calls.Add(1) == m.failAt {
		return &fs.PathError{Op: op, Err: errBroken}
	}
	return nil
}

func (m *memoryFiles) Open(_ context.Context, name string) (storage.Object, error) {
	if err := cmp.Or(m.refusals[name], m.call("open")); err != nil {
		return nil, err
	}
	content, ok := m.contents[storage.Clean(name)]
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	m.open.Add(1)
	return &memoryFile{Object: anywhere.InMemory(content, storage.Info{Name: name, Size: int64(len(content))}), of: m}, nil
}

type memoryFile struct {
	storage.Object
	of             *memoryFiles
	isRoot         bool
	closed, failed atomic.Bool
}

func (f *memoryFile) Failure() error {
	if f.isRoot && f.of.remembers && f.failed.Load() {
		return errBroken
	}
	return nil
}

func (f *memoryFile) Stat(ctx context.Context) (storage.Info, error) {
	if !f.isRoot {
		if err := f.of.call("stat"); err != nil {
			return storage.Info{}, err
		}
	}
	return f.Object.Stat(ctx)
}

func (f *memoryFile) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if f.closed.Load() {
		return 0, fs.ErrClosed
	}
	if err := f.of.call("read"); err != nil {
		f.failed.Store(true)
		return 0, err
	}
	return f.Object.ReadAt(ctx, at, bufs...)
}

func (f *memoryFile) Close() error {
	if !f.closed.Swap(true) {
		f.of.open.Add(-1)
	}
	return nil
}

// root opens a file as a storage.Linker. That never fails, and need not be closed.
func (m *memoryFiles) root(t *testing.T, name string) storage.File {
	content := anywhere.InMemory(m.contents[name], storage.Info{Name: name, Size: int64(len(m.contents[name]))})
	linked := storage.Linked(storage.Lend(&memoryFile{Object: content, of: m, isRoot: true}), m, name)
	t.Cleanup(func() { linked.Close() })
	return storage.File{Context: t.Context(), Object: linked}
}

// read returns the description of the first plane, and the samples of all that the options choose.
func (m *memoryFiles) read(t *testing.T, name string, o raster.Options) (in raster.Info, samples []byte, err error) {
	o.MaxPixels, o.Scratch = cmp.Or(o.MaxPixels, 1<<30), scratch.InMemory
	r, err := raster.Open(m.root(t, name), name, o)
	if err != nil {
		return in, nil, err
	}
	defer r.Close()
	keep := func(row []byte) { samples = append(samples, row...) }
	in, err = r.Info(), r.EachRow(keep)
	for i := 1; err == nil && in.Stack != nil && i < in.Stack.Count; i++ {
		var plane *raster.Reader
		if plane, err = r.Stack().Described(i); err == nil {
			err = plane.EachRow(keep)
			plane.Close()
		}
	}
	return in, samples, err
}

func planes(which string) raster.Options {
	return raster.Options{StackOptions: raster.StackOptions{Planes: which}}
}

func asking(r raster.Request) raster.Options { return raster.Options{Request: r} }

// states reports whether an error has the facts, which spaces separate.
func states(err error, facts string) bool { return testfacts.States(err, strings.Fields(facts)...) }

// mentions reports whether one of the notices has the facts, which spaces separate.
func mentions(notices notice.List, facts string) bool {
	return slices.ContainsFunc(notices.Lines(), func(line string) bool { return testfacts.StateEach([]string{line}, facts) })
}

// fixture returns a file below the root of the module.
func fixture(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(path.Join("../../..", name))
	must(t, err)
	return b
}

func picture(t *testing.T, name string) []byte {
	return fixture(t, "internal/raster/testdata/pictures/"+name)
}

// writeTo writes an image to a stream.
func writeTo(t *testing.T, to storage.Writer, o raster.Output, samples []byte) error {
	if err := o.Check(); err != nil {
		return err
	}
	w := raster.NewWriter(t.Context(), to, o, true)
	defer w.Abort()
	if err := w.Begin(); err != nil {
		return err
	}
	if err := w.WriteRows(0, rowbuf.In(samples, o.Height, o.Width*o.PixelBytes())); err != nil {
		return err
	}
	return w.Finish()
}

// written returns the file of an image.
func written(t *testing.T, o raster.Output, samples []byte) ([]byte, error) {
	if o.Scratch == nil {
		o.Scratch = scratch.InMemory
	}
	store := new(storagetest.Memory)
	target, err := store.Create(t.Context(), "out", storage.Options{})
	must(t, err)
	to, err := store.Write(t.Context(), target.Draft())
	must(t, err)
	if err := writeTo(t, to, o, samples); err != nil {
		return nil, err
	}
	must(t, target.Commit(t.Context(), false))
	return storagetest.Get(t, store, "out"), nil
}

// encoded returns the file of an image of 8 bits that has one row.
func encoded(t *testing.T, format string, channels int, row string) []byte {
	t.Helper()
	m := metadata.Image{Width: len(row) / channels, Height: 1, Channels: channels, Alpha: channels%2 == 0}
	b, err := written(t, raster.Output{Image: m, Format: format}, []byte(row))
	must(t, err)
	return b
}

// patched returns a copy with other bytes at an offset.
func patched(b []byte, at int, with string) []byte {
	b = bytes.Clone(b)
	copy(b[at:], with)
	return b
}

// failingScratch returns a Maker whose n-th file cannot be created, or else cannot be written.
func failingScratch(n int, creates bool) scratch.Maker {
	return func() (*os.File, error) {
		if n--; n != 0 {
			return scratch.InMemory()
		}
		if creates {
			return os.Open(os.DevNull)
		}
		return nil, errBroken
	}
}

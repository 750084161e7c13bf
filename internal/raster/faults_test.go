package raster

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/storage"
)

// badMount fails one of the opens and reads of a store.
type badMount struct {
	storage.Opener
	calls  atomic.Int64
	failAt int64
}

func (m *badMount) next(op string) error {
	if m.calls.Add(1) == m.failAt {
		return &fs.PathError{Op: op, Err: syscall.EIO}
	}
	return nil
}

func (m *badMount) Open(ctx context.Context, name string) (storage.Object, error) {
	if err := m.next("open"); err != nil {
		return nil, err
	}
	o, err := m.Opener.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return &onBadMount{Object: o, mount: m}, nil
}

// onBadMount remembers its failure, as a pinned file does.
type onBadMount struct {
	storage.Object
	mount   *badMount
	failure atomic.Value
}

func (o *onBadMount) Failure() error {
	err, _ := o.failure.Load().(error)
	return err
}

func (o *onBadMount) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if err := o.mount.next("read"); err != nil {
		o.failure.Store(err)
		return 0, err
	}
	return o.Object.ReadAt(ctx, at, bufs...)
}

// read returns the description and the samples of an image.
func (m *badMount) read(ctx context.Context, root string, o Options) ([]byte, error) {
	file, err := m.Open(ctx, root)
	if err != nil {
		return nil, err
	}
	r, err := Open(storage.File{Context: ctx, Object: storage.Linked(file, m, root)}, root, o)
	if err != nil {
		file.Close()
		return nil, err
	}
	defer r.Close()
	all, _ := json.Marshal(r.Info())
	err = r.EachRow(func(row []byte) { all = append(all, row...) })
	return all, err
}

// checkFaults checks that an I/O error at any read is reported as such, unless it changes nothing.
func checkFaults(t *testing.T, store storage.Opener, root string, o Options) {
	sound := &badMount{Opener: store}
	want, err := sound.read(t.Context(), root, o)
	if err != nil {
		t.Errorf("%s: %v", root, err)
		return
	}
	for at := int64(1); at <= sound.calls.Load(); at += 1 + at/32 {
		got, err := (&badMount{Opener: store, failAt: at}).read(t.Context(), root, o)
		if err == nil && !bytes.Equal(got, want) {
			t.Errorf("%s, call %d: another result, without an error", root, at)
		}
		if err != nil && (notice.BlameOf(err).Kind != notice.IO || !files.IsFault(err) || strings.Contains(err.Error(), "damaged")) {
			t.Errorf("%s, call %d: %v, of kind %v", root, at, err, notice.BlameOf(err))
		}
	}
}

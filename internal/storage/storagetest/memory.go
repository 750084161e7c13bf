// Package storagetest has a store in memory, and the laws that every store must pass.
package storagetest

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"halorun/internal/storage"
)

// Memory is a store in memory. The zero value is empty.
type Memory struct {
	storage.Flat
	locks sync.Map // by folder

	mu      sync.Mutex
	objects map[string]*object
	made    uint64
}

// object is also its own Target and Writer.
type object struct {
	store         *Memory
	target, draft string
	number        uint64
	bytes         []byte
	marks         bool // it is the storage.MarkFile of its draft
}

// key returns the name of the object until it is committed.
func (o *object) key() string {
	if o.marks {
		return o.draft + "/" + storage.MarkFile
	}
	return o.draft
}

// do calls change with the store locked, unless ctx has ended.
func (m *Memory) do(ctx context.Context, change func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return change()
}

func (m *Memory) find(ctx context.Context, name string) (o *object, err error) {
	err = m.do(ctx, func() error {
		if o = m.objects[name]; o == nil {
			return &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
		}
		return nil
	})
	return o, err
}

// Open implements storage.Store.
func (m *Memory) Open(ctx context.Context, name string) (storage.Object, error) {
	return m.find(ctx, name)
}

// Write implements storage.Store.
func (m *Memory) Write(ctx context.Context, draft string) (storage.Writer, error) {
	if mark, err := m.find(ctx, draft+"/"+storage.MarkFile); err == nil {
		return folder{object: mark}, nil
	}
	return m.find(ctx, draft)
}

// Create implements storage.Store.
func (m *Memory) Create(ctx context.Context, name string, how storage.Options) (storage.Target, error) {
	o := &object{draft: how.Resume, marks: how.Folder != nil}
	err := m.do(ctx, func() error {
		if f := how.Folder; f != nil {
			if err := m.checkFolder(name, f, f.Replace || f.Again); err != nil {
				return err
			}
		}
		if how.Resume != "" {
			if o = m.objects[o.key()]; o == nil || o.target != name || o.draft != how.Resume {
				return storage.ErrNoDraft
			}
			return nil
		}
		m.made++
		if m.objects == nil {
			m.objects = make(map[string]*object)
		}
		o = &object{m, name, fmt.Sprintf("%s/.%d", path.Dir(name), m.made), m.made, make([]byte, how.Size), o.marks}
		m.objects[o.key()] = o
		return nil
	})
	if how.Folder != nil {
		return folder{o, *how.Folder}, err
	}
	return o, err
}

// List implements storage.Store.
func (m *Memory) List(ctx context.Context, folder string) iter.Seq2[storage.Entry, error] {
	return func(yield func(storage.Entry, error) bool) {
		isFolder := make(map[string]bool)
		if err := m.do(ctx, func() error {
			for name := range m.objects {
				if rest, ok := strings.CutPrefix(name, folder+"/"); ok {
					first, _, deeper := strings.Cut(rest, "/")
					isFolder[first] = deeper
				}
			}
			return nil
		}); err != nil {
			yield(storage.Entry{}, err)
		}
		for _, name := range slices.Sorted(maps.Keys(isFolder)) {
			if !yield(storage.Entry{Name: name, Folder: isFolder[name]}, nil) {
				return
			}
		}
	}
}

func (o *object) Draft() string                  { return o.draft }
func (o *object) Share() bool                    { return true }
func (o *object) Close() error                   { return nil }
func (o *object) Sync(ctx context.Context) error { return context.Cause(ctx) }

func (o *object) Stat(ctx context.Context) (info storage.Info, err error) {
	err = o.store.do(ctx, func() error {
		info = storage.Info{Name: o.target, Size: int64(len(o.bytes)), Boot: "memory", Inode: o.number}
		return nil
	})
	return info, err
}

func (o *object) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	err = o.store.do(ctx, func() error {
		for _, b := range bufs {
			n := copy(b, o.bytes[min(int(at)+done, len(o.bytes)):])
			done += n
			if n < len(b) {
				return io.EOF
			}
		}
		return nil
	})
	return done, err
}

func (o *object) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	return o.store.do(ctx, func() error {
		b := slices.Concat(bufs...)
		o.bytes = append(o.bytes, make([]byte, max(0, int(at)+len(b)-len(o.bytes)))...)
		copy(o.bytes[at:], b)
		return nil
	})
}

func (o *object) Reset(ctx context.Context) error {
	return o.store.do(ctx, func() error {
		o.bytes = nil
		return nil
	})
}

func (o *object) Commit(ctx context.Context, _ bool) error {
	return o.store.do(ctx, func() error {
		o.store.objects[o.target] = o
		delete(o.store.objects, o.draft)
		return nil
	})
}

func (o *object) Abort(context.Context) {
	o.store.mu.Lock()
	defer o.store.mu.Unlock()
	delete(o.store.objects, o.draft)
}

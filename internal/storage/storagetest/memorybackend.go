package storagetest

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"

	"halorun/internal/storage"
)

// Describe implements storage.Finder.
func (m *Memory) Describe(ctx context.Context, name string) (storage.Info, error) {
	o, err := m.find(ctx, name)
	if err != nil {
		return storage.Info{}, err
	}
	info, err := o.Stat(ctx)
	info.Name = name
	return info, err
}

// Find implements storage.Finder.
func (m *Memory) Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		var names []string
		err := m.do(ctx, func() error {
			names = slices.Sorted(maps.Keys(m.objects))
			return nil
		})
		if err != nil {
			yield(storage.Info{}, err)
		}
		for _, name := range names {
			rest, inside := strings.CutPrefix(name, folder)
			folders := strings.Split(rest, "/")
			last := len(folders) - 1
			refused := slices.ContainsFunc(folders[:last], func(f string) bool { return !takes(f, true) })
			if inside && !refused && takes(folders[last], false) && !yield(m.Describe(ctx, name)) {
				return
			}
		}
	}
}

// Save implements storage.Keeper.
func (m *Memory) Save(ctx context.Context, name string, content []byte, _ storage.SaveOptions) error {
	target, err := m.Create(ctx, name, storage.Options{})
	if err != nil {
		return err
	}
	return errors.Join(target.(*object).WriteAt(ctx, 0, bytes.Clone(content)), target.Commit(ctx, false))
}

// Remove implements storage.Keeper.
func (m *Memory) Remove(ctx context.Context, names ...string) error {
	return m.do(ctx, func() error {
		for _, name := range names {
			delete(m.objects, name)
		}
		return nil
	})
}

// IsMissing implements storage.Keeper.
func (m *Memory) IsMissing(ctx context.Context, name string) bool {
	for range m.List(ctx, name) {
		return false
	}
	_, err := m.find(ctx, name)
	return errors.Is(err, fs.ErrNotExist)
}

// Objects implements storage.Keeper.
func (m *Memory) Objects(ctx context.Context, folder string) iter.Seq2[storage.Info, error] {
	return m.Find(ctx, folder+"/", func(_ string, isFolder bool) bool { return !isFolder })
}

// CheckWrite implements storage.Drafter.
func (m *Memory) CheckWrite(ctx context.Context, name string, f *storage.Folder) error {
	return m.do(ctx, func() error {
		if f == nil {
			return nil
		}
		return m.checkFolder(name, f, f.Replace || f.Again)
	})
}

// FitsPrivate implements storage.Drafter.
func (m *Memory) FitsPrivate(string, int64) bool { return true }

// CheckSize implements storage.Drafter.
func (m *Memory) CheckSize(string, int64, int64) error { return nil }

// HasParts implements storage.Drafter.
func (m *Memory) HasParts(context.Context, string) bool { return false }

// Discard implements storage.Drafter.
func (m *Memory) Discard(ctx context.Context, draft string, _ []*storage.Folder) error {
	return m.do(ctx, func() error {
		if strings.HasPrefix(path.Base(draft), ".") {
			delete(m.objects, draft)
			m.removeAll(draft)
		}
		return nil
	})
}

// Lock implements storage.Locker.
func (m *Memory) Lock(ctx context.Context, folder string, _ storage.LockOptions) (storage.Lock, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if _, locked := m.locks.LoadOrStore(folder, true); locked {
		return nil, storage.ErrLocked
	}
	return lock{m, folder}, nil
}

// IsLocked implements storage.Locker.
func (m *Memory) IsLocked(_ context.Context, folder string) bool {
	_, locked := m.locks.Load(folder)
	return locked
}

type lock struct {
	store  *Memory
	folder string
}

func (l lock) Retire() error { return nil }

func (l lock) Release() error {
	l.store.locks.Delete(l.folder)
	return nil
}

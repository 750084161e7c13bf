package storagetest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"path"
	"strings"

	"halorun/internal/storage"
)

// folder is the Target and the Writer of a draft that is a folder. The object is its storage.MarkFile.
type folder struct {
	*object
	how storage.Folder
}

// below returns the objects in a folder by their relative names. The store must be locked.
func (m *Memory) below(folder string) map[string]*object {
	all := make(map[string]*object)
	for name, o := range m.objects {
		if rest, ok := strings.CutPrefix(name, folder+"/"); ok {
			all[rest] = o
		}
	}
	return all
}

func (m *Memory) removeAll(folder string) {
	maps.DeleteFunc(m.objects, func(name string, _ *object) bool { return strings.HasPrefix(name, folder+"/") })
}

// checkFolder returns an error if the folder of the object name may not be replaced. The store must be locked.
func (m *Memory) checkFolder(name string, how *storage.Folder, replace bool) error {
	old := m.below(how.Place(name))
	for entry := range old {
		if !how.Owns(entry) {
			return storage.Foreign(name, entry)
		}
	}
	if input := how.FirstInput(func(in string) bool { return strings.HasPrefix(in+"/", how.Place(name)+"/") }); input != "" {
		return storage.Holds(name, input)
	}
	if len(old) > 0 && !replace {
		return storage.Exists(name)
	}
	return nil
}

func (f folder) Put(ctx context.Context, name string, content []byte) error {
	m := f.store
	return m.do(ctx, func() error {
		if m.objects[f.key()] == nil {
			return fmt.Errorf("%s is not a draft", f.draft)
		}
		m.made++
		m.objects[f.draft+"/"+name] = &object{store: m, target: name, number: m.made, bytes: bytes.Clone(content)}
		return nil
	})
}

func (f folder) Get(ctx context.Context, name string) ([]byte, error) {
	o, err := f.store.find(ctx, f.draft+"/"+name)
	if err != nil {
		return nil, err
	}
	return bytes.Clone(o.bytes), nil
}

func (f folder) Commit(ctx context.Context, _ bool) error {
	m, place := f.store, f.how.Place(f.target)
	return m.do(ctx, func() error {
		made := m.below(path.Join(f.draft, f.how.Files))
		delete(made, storage.MarkFile)
		same := maps.EqualFunc(made, m.below(place), func(a, b *object) bool { return bytes.Equal(a.bytes, b.bytes) })
		if err := m.checkFolder(f.target, &f.how, f.how.Replace || same); err != nil {
			return err
		}
		m.removeAll(place)
		for name, o := range made {
			m.objects[place+"/"+name] = o
		}
		if f.how.Files != "" {
			m.objects[f.target] = m.objects[f.draft+"/"+f.how.Roots[0]]
		}
		m.removeAll(f.draft)
		return nil
	})
}

func (f folder) Abort(context.Context) {
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	f.store.removeAll(f.draft)
}

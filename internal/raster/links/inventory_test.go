package links

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// Folders of an inventory, on a disk, in a store and on the web. No request leaves the process.
const onDisk, inBucket, onWeb = "/in/z/", "s3://bucket/z/", "https://web.invalid/z/"

// inventory is a store in memory, in which a test can change one fact of a file at a time.
type inventory struct {
	storage.Store
	open, listings atomic.Int32

	mu     sync.Mutex
	files  map[string]entry
	faults map[string]error // by a verb and a name, such as "open /in/z/0.1"
}

type entry struct {
	storage.Info
	content string
	opened  *storage.Info // what Open finds, if the file was restored after that
}

// zarrInventory has a Zarr with the chunks 0.0, 0.1 and so on.
func zarrInventory(folder string, chunks int) *inventory {
	v := new(inventory)
	v.put(folder+".zarray", array)
	for i := range chunks {
		v.put(fmt.Sprint(folder, "0.", i), fmt.Sprint("chunk ", i))
	}
	return v
}

func (v *inventory) put(name, content string) {
	v.change(name, func(e *entry) {
		*e = entry{Info: storage.Info{Name: name, Size: int64(len(content))}, content: content}
		e.ModTime = then.UnixNano()
		if storage.IsAddress(name) {
			e.Tag = "1"
		} else {
			e.Boot, e.Inode, e.ChangeTime = "head", uint64(len(v.files)+1), e.ModTime
		}
	})
}

// change edits a file. One that loses its name is removed.
func (v *inventory) change(name string, edit func(*entry)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.files == nil {
		v.files = make(map[string]entry)
	}
	e := v.files[name]
	edit(&e)
	delete(v.files, name)
	if e.Name != "" {
		v.files[e.Name] = e
	}
}

func (v *inventory) changeAll(edit func(*entry)) {
	for _, name := range v.names() {
		v.change(name, edit)
	}
}

func (v *inventory) remove(name string) { v.change(name, func(e *entry) { e.Name = "" }) }

// fail makes one kind of call fail. nil repairs the store.
func (v *inventory) fail(call string, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.faults = map[string]error{call: err}
}

func (v *inventory) names() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Sorted(maps.Keys(v.files))
}

func (v *inventory) look(verb, name string) (entry, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.faults[verb+" "+name]; err != nil {
		return entry{}, err
	}
	e, ok := v.files[name]
	if !ok {
		e, ok = v.files[storage.Clean(name)]
	}
	if !ok {
		return e, fs.ErrNotExist
	}
	return e, nil
}

func (v *inventory) Describe(_ context.Context, name string) (storage.Info, error) {
	e, err := v.look("describe", name)
	return e.Info, err
}

func (v *inventory) Open(_ context.Context, name string) (storage.Object, error) {
	e, err := v.look("open", name)
	if err != nil {
		return nil, err
	}
	v.open.Add(1)
	return inventoried{anywhere.InMemory([]byte(e.content), *cmp.Or(e.opened, &e.Info)), v, name}, nil
}

func (v *inventory) Find(_ context.Context, folder string, takes func(string, bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		v.listings.Add(1)
		for _, name := range v.names() {
			below, taken := strings.CutPrefix(name, folder)
			parts := strings.Split(below, "/")
			for i, part := range parts {
				taken = taken && takes(part, i < len(parts)-1)
			}
			if !taken {
				continue
			}
			if e, err := v.look("list", name); !yield(e.Info, err) || err != nil {
				return
			}
		}
	}
}

// inventoried is an open file of an inventory.
type inventoried struct {
	storage.Object
	store *inventory
	name  string
}

func (o inventoried) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if _, err := o.store.look("read", o.name); err != nil {
		return 0, err
	}
	return o.Object.ReadAt(ctx, at, bufs...)
}

func (o inventoried) Stat(ctx context.Context) (storage.Info, error) {
	if _, err := o.store.look("stat", o.name); err != nil {
		return storage.Info{}, err
	}
	return o.Object.Stat(ctx)
}

func (o inventoried) Close() error {
	o.store.open.Add(-1)
	return nil
}

func (v *inventory) survey(t *testing.T, root string, behind ...string) *Set {
	t.Helper()
	s, err := Survey(t.Context(), v, root, behind...)
	if s == nil {
		t.Fatal("no references: ", err)
	}
	return s
}

// onRank returns a Set as another process receives it.
func onRank(t *testing.T, s *Set) *Set {
	text, err := json.Marshal(s)
	must(t, err)
	received := new(Set)
	must(t, json.Unmarshal(text, received))
	return received
}

// openError returns the error of opening one of an image's files.
func openError(t *testing.T, s *Set, from storage.Store, name string) error {
	o, err := s.Offer(from).Open(t.Context(), name)
	if err == nil {
		o.Close()
	}
	return err
}

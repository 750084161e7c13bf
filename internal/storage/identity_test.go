package storage_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

func identify(t *testing.T, path, key string) storage.Identity {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	id, err := storage.Identify(local.Read(t.Context(), f), []byte(key))
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// elsewhere returns the identity that another machine would find.
func elsewhere(id storage.Identity) storage.Identity {
	id.Boot, id.Device, id.Inode = "another machine's", id.Device+1, id.Inode+1
	return id
}

func TestIdentity(t *testing.T) {
	dir := t.TempDir()
	data := bytes.Repeat([]byte("0123456789abcdef"), 4096)
	name := func(n string) string { return filepath.Join(dir, n) }
	then := time.Unix(1000, 7)
	for n, b := range map[string][]byte{"a": data, "copy": data, "edited": bytes.ToUpper(data), "longer": append(data, 1), "empty": nil, "small": data[:10]} {
		if err := errors.Join(os.WriteFile(name(n), b, 0o666), os.Chtimes(name(n), then, then)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Link(name("a"), name("hard")); err != nil {
		t.Fatal(err)
	}
	a := identify(t, name("a"), "key")
	for n, want := range map[string]struct{ here, elsewhere bool }{
		"a": {true, true}, "hard": {true, true}, "copy": {false, true}, "edited": {false, false}, "longer": {false, false}, "empty": {false, false},
	} {
		id := identify(t, name(n), "key")
		if a.Same(id) != want.here || id.Same(a) != want.here {
			t.Errorf("%s on the same machine: not %t", n, want.here)
		}
		if a.Same(elsewhere(id)) != want.elsewhere || elsewhere(id).Same(a) != want.elsewhere {
			t.Errorf("%s on another machine: not %t", n, want.elsewhere)
		}
	}
	if a.Same(elsewhere(identify(t, name("a"), "another key"))) {
		t.Error("the identity does not depend on the key")
	}
	for _, n := range []string{"empty", "small"} {
		if id := identify(t, name(n), "key"); !id.Same(elsewhere(id)) {
			t.Errorf("%s is not the same elsewhere", n)
		}
	}
	b, err := json.Marshal(a)
	if err != nil {
		t.Fatal(err)
	}
	var back storage.Identity
	if err := json.Unmarshal(b, &back); err != nil || !back.Same(a) || !elsewhere(back).Same(a) {
		t.Errorf("lost in JSON: %v", err)
	}
}

// On another machine, files with the same content are distinguished by their modification time.
func TestIdentityByTime(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	if err := os.WriteFile(path, []byte("x"), 0o666); err != nil {
		t.Fatal(err)
	}
	before := identify(t, path, "key")
	if err := os.Chtimes(path, time.Unix(5, 0), time.Unix(5, 0)); err != nil {
		t.Fatal(err)
	}
	if before.Same(elsewhere(identify(t, path, "key"))) {
		t.Error("the identity does not depend on the time")
	}
}

// Small files are sampled completely: one different byte distinguishes them, even if size and time
// agree.
func TestIdentityByContent(t *testing.T) {
	then := time.Unix(1000, 0)
	path := filepath.Join(t.TempDir(), "a")
	for _, size := range []int{1, 100, 4096, 4096 + 1, 32 * 4096} {
		data := bytes.Repeat([]byte{7}, size)
		var before storage.Identity
		for i, at := range []int{-1, 0, size / 2, size - 1} {
			b := bytes.Clone(data)
			if at >= 0 {
				b[at]++
			}
			if err := errors.Join(os.WriteFile(path, b, 0o666), os.Chtimes(path, then, then)); err != nil {
				t.Fatal(err)
			}
			id := identify(t, path, "key")
			id.Boot = "" // as on a system without boot IDs
			if i == 0 {
				before = id
			} else if before.Same(id) {
				t.Errorf("files of %d bytes that differ at byte %d are taken for the same", size, at)
			}
			if !id.Same(id) {
				t.Error("a file differs from itself")
			}
		}
	}
}

func TestEachFieldOfAnIdentityCounts(t *testing.T) {
	onDisk := storage.Identity{Size: 9, Sample: []byte{1}, Version: storage.Version{Boot: "boot", Device: 1, Inode: 2, ModTime: 3}}
	for what, c := range map[string]struct {
		change          func(*storage.Identity)
		here, elsewhere bool
	}{
		"size":   {change: func(id *storage.Identity) { id.Size++ }},
		"sample": {change: func(id *storage.Identity) { id.Sample = []byte{2} }},
		"device": {change: func(id *storage.Identity) { id.Device++ }, elsewhere: true},
		"inode":  {change: func(id *storage.Identity) { id.Inode++ }, elsewhere: true},
		"time":   {change: func(id *storage.Identity) { id.ModTime++ }, here: true},
	} {
		other := onDisk
		c.change(&other)
		if onDisk.Same(other) != c.here || onDisk.Same(elsewhere(other)) != c.elsewhere {
			t.Errorf("another %s: want %t on this machine, and %t on another", what, c.here, c.elsewhere)
		}
	}
}

// described is an object with a given description, which notes where it is read.
type described struct {
	storage.Object
	info                 storage.Info
	statError, readError error
	places               []int64
}

func (d *described) Stat(context.Context) (storage.Info, error) { return d.info, d.statError }

func (d *described) ReadAt(_ context.Context, at int64, bufs ...[]byte) (int, error) {
	d.places = append(d.places, at)
	return len(bufs[0]), d.readError
}

func (d *described) identify(t *testing.T, key string) (storage.Identity, error) {
	return storage.Identify(storage.File{Context: t.Context(), Object: d}, []byte(key))
}

func TestInodesCountOnlyWithinAKnownBoot(t *testing.T) {
	a := storage.Identity{Version: storage.Version{Inode: 1, ModTime: 1}}
	b := storage.Identity{Version: storage.Version{Inode: 1, ModTime: 2}}
	if a.Same(b) {
		t.Error("files of two times are the same, perhaps on two machines")
	}
}

func TestIdentityAtAnAddressIsItsTag(t *testing.T) {
	var ids []storage.Identity
	for _, version := range []storage.Version{{Tag: "a", ModTime: 1}, {Tag: "a", ModTime: 2}, {Tag: "b", ModTime: 1}} {
		o := &described{info: storage.Info{Size: 9, Version: version}, readError: errors.New("the object was read")}
		id, err := o.identify(t, "key")
		must(t, err)
		ids = append(ids, id)
	}
	if !ids[0].Same(ids[1]) || ids[0].Same(ids[2]) {
		t.Errorf("%+v", ids)
	}
}

func TestSampleOfALargeFileIsScatteredByTheKey(t *testing.T) {
	const size = 1 << 30
	var earlier []int64
	for _, key := range []string{"a", "b"} {
		o := &described{info: storage.Info{Size: size}}
		_, err := o.identify(t, key)
		must(t, err)
		places := slices.Compact(slices.Sorted(slices.Values(o.places)))
		if len(places) != 32 || places[0] != 0 || places[31] < size/2 || places[31] >= size || slices.Equal(places, earlier) {
			t.Errorf("key %s: the sample is at %v", key, places)
		}
		earlier = places
	}
}

func TestUnreadableFileHasNoIdentity(t *testing.T) {
	for _, o := range []*described{{statError: syscall.EIO}, {info: storage.Info{Size: 9}, readError: syscall.EIO}} {
		if _, err := o.identify(t, "key"); !errors.Is(err, syscall.EIO) {
			t.Errorf("%+v: %v", o, err)
		}
	}
}

func TestEitherNumberShowsADisk(t *testing.T) {
	for version, want := range map[storage.Version]bool{{Device: 1}: true, {Inode: 1}: true, {ModTime: 1, Tag: "a"}: false} {
		if version.IsOnDisk() != want {
			t.Errorf("%+v: want %t", version, want)
		}
	}
}

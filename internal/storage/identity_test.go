package storage_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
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

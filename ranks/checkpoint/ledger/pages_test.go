package ledger

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"
)

// A page file is read as it was written, or ends with an error: after any damage or cut, under another name,
// and for another job.
func TestPageFile(t *testing.T) {
	dir, pages := t.TempDir(), [][]byte{[]byte("one"), []byte("two"), []byte("and three")}
	f := NewPageFile(dir, "a", JobID{1})
	size, err := f.Write(func(yield func([]byte, error) bool) {
		for i := 0; i < len(pages) && yield(pages[i], nil); i++ {
		}
	})
	sound, _ := os.ReadFile(f.Path)
	if err = errors.Join(err, SyncPageFiles([]PageFile{f, NewPageFile(dir, "removed", f.ID)})); err != nil || size != int64(len(sound)) {
		t.Fatal(size, err)
	}
	read := func(f PageFile, content []byte) error {
		if err := os.WriteFile(f.Path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		rest := pages
		for page, err := range f.Pages() {
			if err != nil {
				return err
			}
			if !bytes.Equal(page, rest[0]) {
				t.Fatalf("got the page %q", page)
			}
			rest = rest[1:]
		}
		if len(rest) > 0 {
			t.Fatalf("%d pages are missing without an error", len(rest))
		}
		return nil
	}
	if err := read(f, sound); err != nil {
		t.Fatal(err)
	}
	errs := []error{read(NewPageFile(dir, "b", f.ID), sound), read(PageFile{f.Path, JobID{2}}, sound)}
	for i := range sound {
		damaged := slices.Clone(sound)
		damaged[i] ^= 0x80
		errs = append(errs, read(f, damaged), read(f, sound[:i]))
	}
	for i, err := range errs {
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("case %d: %v", i, err)
		}
	}
}

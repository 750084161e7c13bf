package local

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"halorun/internal/files"
)

func TestSwapByCopy(t *testing.T) {
	draft := map[string]string{".d/root": "new", ".d/0/new": "new"}
	old := map[string]string{"a/root": "old", "a/0/old": "old"}
	placed := map[string]string{"a/root": "new", "a/0/new": "new"}

	for name, c := range map[string]struct {
		old              map[string]string
		replace, damaged bool
		want             error
	}{
		"a new folder":     {},
		"a replaced one":   {old: old, replace: true},
		"one that is kept": {old: old, want: fs.ErrExist},
		"a failed copy":    {damaged: true, want: syscall.ELOOP},
	} {
		dir, all := t.TempDir(), maps.Clone(draft)
		maps.Copy(all, c.old)
		for name, text := range all {
			path := filepath.Join(dir, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte(text), 0o666)); err != nil {
				t.Fatal(err)
			}
		}
		if c.damaged {
			if err := os.Symlink("missing", dir+"/.d/unreadable"); err != nil {
				t.Fatal(err)
			}
		}

		want := placed
		if c.want != nil {
			want = filesBelow(t, dir)
		}
		s := files.Swap{Draft: dir + "/.d", Folder: files.Move{From: dir + "/.d", To: dir + "/a"}, Replace: c.replace}
		if err := swapByCopy(s, []string{"root"}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
		if got := filesBelow(t, dir); !maps.Equal(got, want) {
			t.Errorf("%s: the files are %v, want %v", name, got, want)
		}
	}
}

// A copy that stops at any file has brought only those that should arrive before it.
func TestMetadataIsCopiedLast(t *testing.T) {
	order := []string{"z/chunk", "0/.zarray", "z/root", "root"}
	for stop, unreadable := range order {
		from, to := t.TempDir(), t.TempDir()
		for _, name := range order {
			path := filepath.Join(from, name)
			err := os.MkdirAll(filepath.Dir(path), 0o777)
			if name == unreadable {
				err = errors.Join(err, os.Symlink(path, path))
			} else {
				err = errors.Join(err, os.WriteFile(path, nil, 0o666))
			}
			if err != nil {
				t.Fatal(err)
			}
		}

		if err := copyEntries(from, to, []string{"root"}); !errors.Is(err, syscall.ELOOP) {
			t.Errorf("at %s: %v, want %v", unreadable, err, syscall.ELOOP)
		}
		got, want := slices.Sorted(maps.Keys(filesBelow(t, to))), slices.Sorted(slices.Values(order[:stop]))
		if !slices.Equal(got, want) {
			t.Errorf("at %s: the files are %v, want %v", unreadable, got, want)
		}
	}
}

// filesBelow returns the content of each file by its relative name.
func filesBelow(t *testing.T, dir string) map[string]string {
	all := make(map[string]string)
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			b, _ := os.ReadFile(filepath.Join(dir, name))
			all[name] = string(b)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

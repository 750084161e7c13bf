package local

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/storage"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func errorOf(_ any, err error) error { return err }

// tree has contents by name. A name with a final slash is an empty folder. A content that begins
// with "->" is a symbolic link, and "|" is a FIFO.
type tree map[string]string

// plant creates the tree in a new folder, and returns the real path of that.
func (tr tree) plant(t *testing.T) string {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	tr.addTo(t, dir)
	return dir
}

func (tr tree) addTo(t *testing.T, dir string) {
	for name, content := range tr {
		path := dir + "/" + name
		must(t, os.MkdirAll(filepath.Dir(path), 0o777))
		switch target, isLink := strings.CutPrefix(content, "->"); {
		case strings.HasSuffix(name, "/"):
		case isLink:
			must(t, os.Symlink(target, path))
		case content == "|":
			must(t, unix.Mkfifo(path, 0o666))
		default:
			must(t, os.WriteFile(path, []byte(content), 0o666))
		}
	}
}

func treeAt(t *testing.T, dir string) tree {
	found := tree{}
	must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		name := strings.TrimPrefix(path, dir+"/")
		if err != nil || path == dir {
			return err
		}
		delete(found, filepath.Dir(name)+"/")
		switch e.Type() {
		case fs.ModeDir:
			found[name+"/"] = ""
		case fs.ModeNamedPipe:
			found[name] = "|"
		case fs.ModeSymlink:
			target, _ := os.Readlink(path)
			found[name] = "->" + target
		default:
			content, _ := os.ReadFile(path)
			found[name] = string(content)
		}
		return nil
	}))
	return found
}

// check fails unless a folder has just this tree.
func (tr tree) check(t *testing.T, dir string) {
	t.Helper()
	if got := treeAt(t, dir); !maps.Equal(got, tr) {
		t.Errorf("the folder has %q, want %q", got, tr)
	}
}

func TestSameContent(t *testing.T) {
	long := strings.Repeat("x", 64<<10)
	dir := tree{
		"a": long + "1", "copy": long + "1", "last byte": long + "2", "first byte": "y" + long[1:] + "1", "shorter": long,
		"link": "->a", "folder/": "", "fifo": "|",
	}.plant(t)
	for name, want := range map[string]bool{
		"copy": true, "link": true,
		"last byte": false, "first byte": false, "shorter": false, "folder": false, "fifo": false, "missing": false,
	} {
		if SameContent(dir+"/a", dir+"/"+name) != want || SameContent(dir+"/"+name, dir+"/a") != want {
			t.Errorf("%s: want %t", name, want)
		}
	}
}

func TestFilesOfAnObject(t *testing.T) {
	dir := tree{
		"a.dzi": "1", "a_files/0/0": "22", "a_files/notes": "x", "lonely.dzi": "1", "headless_files/0/0": "22",
		"draft/root.dzi": "1", "draft/files/0/0": "22",
		"b_0_0.png": "333", "b_0_0.tif": "x", "b_0_0_0.png": "x", "broken_0_0.png": "->nothing",
	}.plant(t)
	for _, c := range []struct {
		name    string
		how     *storage.Folder
		isDraft bool
		sizes   []int64
		err     error
	}{
		{name: "a.dzi", how: withFront(), sizes: []int64{2, 1}},
		{name: "draft", how: withFront(), isDraft: true, sizes: []int64{2, 1}},
		{name: "b.png", how: loose(), sizes: []int64{3}},
		{name: "lonely.dzi", how: withFront(), err: fs.ErrNotExist},
		{name: "headless.dzi", how: withFront(), err: fs.ErrNotExist},
		{name: "broken.png", how: loose(), err: fs.ErrNotExist},
	} {
		all, err := Files(dir+"/"+c.name, c.how, c.isDraft)
		var sizes []int64
		for _, info := range all {
			sizes = append(sizes, info.Size)
		}
		if !errors.Is(err, c.err) || (err == nil && !slices.Equal(sizes, c.sizes)) {
			t.Errorf("%s: %+v, %v", c.name, all, err)
		}
	}
}

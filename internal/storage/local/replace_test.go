package local

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

func owns(name string) bool {
	return !strings.Contains(name, "notes") && !strings.HasSuffix(name, "only a file/")
}

func plainFolder() *storage.Folder {
	added := func(_ string, read func() []byte) string {
		return map[string]string{"annotated": "label"}[string(read())]
	}
	return &storage.Folder{Roots: []string{"root"}, Owns: owns, Added: added}
}

func withFront() *storage.Folder {
	return &storage.Folder{Roots: []string{"root.dzi"}, Files: "files", Owns: owns}
}

func loose() *storage.Folder {
	return &storage.Folder{Roots: []string{"root"}, Files: storage.Loose, Owns: owns}
}

func replacing(f *storage.Folder) *storage.Folder {
	f.Replace = true
	return f
}

// fillDraft begins an object of many files, and writes them.
func fillDraft(t *testing.T, name string, how *storage.Folder, files tree) (storage.Target, storage.FolderWriter) {
	t.Helper()
	target, err := Store{}.Create(t.Context(), name, storage.Options{Folder: how})
	must(t, err)
	w, err := Store{}.Write(t.Context(), target.Draft())
	must(t, err)
	t.Cleanup(func() { w.Close() })
	for file, content := range files {
		must(t, w.(storage.FolderWriter).Put(t.Context(), file, []byte(content)))
	}
	return target, w.(storage.FolderWriter)
}

func isKept(err error) bool {
	_, ok := errors.AsType[*storage.KeptError](err)
	return ok
}

func TestWhatIsNeverReplaced(t *testing.T) {
	for what, c := range map[string]struct {
		old    tree
		name   string
		how    *storage.Folder
		input  string
		isName bool // the name is refused, which only Create checks
	}{
		"a file":                {old: tree{"a": "mine"}, name: "a", how: plainFolder()},
		"another file in it":    {old: tree{"a/root": "", "a/z/notes": "mine"}, name: "a", how: plainFolder()},
		"a foreign subfolder":   {old: tree{"a/root": "", "a/0/only a file/": ""}, name: "a", how: plainFolder()},
		"another folder in it":  {old: tree{"a/root": "", "a/notes/": ""}, name: "a", how: plainFolder()},
		"no root":               {old: tree{"a/0/0": "mine"}, name: "a", how: plainFolder()},
		"a link in it":          {old: tree{"a/root": "", "a/0": "->root"}, name: "a", how: plainFolder()},
		"a link named DS_Store": {old: tree{"a/root": "", "a/.DS_Store": "->root"}, name: "a", how: plainFolder()},
		"an attribute":          {old: tree{"a/root": "", "a/z": "annotated"}, name: "a", how: plainFolder()},
		"the input":             {old: tree{"a/root": ""}, name: "a", how: plainFolder(), input: "a/"},
		"an input in it":        {old: tree{"a/root": "", "a/0/0": "", "in": "->a/0/0"}, name: "a", how: plainFolder(), input: "in"},
		"a folder as the front": {old: tree{"a.dzi/mine": ""}, name: "a.dzi", how: withFront()},
		"a file as the folder":  {old: tree{"a_files": "mine"}, name: "a.dzi", how: withFront()},
		"another extension":     {old: tree{}, name: "a.xml", how: withFront(), isName: true},
		"a link as the front":   {old: tree{"a.dzi": "->b.dzi", "b.dzi": ""}, name: "a.dzi", how: withFront(), isName: true},
		"a link as the folder":  {old: tree{"a_files": "->b", "b/": ""}, name: "a.dzi", how: withFront(), isName: true},
	} {
		t.Run(what, func(t *testing.T) {
			dir, how := tree{}.plant(t), replacing(c.how)
			name := dir + "/" + c.name
			if c.input != "" {
				how.Inputs = slices.Values([]string{dir + "/elsewhere", dir + "/" + c.input})
			}
			var earlier storage.Target
			if !c.isName {
				earlier, _ = fillDraft(t, name, how, tree{how.Roots[0]: "new", "files/0": "new"})
			}

			c.old.addTo(t, dir)
			if err := (Store{}).CheckWrite(t.Context(), name, how); !isKept(err) {
				t.Errorf("CheckWrite: %v", err)
			}
			if _, err := (Store{}).Create(t.Context(), name, storage.Options{Folder: how}); !isKept(err) {
				t.Errorf("Create: %v", err)
			}
			if earlier != nil {
				if err := earlier.Commit(t.Context(), false); !isKept(err) {
					t.Errorf("Commit: %v", err)
				}
				earlier.Abort(t.Context())
			}
			c.old.check(t, dir)
		})
	}
}

func TestProtectedVersionIsNotReplaced(t *testing.T) {
	for _, protected := range []string{"a.dzi", "a_files/0"} {
		dir := tree{"a.dzi": "old", "a_files/0/": ""}.plant(t)
		must(t, os.Chmod(dir+"/"+protected, 0o555))
		if unix.Access(dir+"/"+protected, unix.W_OK) == nil {
			testsample.Skip(t, "this user may write to any file")
		}
		if err := CheckFolder(dir+"/a.dzi", replacing(withFront())); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: %v", protected, err)
		}
	}
}

// The former version appears while the job runs.
func TestCommitOverAFormerVersion(t *testing.T) {
	folder, tiles := tree{"root": "1", "0/0": "1"}, tree{"root": "1", "loose/0_0": "1", "loose/0_1": "1"}
	result := tree{"a.png/root": "1", "a.png/0/0": "1"}
	for what, c := range map[string]struct {
		how        *storage.Folder
		draft, old tree
		want       tree // nil if the commit is refused
	}{
		"empty":            {plainFolder(), folder, tree{"a.png/": ""}, result},
		"equal":            {plainFolder(), folder, result, result},
		"another byte":     {plainFolder(), folder, tree{"a.png/root": "1", "a.png/0/0": "2"}, nil},
		"a further file":   {plainFolder(), folder, tree{"a.png/root": "1", "a.png/0/0": "1", "a.png/0/1": "1"}, nil},
		"a file is absent": {plainFolder(), folder, tree{"a.png/root": "1"}, nil},
		"seen in Finder":   {replacing(plainFolder()), folder, tree{"a.png/.DS_Store": "x"}, result},

		"loose and equal":  {loose(), tiles, tree{"a_0_1.png": "1"}, tree{"a_0_0.png": "1", "a_0_1.png": "1"}},
		"loose and other":  {loose(), tiles, tree{"a_0_0.png": "1", "a_0_1.png": "2"}, nil},
		"loose and larger": {loose(), tiles, tree{"a_0_0.png": "1", "a_9_9.png": "1"}, nil},
		"loose, replaced": {
			replacing(loose()), tiles, tree{"a_9_9.png": "2", "a_0_0.tif": "x", "a_0_0_0.png": "x", "a.png": "x"},
			tree{"a_0_0.png": "1", "a_0_1.png": "1", "a_0_0.tif": "x", "a_0_0_0.png": "x", "a.png": "x"},
		},
	} {
		t.Run(what, func(t *testing.T) {
			dir := tree{}.plant(t)
			target, _ := fillDraft(t, dir+"/a.png", c.how, c.draft)
			c.old.addTo(t, dir)
			err := target.Commit(t.Context(), false)
			if c.want == nil && isKept(err) {
				target.Abort(t.Context())
				c.old.check(t, dir)
				return
			}
			must(t, err, target.Commit(t.Context(), false))
			c.want.check(t, dir)
		})
	}
}

func TestLooseFilesAreReplacedOnlyOnRequest(t *testing.T) {
	name, again := tree{"a_0_0.png": ""}.plant(t)+"/a.png", loose()
	again.Again = true
	must(t, CheckFolder(name, replacing(loose())), CheckFolder(name, again))
	if err := CheckFolder(name, loose()); !isKept(err) {
		t.Error(err)
	}
}

func TestLooseCommitReportsWhatStays(t *testing.T) {
	dir := tree{"a_9_9.png/mine": "x"}.plant(t)
	target, _ := fillDraft(t, dir+"/a.png", replacing(loose()), tree{"root": "", "loose/0_0": "1"})
	if target.Commit(t.Context(), false) == nil {
		t.Error("two versions are mixed")
	}
	target.Abort(t.Context())
	tree{"a_9_9.png/mine": "x"}.check(t, dir)
}

func TestChangedDraftIsNotCommitted(t *testing.T) {
	for what, change := range map[string]func(draft string) error{
		"removed":         os.RemoveAll,
		"without a root":  func(draft string) error { return os.Remove(draft + "/root") },
		"a mark is stuck": func(draft string) error { return errors.Join(os.Remove(draft+"/"+storage.MarkFile), stuckMark(draft)) },
		"another folder": func(draft string) error {
			aside := t.TempDir() + "/aside"
			return errors.Join(os.Rename(draft, aside), os.Mkdir(draft, 0o777), os.WriteFile(draft+"/root", nil, 0o666))
		},
	} {
		dir := tree{"a/root": "old"}.plant(t)
		target, _ := fillDraft(t, dir+"/a", replacing(plainFolder()), tree{"root": "new", "0/0": "new"})
		must(t, change(target.Draft()))
		if target.Commit(t.Context(), false) == nil {
			t.Errorf("%s: it was committed", what)
		}
		tree{"root": "old"}.check(t, dir+"/a")
	}
}

// stuckMark puts a folder with content in the place of a draft's mark.
func stuckMark(draft string) error { return os.MkdirAll(draft+"/"+storage.MarkFile+"/x", 0o777) }

func TestCommitKeepsPermissionsAndDropsCheckpoints(t *testing.T) {
	dir := tree{"a/root": "old"}.plant(t)
	must(t, os.Chmod(dir+"/a", 0o710))
	target, _ := fillDraft(t, dir+"/a", replacing(plainFolder()), tree{"root": "new", storage.LedgerFolder + "/0": "x"})
	must(t, target.Commit(t.Context(), false))
	tree{"a/root": "new"}.check(t, dir)
	if st, err := os.Stat(dir + "/a"); err != nil || st.Mode().Perm() != 0o710 {
		t.Errorf("%v, %v", st, err)
	}
}

func TestFolderWriterStaysInItsDraft(t *testing.T) {
	ctx, dir := t.Context(), tree{}.plant(t)
	target, w := fillDraft(t, dir+"/a", plainFolder(), tree{"root": "a long result"})
	for _, name := range []string{"../b", "0/../../b", "/b", "", "root/b"} {
		if w.Put(ctx, name, nil) == nil {
			t.Errorf("%q was put", name)
		}
	}

	ended, cancel := context.WithCancel(ctx)
	cancel()
	for i, err := range []error{
		w.Put(ended, "late", nil), errorOf(w.Get(ended, "root")), w.Sync(ended), target.Commit(ended, false),
		errorOf(Store{}.Write(ended, target.Draft())), errorOf(Store{}.Describe(ended, dir)),
	} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("call %d: %v", i, err)
		}
	}

	must(t, w.Put(ctx, "root", []byte("short")), target.Commit(ctx, false))
	if w.Put(ctx, "0/0/late", nil) == nil {
		t.Error("a file was put after the commit")
	}
	tree{"a/root": "short"}.check(t, dir)
}

func TestDraftWithoutAMarkCannotBeWritten(t *testing.T) {
	dir := tree{}.plant(t)
	must(t, stuckMark(dir))
	if _, err := (Store{}).Write(t.Context(), dir); err == nil {
		t.Error("it was opened")
	}
}

func TestRemoveExisting(t *testing.T) {
	dir := tree{"0/a": "", "0/b": "", "1/c": ""}.plant(t)
	must(t, RemoveExisting(dir, slices.Values([]string{"0/missing", "0/a"})))
	for folder, name := range map[string]string{dir: "1", dir + "/missing": "a"} {
		if RemoveExisting(folder, slices.Values([]string{name})) == nil {
			t.Errorf("%s in %s counts as removed", name, folder)
		}
	}
	tree{"0/b": "", "1/c": ""}.check(t, dir)
}

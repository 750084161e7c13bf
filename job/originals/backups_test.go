package originals

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/files/filestest"
)

// contents has the content of each name in a folder.
type contents map[string]string

func folderWith(t *testing.T, all contents) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	for name, content := range all {
		must(t, os.WriteFile(dir+"/"+name, []byte(content), 0o666))
	}
	return dir
}

func expectFiles(t *testing.T, dir string, want contents) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	got := make(contents)
	for _, e := range entries {
		b, _ := os.ReadFile(dir + "/" + e.Name())
		got[e.Name()] = string(b)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the folder has %v, want %v", got, want)
	}
}

func expectBackups(t *testing.T, k *Keeper, want ...string) {
	t.Helper()
	if backups, lost := k.Settle(); !slices.Equal(backups, want) || lost != nil {
		t.Errorf("Settle reports %q and %v, want %q", backups, lost, want)
	}
}

func TestEarlierBackupsAreNotOverwritten(t *testing.T) {
	for name, c := range map[string]struct {
		before contents
		backup string
	}{
		"the first":                {contents{}, "a~"},
		"the second":               {contents{"a~": "earliest"}, "a.~newest~"},
		"the third":                {contents{"a~": "earliest", "a.~newest~": "unrecognised result"}, "a.~newest~"},
		"beside numbered backups":  {contents{"a~": "earliest", "a.~1~": "one", "a.~2~": "two"}, "a.~newest~"},
		"the same as an older one": {contents{"a~": "original"}, "a~"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, k := folderWith(t, c.before), new(Keeper)
			must(t, replace(dir+"/a", "original"))
			k.Protect(dir+"/a", "", Result{})
			must(t, replace(dir+"/a", "result"))
			expectBackups(t, k, dir+"/"+c.backup)
			expectBackups(t, k)

			want := maps.Clone(c.before)
			want["a"], want[c.backup] = "result", "original"
			expectFiles(t, dir, want)
		})
	}
}

func TestBackupKeepsItsNumberIfItCannotBeRenamed(t *testing.T) {
	dir, k := folderWith(t, contents{"a": "original", "a~": "earliest"}), new(Keeper)
	k.Protect(dir+"/a", "", Result{})
	must(t, replace(dir+"/a", "result"), os.Mkdir(dir+"/a.~newest~", 0o700))
	expectBackups(t, k, dir+"/a.~1~")
}

func TestOriginalOutlastsTwoJobsAtOnce(t *testing.T) {
	dir, failed, finished := folderWith(t, contents{"a": "original"}), new(Keeper), new(Keeper)
	failed.Protect(dir+"/a", "", Result{})
	finished.Protect(dir+"/a", "", Result{})
	expectFiles(t, dir, contents{"a": "original", "a~": "original", "a.~1~": "original"})
	expectBackups(t, failed)
	must(t, replace(dir+"/a", "result"))
	expectBackups(t, finished, dir+"/a~")
	expectFiles(t, dir, contents{"a": "result", "a~": "original"})
}

func TestOriginalReturnsIfNothingHasReplacedIt(t *testing.T) {
	dir, k := folderWith(t, contents{"a": "original"}), new(Keeper)
	k.Protect(dir+"/a", "", Result{})
	must(t, os.Remove(dir+"/a")) // as on a file system without links
	expectBackups(t, k)
	expectFiles(t, dir, contents{"a": "original"})
}

func TestResultStaysIfItsBackupWasRemoved(t *testing.T) {
	dir, k := folderWith(t, contents{"a": "original"}), new(Keeper)
	k.Protect(dir+"/a", "", Result{})
	must(t, replace(dir+"/a", "result"), os.Remove(dir+"/a~"))
	k.Settle()
	expectFiles(t, dir, contents{"a": "result"})
}

func TestTargetOfALinkIsProtected(t *testing.T) {
	dir, link, k := folderWith(t, contents{"a": "original"}), t.TempDir()+"/link", new(Keeper)
	must(t, os.Symlink(dir+"/a", link))
	k.Protect(link, "", Result{})
	must(t, replace(dir+"/a", "result"))
	expectBackups(t, k, dir+"/a~")
}

func TestWhatNeedsNoBackup(t *testing.T) {
	dir := folderWith(t, contents{"empty": "", "overwritten": "original"})
	must(t, os.MkdirAll(dir+"/folder/inner", 0o700), os.Symlink("missing", dir+"/link"))
	for _, name := range []string{"missing", "empty", "folder", "link"} {
		new(Keeper).Protect(dir+"/"+name, "", Result{})
	}
	(&Keeper{Overwrite: true}).Protect(dir+"/overwritten", "", Result{})
	expectFiles(t, dir, contents{"empty": "", "folder": "", "link": "", "overwritten": "original"})
}

func TestReadOnlyFileIsProtectedOnlyFromAUserWhoCanWriteIt(t *testing.T) {
	want := contents{"a": "original"}
	dir := folderWith(t, want)
	must(t, os.Chmod(dir+"/a", 0o400))
	if os.WriteFile(dir+"/a", []byte("original"), 0) == nil {
		want["a~"] = "original"
	}
	new(Keeper).Protect(dir+"/a", "", Result{})
	expectFiles(t, dir, want)
}

func TestReplacementWithoutABackupIsReported(t *testing.T) {
	longest := strings.Repeat("a", 255)
	for name, c := range map[string]struct {
		job  func(dir string) error
		lost int
	}{
		"replaced":     {job: func(dir string) error { return os.Rename(dir+"/draft", dir+"/"+longest) }, lost: 1},
		"not replaced": {job: func(string) error { return nil }},
		"removed":      {job: os.RemoveAll},
	} {
		dir, k := folderWith(t, contents{longest: "original", "draft": "result"}), new(Keeper)
		k.Protect(dir+"/"+longest, "", Result{})
		must(t, c.job(dir))
		backups, lost := k.Settle()
		if backups != nil || len(lost) != c.lost {
			t.Errorf("%s: Settle reports %q and %v", name, backups, lost)
		}
		for _, err := range lost {
			if !errors.Is(err, syscall.ENAMETOOLONG) {
				t.Errorf("%s: the reason is %v", name, err)
			}
		}
	}
}

func TestBackupIsReportedIfTheOriginalCannotReturn(t *testing.T) {
	dir, k := folderWith(t, contents{"a": "original"}), new(Keeper)
	k.Protect(dir+"/a", "", Result{})
	must(t, os.Remove(dir+"/a"), os.Chmod(dir, 0o500))
	defer os.Chmod(dir, 0o700)
	backups, _ := k.Settle()
	if _, err := os.Stat(dir + "/a~"); (err == nil) != (len(backups) == 1) {
		t.Errorf("Settle reports %q; the backup: %v", backups, err)
	}
}

func TestNameThatAnotherJobHasJustFreedDoesNotMoveTheOriginal(t *testing.T) {
	dir := folderWith(t, contents{"a": "original", "a~": "original"})
	filestest.Elsewhere(t, dir+"/a~", func() error { return os.Remove(dir + "/a~") })
	new(Keeper).Protect(dir+"/a", "", Result{})
	expectFiles(t, dir, contents{"a": "original", "a.~1~": "original"})
}

func TestCopyOfInputNeedsNoBackupWhileInputStays(t *testing.T) {
	for name, c := range map[string]struct {
		input     string
		meanwhile func(dir string) error
		want      contents
	}{
		"a copy":      {"in", func(string) error { return nil }, contents{"a": "result", "in": "original"}},
		"in place":    {"a", func(string) error { return nil }, contents{"a": "result", "a~": "original", "in": "original"}},
		"was removed": {"in", func(dir string) error { return os.Remove(dir + "/in") }, contents{"a": "result", "a~": "original"}},
	} {
		t.Run(name, func(t *testing.T) {
			dir, k := folderWith(t, contents{"a": "original", "in": "original"}), new(Keeper)
			k.Protect(dir+"/a", dir+"/"+c.input, Result{})
			must(t, replace(dir+"/a", "result"), c.meanwhile(dir))
			k.Settle()
			expectFiles(t, dir, c.want)
		})
	}
}

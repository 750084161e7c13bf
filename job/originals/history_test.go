package originals

import (
	"bytes"
	"errors"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files/filestest"
	"halorun/internal/platform"
)

// finish ends a job that has written some results.
func finish(history string, results ...string) {
	k := &Keeper{History: History{Folder: history}}
	for _, path := range results {
		k.Wrote(path)
	}
	k.Settle()
}

func knows(history, path string) bool { return !(&History{Folder: history}).since(path).IsZero() }

func TestMarkCountsUntilTheResultChanges(t *testing.T) {
	then := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		content   string
		changed   time.Time
		protected bool
	}{
		"unchanged":  {"result", then, false},
		"other time": {"edited", then.Add(time.Hour), true},
		"other size": {"an edited result", then, true},
	} {
		path := folderWith(t, contents{"a": "result"}) + "/a"
		hasMarks := unix.Setxattr(path, "user.test", []byte{1}, 0) == nil
		must(t, os.Chtimes(path, then, then))
		finish(t.TempDir(), path)
		must(t, os.WriteFile(path, []byte(c.content), 0), os.Chtimes(path, c.changed, c.changed))

		new(Keeper).Protect(path)
		if _, err := os.Stat(path + "~"); (err == nil) != (c.protected || !hasMarks) {
			t.Errorf("%s: the backup: %v", name, err)
		}
	}
}

func TestRewrittenResultNeedsNoBackup(t *testing.T) {
	dir, history := folderWith(t, contents{"a": "result", "b": "original"}), t.TempDir()+"/new"
	finish(history, dir+"/a")
	must(t, os.WriteFile(dir+"/a", []byte("optimised"), 0))
	k := &Keeper{History: History{Folder: history}}
	k.Protect(dir + "/a")
	k.Protect(dir + "/b")
	expectFiles(t, dir, contents{"a": "optimised", "b": "original", "b~": "original"})
}

func TestOlderFileInThePlaceOfAResultGetsABackupOfItsOwn(t *testing.T) {
	want := contents{"a": "original", "a~": "earliest", "a.~newest~": "newest"}
	dir := folderWith(t, want)
	born := platform.BirthTime(dir + "/a")
	k := &Keeper{History: History{Older: func(string) time.Time { return born.Add(time.Hour) }}}
	k.Protect(dir + "/a")
	must(t, replace(dir+"/a", "result"))
	k.Settle()

	want["a"] = "result"
	if born.Unix() > 0 { // otherwise the file system does not know the age
		want["a.~1~"] = "original"
	}
	expectFiles(t, dir, want)
}

func TestHistoryKnowsOnlyFilesThatWereWritten(t *testing.T) {
	dir, history := folderWith(t, contents{"a": "result", "b": "result", "c": "original"}), t.TempDir()
	must(t, os.Mkdir(dir+"/folder", 0o700), os.Symlink("b", dir+"/link"), os.Symlink(".", dir+"/alias"))
	finish(history, dir+"/alias/a", dir+"/folder", dir+"/missing")
	finish(history, dir+"/link")
	for name, want := range map[string]bool{"a": true, "b": true, "c": false, "folder": false, "folder/a": false, "missing": false} {
		if got := knows(history, dir+"/"+name); got != want {
			t.Errorf("%s is known: %t", name, got)
		}
	}
}

func TestUnusableHistoryCostsOnlyABackup(t *testing.T) {
	dir := folderWith(t, contents{"a": "result", "history": "a file"})
	finish(dir+"/history", dir+"/a")
	must(t, replace(dir+"/a", "optimised"))
	(&Keeper{History: History{Folder: dir + "/history"}}).Protect(dir + "/a")
	expectFiles(t, dir, contents{"a": "optimised", "a~": "optimised", "history": "a file"})
}

func TestHistoryOutlastsTornWritesAndCompaction(t *testing.T) {
	for name, c := range map[string]struct{ copies, tornBytes, entriesAfter int }{
		"torn":                  {copies: 1, tornBytes: 5, entriesAfter: 2},
		"small":                 {copies: 63, entriesAfter: 64},
		"reaches 64 KiB":        {copies: 4095, entriesAfter: 2},
		"between powers of two": {copies: 5000, entriesAfter: 5001},
	} {
		dir, history := folderWith(t, contents{"a": "result", "b": "result"}), History{Folder: t.TempDir()}
		finish(history.Folder, dir+"/a")
		list, _ := history.keyOf(dir + "/a")
		path := history.pathOf(list)
		entry, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, append(bytes.Repeat(entry, c.copies), entry[:c.tornBytes]...), 0))
		if !knows(history.Folder, dir+"/a") {
			t.Errorf("%s: the list is not read", name)
		}

		finish(history.Folder, dir+"/b")
		for _, result := range []string{dir + "/a", dir + "/b"} {
			if since := history.since(result); !since.Equal(platform.BirthTime(result)) {
				t.Errorf("%s: %s is a result since %v", name, result, since)
			}
		}
		if b, _ := os.ReadFile(path); len(b) != c.entriesAfter*entryBytes {
			t.Errorf("%s: the list has %d bytes", name, len(b))
		}
	}
}

func TestResultInANewFolderOfAnotherHostIsNoted(t *testing.T) {
	dir, history := folderWith(t, nil), t.TempDir()
	filestest.Elsewhere(t, dir, func() error { return errors.Join(os.Mkdir(dir+"/new", 0o700), replace(dir+"/new/a", "result")) })
	finish(history, dir+"/new/a")
	if !knows(history, dir+"/new/a") {
		t.Error("the result is unknown")
	}
}

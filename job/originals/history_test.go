package originals

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/files/filestest"
	"halorun/internal/platform"
)

// finish ends a job that has written some results.
func finish(history string, results ...string) {
	k := &Keeper{History: History{Folder: history}}
	for _, path := range results {
		k.Wrote(path, pixelsOf(path))
	}
	k.Settle()
}

func knows(history, path string) bool { return (&History{Folder: history}).find(path) != Result{} }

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

		new(Keeper).Protect(path, "", Result{})
		if _, err := os.Stat(path + "~"); (err == nil) != (c.protected || !hasMarks) {
			t.Errorf("%s: the backup: %v", name, err)
		}
	}
}

const (
	result    = "P5 2 1 255\nab"
	optimised = "P5 2 1 9\n\x01\x02"
	other     = "P5 1 2 255\nab"
)

func TestWhatLiesUnderTheNameOfAResult(t *testing.T) {
	written := time.Unix(2e9, 7e8+123)
	for name, c := range map[string]struct {
		before, now string
		later       time.Duration
		isOriginal  bool
	}{
		"optimised":                 {before: result, now: optimised, later: time.Hour},
		"with its time":             {before: result, now: optimised},
		"with its time, in seconds": {before: result, now: optimised, later: -7e8 - 123},
		"with its time, as a float": {before: result, now: optimised, later: -123},
		"an older image":            {before: result, now: optimised, later: -time.Second / 10, isOriginal: true},
		"other pixels":              {before: result, now: other, later: time.Hour, isOriginal: true},
		"no image":                  {before: result, now: "a letter", later: time.Hour, isOriginal: true},
		"a tagged video":            {before: mp4(4), now: mp4(4) + "title", later: time.Hour},
		"another video":             {before: mp4(4), now: mp4(6), later: time.Hour, isOriginal: true},
		"an edited table":           {before: "a,b", now: "a,c", later: time.Hour, isOriginal: true},
		"a table without its mark":  {before: "a,b", now: "a,b"},
	} {
		path, history := folderWith(t, contents{"a": c.before})+"/a", t.TempDir()+"/new"
		must(t, os.Chtimes(path, written, written))
		finish(history, path)
		must(t, replace(path, c.now), os.Chtimes(path, written, written.Add(c.later)))

		for by, k := range map[string]*Keeper{"history": {History: History{Folder: history}}, "record": {}} {
			recorded := (&History{Folder: history}).find(path)
			k.Protect(path, "", map[string]Result{"record": recorded}[by])
			if err := os.Remove(path + "~"); (err == nil) != c.isOriginal {
				t.Errorf("%s, by the %s: the backup: %v", name, by, err)
			}
		}
	}
}

// A result has the date of its input, and optimisers keep that or set the present.
func TestKeptDateDoesNotExcuseLaterOnes(t *testing.T) {
	kept := time.Unix(1e9, 0)
	for written, isOriginal := range map[time.Time]bool{kept: false, kept.Add(time.Hour): true, time.Now().Add(time.Hour): false} {
		path, history := folderWith(t, contents{"a": result})+"/a", t.TempDir()
		must(t, os.Chtimes(path, kept, kept))
		finish(history, path)
		must(t, replace(path, optimised), os.Chtimes(path, written, written))

		(&Keeper{History: History{Folder: history}}).Protect(path, "", Result{})
		if _, err := os.Stat(path + "~"); (err == nil) != isOriginal {
			t.Errorf("a file of %v: the backup: %v", written, err)
		}
	}
}

// mp4 returns the boxes that give a video its width.
func mp4(width byte) string {
	header := make([]byte, 84)
	header[77], header[81] = width, 2
	return "\x00\x00\x00\x08free\x00\x00\x00\x6cmoov\x00\x00\x00\x64trak\x00\x00\x00\x5ctkhd" + string(header)
}

// Release 0.4.0 has noted only when a result was created.
func TestNextResultDecidesWhatAnEarlierReleaseLeavesOpen(t *testing.T) {
	then := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		now, next        string
		written, ofInput time.Time // zero leaves the present
		isOriginal       bool
	}{
		"optimised":               {now: optimised, next: result},
		"with the date of INPUT":  {now: optimised, next: result, written: then, ofInput: then},
		"another width":           {now: other, next: result, isOriginal: true},
		"restored with its date":  {now: optimised, next: result, written: then, isOriginal: true},
		"a table that was edited": {now: "a,b", next: "a,c", isOriginal: true},
	} {
		t.Run(name, func(t *testing.T) {
			dir, input, history := folderWith(t, contents{"a": c.now}), folderWith(t, contents{"in": "input"})+"/in", History{Folder: t.TempDir()}
			st, err := os.Stat(dir + "/a")
			must(t, err)
			list, key, _ := history.keyOf(dir + "/a")
			created := cmp.Or(platform.BirthTime(dir+"/a").UnixNano(), st.ModTime().UnixNano())
			must(t, os.WriteFile(history.pathOf(list), appendPair(nil, key, created), 0o600))
			must(t, os.Chtimes(dir+"/a", c.written, c.written), os.Chtimes(input, c.ofInput, c.ofInput))

			k := &Keeper{History: History{Folder: history.Folder}}
			k.Protect(dir+"/a", input, Result{})
			must(t, replace(dir+"/a", c.next))
			k.Settle()
			want := contents{"a": c.next}
			if c.isOriginal {
				want["a~"] = c.now
			}
			expectFiles(t, dir, want)
		})
	}
}

func TestOlderFileInThePlaceOfAResultGetsABackupOfItsOwn(t *testing.T) {
	want := contents{"a": "original", "a~": "earliest", "a.~newest~": "newest"}
	dir := folderWith(t, want)
	born := platform.BirthTime(dir + "/a")
	k := &Keeper{History: History{Older: func(string) files.Stamp { return files.Stamp{Created: born.Add(time.Hour).UnixNano()} }}}
	k.Protect(dir+"/a", "", Result{})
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
	(&Keeper{History: History{Folder: dir + "/history"}}).Protect(dir+"/a", "", Result{})
	expectFiles(t, dir, contents{"a": "optimised", "a~": "optimised", "history": "a file"})
}

func TestHistoryOutlastsTornWritesAndCompaction(t *testing.T) {
	for name, c := range map[string]struct{ copies, tornBytes, resultsAfter int }{
		"torn":                  {copies: 1, tornBytes: 5, resultsAfter: 2},
		"small":                 {copies: 63, resultsAfter: 64},
		"reaches 64 KiB":        {copies: 1023, resultsAfter: 2},
		"between powers of two": {copies: 5000, resultsAfter: 5001},
	} {
		dir, history := folderWith(t, contents{"a": "result", "b": "result"}), History{Folder: t.TempDir()}
		finish(history.Folder, dir+"/a")
		list, _, _ := history.keyOf(dir + "/a")
		path := history.pathOf(list)
		entry, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, append(bytes.Repeat(entry, c.copies), entry[:c.tornBytes]...), 0))
		if !knows(history.Folder, dir+"/a") {
			t.Errorf("%s: the list is not read", name)
		}

		finish(history.Folder, dir+"/b")
		for _, result := range []string{dir + "/a", dir + "/b"} {
			if got := history.find(result); got.Size != int64(len("result")) {
				t.Errorf("%s: %s is known as %v", name, result, got)
			}
		}
		if b, _ := os.ReadFile(path); len(b) != 4*c.resultsAfter*entryBytes {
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

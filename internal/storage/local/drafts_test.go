package local

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"testing"

	"halorun/internal/files/filestest"
	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

const (
	someDraft = ".a.halorun-00000000"
	nextDraft = ".a.halorun-11111111"
	someWork  = ".halorun-00000000"
)

func nextID(string) string { return "11111111" }

// The path may come from a damaged description of a job.
func TestDiscardRemovesOnlyWhatIsOurs(t *testing.T) {
	for what, c := range map[string]struct {
		path       string
		ours, kept tree
	}{
		"a draft":               {path: someDraft, ours: tree{someDraft: ""}},
		"a folder's draft":      {path: someDraft + "-swap", ours: tree{someDraft + "/0/0": ""}},
		"a link as a draft":     {path: someDraft, ours: tree{someDraft: "->mine"}},
		"a visible name":        {path: someDraft[1:], kept: tree{someDraft[1:]: ""}},
		"a longer name":         {path: someDraft + "0", kept: tree{someDraft + "0": ""}},
		"another folder":        {path: "mine"},
		"a file as work":        {path: someWork, kept: tree{someWork: ""}},
		"a link as work":        {path: someWork, kept: tree{someWork: "->mine"}},
		"temporary files":       {path: someWork, ours: tree{someWork + "/1": "", someWork + "/" + someDraft + "/0": ""}},
		"a folder among them":   {path: someWork, ours: tree{someWork + "/1": ""}, kept: tree{someWork + "/mine/1": ""}},
		"a work folder":         {path: someWork, ours: tree{someWork + "/lock": "", someWork + "/1.zarr/0": "", someWork + "/1": ""}},
		"a draft in work":       {path: someWork, ours: tree{someWork + "/lock": "", someWork + "/" + someDraft + "/0": ""}},
		"another folder in it":  {path: someWork, ours: tree{someWork + "/lock": ""}, kept: tree{someWork + "/mine/1": ""}},
		"a path like a bucket":  {path: "s3://b/" + someDraft, kept: tree{"s3:/b/" + someDraft: ""}},
		"a link as work's lock": {path: someWork, kept: tree{someWork + "/lock": "->../mine/1", someWork + "/1": ""}},
	} {
		t.Run(what, func(t *testing.T) {
			kept := tree{"mine/1": "x"}
			maps.Copy(kept, c.kept)
			dir := kept.plant(t)
			c.ours.addTo(t, dir)
			t.Chdir(dir)
			Discard(c.path)
			kept.check(t, dir)
		})
	}
}

func TestDiscardOwnTakesAnyPathButNoAddress(t *testing.T) {
	dir := tree{"s3:/b/a": "", "chosen": "", someDraft + "/0": ""}.plant(t)
	t.Chdir(dir)
	for _, name := range []string{"s3://b/a", "chosen", someDraft} {
		DiscardOwn(name)
	}
	tree{"s3:/b/a": ""}.check(t, dir)
}

func TestIsolate(t *testing.T) {
	for what, c := range map[string]struct {
		before, after tree
		fails         bool
	}{
		"a file":        {before: tree{someDraft: "1"}, after: tree{someDraft: "1", nextDraft: "1"}},
		"half a copy":   {before: tree{someDraft: "12", nextDraft: "1"}, after: tree{someDraft: "12", nextDraft: "12"}},
		"a folder":      {before: tree{someDraft + "/0": "1"}, after: tree{nextDraft + "/0": "1"}},
		"a second time": {before: tree{nextDraft + "/0": "1"}, after: tree{nextDraft + "/0": "1"}},
		"no draft":      {before: tree{}, fails: true},
		"a link":        {before: tree{someDraft: "->mine", "mine": "1"}, fails: true},
		"no room":       {before: tree{someDraft: "1", nextDraft + "/0": "1"}, fails: true},
	} {
		t.Run(what, func(t *testing.T) {
			dir := c.before.plant(t)
			own, err := Store{}.Isolate(dir+"/"+someDraft, nextID)
			if (err != nil) != c.fails || (err == nil && own != dir+"/"+nextDraft) {
				t.Errorf("%s, %v", own, err)
			}
			if c.fails {
				c.after = c.before
			}
			c.after.check(t, dir)
		})
	}
	if _, err := (Store{}).Isolate(tree{"my-file": ""}.plant(t)+"/my-file", nextID); !errors.Is(err, storage.ErrNoDraft) {
		t.Errorf("another file: %v", err)
	}
}

func TestSeizedFileIsSafeFromItsFormerWriter(t *testing.T) {
	dir := tree{"a": "old", "link": "->a"}.plant(t)
	former, err := os.OpenFile(dir+"/a", os.O_WRONLY, 0)
	must(t, err)
	must(t, Seize(dir+"/a"), Seize(dir+"/missing"), errorOf(former.WriteString("bad")), former.Close())
	if err := Seize(dir + "/link"); err == nil {
		t.Error("a symbolic link was followed")
	}
	tree{"a": "old", "link": "->a"}.check(t, dir)

	blocked := tree{"a": "old", "b": "old", "b.new/x": "", "c": "->a", "c.new": "stale"}
	dir = blocked.plant(t)
	if err := Seize(dir + "/b"); !errors.Is(err, fs.ErrExist) || Seize(dir+"/c") == nil {
		t.Errorf("a file that was not copied counts as seized: %v", err)
	}
	blocked.check(t, dir)
}

func TestWorkFolderHasOneJobAtATime(t *testing.T) {
	dir := tree{}.plant(t)
	folder := storage.WorkFolder{Path: dir + "/" + someWork}
	first, err := OpenWork(folder)
	must(t, err)
	if _, err := OpenWork(folder); !errors.Is(err, storage.ErrLocked) {
		t.Errorf("a second job: %v", err)
	}
	Discard(folder.Path)
	first.Close()

	must(t, os.Chmod(folder.Path, 0o777))
	folder.Personal = true
	second, err := OpenWork(folder)
	must(t, err)
	if !first.Fresh || second.Fresh {
		t.Errorf("fresh: %t at first, then %t", first.Fresh, second.Fresh)
	}
	if st, err := os.Stat(folder.Path); err != nil || st.Mode().Perm() != 0o700 {
		t.Errorf("other users can enter a personal folder: %v", err)
	}
	second.Remove()
	tree{}.check(t, dir)
}

// Other users can guess the name of a work folder.
func TestPreparedWorkFolderIsRefused(t *testing.T) {
	for _, prepared := range []tree{
		{someWork: "->mine", "mine/": ""},
		{someWork: "a file"},
		{someWork + "/lock": "->../mine"},
	} {
		dir := prepared.plant(t)
		_, err := OpenWork(storage.WorkFolder{Path: dir + "/" + someWork, Personal: true})
		if err == nil || errors.Is(err, storage.ErrLocked) {
			t.Errorf("%q: %v", prepared, err)
		}
		prepared.check(t, dir)
	}
	if _, err := OpenWork(storage.WorkFolder{Path: t.TempDir() + "/missing/" + someWork}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("in a missing folder: %v", err)
	}
}

func TestWorkFolderOfAnotherUserIsRefused(t *testing.T) {
	dir := t.TempDir()
	if os.Chown(dir, os.Getuid()+1, -1) != nil {
		testsample.Skip(t, "this user cannot give a folder away")
	}
	if _, err := OpenWork(storage.WorkFolder{Path: dir, Personal: true}); err == nil {
		t.Error("it was opened")
	}
}

// Another job removes the file between the opening and the locking.
func TestLockOfARemovedFileDoesNotCount(t *testing.T) {
	for _, replaces := range []bool{false, true} {
		disturbed := func() (dir string) {
			dir = tree{}.plant(t)
			lock := dir + "/" + LockFile
			filestest.Elsewhere(t, lock, func() error {
				if err := os.Remove(lock); err != nil || !replaces {
					return err
				}
				return os.WriteFile(lock, nil, 0o600)
			})
			return dir
		}
		if _, err := OpenWork(storage.WorkFolder{Path: disturbed()}); !errors.Is(err, storage.ErrLocked) {
			t.Errorf("replaced %t: OpenWork: %v", replaces, err)
		}

		dir := disturbed()
		held, err := Store{}.Lock(t.Context(), dir, storage.LockOptions{})
		must(t, err)
		if !(Store{}).IsLocked(t.Context(), dir) {
			t.Errorf("replaced %t: the folder is open to a second owner", replaces)
		}
		must(t, held.Release())
	}
}

package store

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
	"halorun/ranks/checkpoint/journal"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func opened(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir)
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

// filled returns a store with a setting and two jobs. In job "half", image 0 is done and has a
// link, and image 1 waits. Job "done" has one image.
func filled(t *testing.T) *Store {
	t.Helper()
	s := opened(t, t.TempDir())
	must(t, errors.Join(s.Accept(newJob(t, s, "half", 2)), finish(s, "half", 0), s.Accept(newJob(t, s, "done", 1)), finish(s, "done", 0)))
	_, err := s.Share("half", 0, "secret")
	must(t, errors.Join(err, s.Set("ada", "k", []byte("1"))))
	return s
}

// contents returns all that a store knows.
func contents(s *Store) []any { return []any{s.Jobs(), s.Settings("ada")} }

// eachChange has a change of each kind for the store of filled. frees says that it deletes files.
var eachChange = map[string]struct {
	do    func(s *Store) error
	frees bool
}{
	"accept":       {do: func(s *Store) error { return s.Accept(&Job{ID: "new", Client: "ada", Key: "new"}) }},
	"finish":       {do: func(s *Store) error { return s.Finish("half", 1, Failed, End{}) }},
	"cancel":       {do: func(s *Store) error { return s.Cancel("half", End{}) }},
	"share":        {do: func(s *Store) error { _, err := s.Share("done", 0, "other"); return err }},
	"unshare":      {do: func(s *Store) error { return s.Unshare("half", 0) }},
	"set":          {do: func(s *Store) error { return s.Set("ada", "k", []byte("2")) }},
	"unset":        {do: func(s *Store) error { return s.Unset("ada", "k") }},
	"delete":       {do: func(s *Store) error { return s.Delete("half") }, frees: true},
	"delete image": {do: func(s *Store) error { return s.DeleteImage("half", 0) }, frees: true},
	"expire":       {do: func(s *Store) error { return s.Expire(time.Unix(3, 0)) }, frees: true},
}

// atStep calls f at the nth step from now on.
func atStep(s *Store, n int, f func()) {
	s.step = func() {
		if n--; n == 0 {
			f()
		}
	}
}

// A change that cannot be written or synced fails, and changes neither the memory nor the files.
func TestFailedChangeChangesNothing(t *testing.T) {
	s := filled(t)
	before := contents(s)
	for name, c := range eachChange {
		for step := 1; step <= 2; step++ { // before the record is appended, and before it is synced
			must(t, s.begin())
			s.failed = false
			if name == "accept" {
				atStep(s, step+1, func() { s.file.Close() }) // its first step syncs the inputs
			} else {
				atStep(s, step, func() { s.file.Close() })
			}
			if err := c.do(s); err == nil || errors.Is(err, ErrKey) {
				t.Errorf("%s with a failure at step %d: %v", name, step, err)
			}
			if now := contents(s); !reflect.DeepEqual(now, before) {
				t.Fatalf("%s with a failure at step %d leaves %v", name, step, now)
			}
			check(t, s, nil)
		}
	}
}

// On a full disk, only deletions succeed, and they last.
func TestFullDiskAllowsDeletions(t *testing.T) {
	testsample.Linux(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	must(t, err)
	defer full.Close()
	for name, c := range eachChange {
		s := filled(t)
		before := contents(s)
		s.log, err = journal.Open(full, journalID(s.number))
		must(t, err)
		if err := c.do(s); c.frees && err != nil || !c.frees && !errors.Is(err, unix.ENOSPC) {
			t.Errorf("%s: %v", name, err)
		}
		after := contents(s)
		if changed := !reflect.DeepEqual(after, before); changed != c.frees {
			t.Errorf("%s has changed the store: %v", name, changed)
		}
		s.Close()
		if restarted := contents(opened(t, s.dir)); !reflect.DeepEqual(restarted, after) {
			t.Errorf("%s: a restart makes %v of %v", name, restarted, after)
		}
	}
}

// The older journal stays until its copy is complete and synced.
func TestFailedCopyKeepsTheOlderJournal(t *testing.T) {
	const records = 3 // two jobs and a setting
	for step := 1; step <= 1+records; step++ {
		s := filled(t)
		before, older := contents(s), filepath.Join(s.dir, journalName(s.number))
		atStep(s, step, func() { s.file.Close() })
		if err := s.begin(); err == nil {
			t.Errorf("a failure at step %d is not noticed", step)
		}
		if _, err := os.Stat(older); err != nil {
			t.Errorf("after a failure at step %d: %v", step, err)
		}
		if now := contents(opened(t, s.dir)); !reflect.DeepEqual(now, before) {
			t.Errorf("a failure at step %d leaves %v", step, now)
		}
	}
}

// A former server takes a gap in the numbers for proof that it is the newest.
func TestJournalsAreDeletedWithoutGaps(t *testing.T) {
	s := opened(t, t.TempDir())
	must(t, s.begin())
	must(t, os.MkdirAll(filepath.Join(s.dir, journalName(1), "stays"), 0o700))
	err := s.begin()
	if all, _ := numbers(s.dir); err == nil || !slices.Equal(all, []int{1, 2, 3}) {
		t.Errorf("the journals are %v: %v", all, err)
	}
}

func TestFilesMustBeSafeBeforeTheirRecords(t *testing.T) {
	s := filled(t)
	before := contents(s)
	want := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, os.ErrNotExist) || !reflect.DeepEqual(contents(s), before) {
			t.Errorf("without %s: %v", what, err)
		}
	}
	j := newJob(t, s, "new", 3)
	must(t, os.Remove(s.Input("new", 2)))
	want("the last input", s.Accept(j))
	want("the result", s.Finish("half", 1, Done, End{Result: "missing"}))

	j = newJob(t, s, "new", 1)
	atStep(s, 1, func() { must(t, os.RemoveAll(filepath.Join(s.dir, inputs))) })
	want("the folder of inputs", s.Accept(j))

	must(t, os.Rename(filepath.Join(s.dir, results), filepath.Join(s.dir, "moved")))
	want("the folder of results", s.Finish("half", 1, Done, End{Result: "../moved/" + s.NewResult("half", 0)}))
}

// A server that cannot read all records must not start, since it would delete the files of their
// jobs.
func TestUnreadableJournalIsKept(t *testing.T) {
	for name, fault := range map[string]func(s *Store) error{
		"another form": func(s *Store) error { return s.log.Append([]byte(`{"job":1}`), recordOf(record{Job: "half"})) },
		"no file":      func(s *Store) error { return os.Symlink("missing", filepath.Join(s.dir, journalName(1))) },
		"a folder":     func(s *Store) error { return os.Mkdir(filepath.Join(s.dir, journalName(1)), 0o700) },
		"the newest":   func(s *Store) error { return os.Mkdir(filepath.Join(s.dir, journalName(3)), 0o700) },
	} {
		s := filled(t)
		must(t, s.begin()) // journal 2
		must(t, fault(s))
		s.Close()
		if _, err := Open(s.dir); err == nil {
			t.Errorf("%s: the server starts", name)
		}
		if _, err := Wait(t.Context(), s.dir, time.Hour); err == nil {
			t.Errorf("%s: a standby starts", name)
		}
		if _, err := os.Stat(filepath.Join(s.dir, journalName(2))); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		check(t, s, nil)
	}
}

func TestFileInPlaceOfAFolder(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, uploads), nil, 0o600))
	for _, dir := range []string{dir, filepath.Join(dir, uploads)} {
		if _, err := Open(dir); !errors.Is(err, unix.ENOTDIR) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

func TestServerKnowsThatItWasReplaced(t *testing.T) {
	s := opened(t, t.TempDir())
	own, next := filepath.Join(s.dir, journalName(1)), filepath.Join(s.dir, journalName(2))
	must(t, os.WriteFile(next, []byte("of another server"), 0o600))
	if err := s.begin(); !errors.Is(err, ErrReplaced) {
		t.Errorf("compacting: %v", err)
	}
	if b, err := os.ReadFile(next); string(b) != "of another server" {
		t.Errorf("the next journal has %q: %v", b, err)
	}

	must(t, errors.Join(os.Remove(own), os.Rename(next, filepath.Join(s.dir, journalName(3)))))
	if err := s.Beat(); !errors.Is(err, ErrReplaced) {
		t.Errorf("after two takeovers: %v", err)
	}
}

// A start deletes the files that no job needs, and the images whose results are missing.
func TestStartTidiesUp(t *testing.T) {
	s := filled(t)
	s.Close()
	others := []string{"journal-0", "journal--1", "journal-07", "journal-x", "journal-99999999999999999999", "7", uploads + "/a"}
	for _, name := range append(others, inputs+"/a", results+"/a", work+"/a") {
		must(t, os.WriteFile(filepath.Join(s.dir, name), nil, 0o600))
	}
	must(t, errors.Join(os.Remove(s.Result(s.NewResult("half", 0))), os.Remove(s.Result(s.NewResult("done", 0)))))

	s = opened(t, s.dir)
	check(t, s, nil)
	if all := s.Jobs(); len(all) != 1 || all[0].Images[0].State != Deleted || !s.Waits("half", 1) {
		t.Errorf("the jobs are %+v", all)
	}
	if j, _ := s.Linked("secret"); j != nil {
		t.Error("the link of a deleted image works")
	}
	if _, err := os.Stat(s.Work("a")); err == nil {
		t.Error("a temporary file stays")
	}
	for _, name := range others {
		if _, err := os.Stat(filepath.Join(s.dir, name)); err != nil {
			t.Error(err)
		}
	}
}

// Clients may delete a job while it is changed, so the journal can have records after its end.
func TestChangesOfADeletedJobDoNothing(t *testing.T) {
	s := filled(t)
	must(t, s.Delete("half"))
	before := contents(s)
	for _, name := range []string{"finish", "cancel", "unshare", "delete", "delete image"} {
		must(t, eachChange[name].do(s))
	}
	if j, next := s.Follow("half"); j != nil || next != nil || s.Waits("half", 1) || s.Waits("done", 0) {
		t.Error("an image that is deleted or done still waits")
	}
	must(t, s.log.Append(
		recordOf(record{Job: "half", From: 1, Images: []Image{{State: Failed}}}), recordOf(record{Job: "half", Link: new("late")}),
		recordOf(record{Job: "done", From: -1, Images: []Image{{State: Deleted}}}),
		recordOf(record{Job: "done", From: 2, Images: []Image{{}}})))
	s.Close()
	if now := contents(opened(t, s.dir)); !reflect.DeepEqual(now, before) {
		t.Errorf("the store has %v, want %v", now, before)
	}
}

func TestResultThatComesTooLateIsDeleted(t *testing.T) {
	s := filled(t)
	must(t, finish(s, "half", 0)) // again, with the same name
	must(t, errors.Join(s.Cancel("half", End{}), finish(s, "half", 1), s.Delete("done"), finish(s, "done", 0)))
	check(t, s, nil)
}

func TestLargeRecords(t *testing.T) {
	s := opened(t, t.TempDir())
	j := newJob(t, s, "a", maxBatch+1)
	must(t, s.Accept(j))
	must(t, s.Finish("a", maxBatch, Failed, End{Error: "x" + strings.Repeat("ä", journal.MaxRecord/2)}))
	if err := s.Set("ada", "k", []byte("{")); err == nil {
		t.Error("a setting that is not JSON is kept")
	}
	before := contents(s)
	s.Close()
	if !reflect.DeepEqual(contents(opened(t, s.dir)), before) {
		t.Error("a restart changes the job")
	}
}

func TestMadeFindsOnlyTheClientsOwnResult(t *testing.T) {
	s := opened(t, t.TempDir())
	must(t, s.Accept(newJob(t, s, "a", 3)))
	for i, end := range []End{{ETag: "x", Remarks: &Remarks{}}, {ETag: "x", Remarks: &Remarks{}}, {ETag: "older version"}} {
		end.Result = s.NewResult("a", i)
		must(t, errors.Join(os.WriteFile(s.Result(end.Result), nil, 0o600), s.Finish("a", i, Done, end)))
	}
	want := func(client, etag, want string) {
		t.Helper()
		if got, _ := s.Made(client, etag); got != want {
			t.Errorf("%s gets %q for %s, want %q", client, got, etag, want)
		}
	}
	want("bob", "x", "")
	want("ada", "y", "")
	want("ada", "older version", "")
	must(t, s.DeleteImage("a", 0))
	want("ada", "x", s.Result(s.NewResult("a", 1)))
	must(t, s.DeleteImage("a", 1))
	want("ada", "x", "")

	former := s.NewResult("a", 0)
	s.Close()
	if opened(t, s.dir).NewResult("a", 0) == former {
		t.Error("the ranks of two servers would write the same file")
	}
}

// A server that was replaced at any step of a write does not report success, since the new server
// may have read the journal before.
func TestTakeoverDuringAWriteIsNoticed(t *testing.T) {
	for step := range 4 {
		s := opened(t, t.TempDir())
		replace := func() { must(t, os.WriteFile(filepath.Join(s.dir, journalName(2)), nil, 0o600)) }
		atStep(s, step, replace)
		if step == 0 {
			replace()
		}
		if err := s.Set("ada", "k", []byte("1")); !errors.Is(err, ErrReplaced) {
			t.Errorf("step %d: %v", step, err)
		}
		if step == 0 && s.log.Bytes() > 0 {
			t.Error("a replaced server writes")
		}
	}
}

func TestJournalIsCompactedWhenItIsLarge(t *testing.T) {
	s := opened(t, t.TempDir())
	for i, size := range []int64{minCompact, 1} {
		s.compact = size
		must(t, s.Set("ada", "k", []byte("1")))
		if all, _ := numbers(s.dir); !slices.Equal(all, []int{1 + i}) {
			t.Errorf("with a limit of %d bytes, the journals are %v", size, all)
		}
	}
}

func TestKeyIsTakenBeforeItsJobIsWritten(t *testing.T) {
	s := opened(t, t.TempDir())
	atStep(s, 2, func() { // the first job is about to be written
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.keys) != 1 {
			t.Error("a job that is written at the same time could have the same key")
		}
	})
	must(t, s.Accept(&Job{ID: "a", Key: "k"}))
}

// Without room for a journal of its own, a server may start only if the former one has ended.
func TestLockOfTheNewestJournal(t *testing.T) {
	former := opened(t, t.TempDir())
	locks := func(number int) bool {
		s := &Store{dir: former.dir, number: number}
		defer s.Close()
		return s.lockNewest()
	}
	if locks(1) || locks(2) {
		t.Error("a journal that is in use or missing can be locked")
	}
	former.Close()
	if !locks(1) {
		t.Error("the journal of a server that has ended cannot be locked")
	}
}

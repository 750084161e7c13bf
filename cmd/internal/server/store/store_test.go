package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
	"halorun/ranks/checkpoint/journal"
)

// newJob writes the inputs of a job with some images.
func newJob(t *testing.T, s *Store, id string, images int) *Job {
	t.Helper()
	j := &Job{ID: id, Client: "ada", Created: time.Unix(1, 0).UTC(), Key: "key of " + id, Order: []byte(`{}`)}
	for i := range images {
		if err := os.WriteFile(s.Input(id, i), []byte(id), 0o600); err != nil {
			t.Fatal(err)
		}
		j.Images = append(j.Images, Image{Name: fmt.Sprint(i), State: Waiting})
	}
	return j
}

// finish writes an image's result and records it.
func finish(s *Store, id string, image int) error {
	name := s.NewResult(id, image)
	if err := os.WriteFile(s.Result(name), []byte(name), 0o600); err != nil {
		return err
	}
	return s.Finish(id, image, Done, End{Time: time.Unix(2, 0).UTC(), Result: name})
}

// check compares the store's jobs with those that it must have, and its files and indexes with its
// jobs. If want is nil, any jobs will do.
func check(t *testing.T, s *Store, want map[string]*Job) {
	t.Helper()
	if want == nil {
		want = make(map[string]*Job)
		for _, j := range s.Jobs() {
			want[j.ID] = j
		}
	}
	files, links, usage := 0, 0, Usage{}
	for _, j := range s.Jobs() {
		if !reflect.DeepEqual(j, want[j.ID]) {
			t.Fatalf("job %s is %+v, want %+v", j.ID, j, want[j.ID])
		}
		if s.WithKey("ada", j.Key) == nil {
			t.Fatalf("job %s has lost its key", j.ID)
		}
		for i, p := range j.Images {
			usage = usage.plus(p.usage(), 1)
			if at, n := s.Linked(p.Link); p.Link != "" && (at == nil || at.ID != j.ID || n != i) {
				t.Fatalf("the link of picture %d of job %s leads to picture %d of %+v", i, j.ID, n, at)
			}
			links += min(len(p.Link), 1)
			if p.State == Deleted || p.State == Failed {
				continue
			}
			path, content := s.Input(j.ID, i), j.ID
			if p.End != nil {
				path, content = s.Result(p.End.Result), p.End.Result
			}
			if b, err := os.ReadFile(path); err != nil || string(b) != content {
				t.Fatalf("picture %d of job %s: %q, %v", i, j.ID, b, err)
			}
			files++
		}
	}
	if len(s.Jobs()) != len(want) {
		t.Fatalf("%d jobs, want %d", len(s.Jobs()), len(want))
	}
	if one, all := s.Usage("ada"); one != usage || all != usage || len(s.links) != links {
		t.Fatalf("usage %+v, %+v, want %+v; %d links, want %d", one, all, usage, len(s.links), links)
	}
	inputs, _ := filepath.Glob(filepath.Join(s.dir, inputs, "*"))
	results, _ := filepath.Glob(filepath.Join(s.dir, results, "*"))
	if len(inputs)+len(results) != files {
		t.Fatalf("%d inputs and %d results, want %d together", len(inputs), len(results), files)
	}
}

var errKilled = errors.New("killed")

// TestKills kills the server between random steps. After each restart, everything that had succeeded
// is there, and an interrupted change has either happened or not.
func TestKills(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	dir := t.TempDir()
	left := 0 // steps until the next kill
	step := func() {
		left--
		if left == 0 {
			panic(errKilled)
		}
	}
	try := func(f func() error) (err error) {
		defer func() {
			if r := recover(); r != nil {
				err = r.(error)
			}
		}()
		return f()
	}
	have := make(map[string]*Job)
	var s *Store
	kills := 0
	for n := range 120 {
		if n%10 == 0 && s != nil {
			s.file.Close()
			s = nil
		}
		for s == nil { // a start can be killed, too
			left = random.IntN(60)
			if err := try(func() (err error) { s, err = take(dir, step); return err }); err != nil && err != errKilled {
				t.Fatal(err)
			}
			left = 0
		}
		check(t, s, have)
		s.compact = random.Int64N(20_000)
		left = random.IntN(25)
		id := fmt.Sprint("job", n)
		var err error
		want := make(map[string]*Job) // if the change has happened
		for id, j := range have {
			want[id] = j.clone()
		}
		switch ids := s.Jobs(); {
		case len(ids) == 0 || random.IntN(3) == 0:
			want[id] = newJob(t, s, id, 1+random.IntN(3))
			err = try(func() error { return s.Accept(want[id]) })
		case random.IntN(4) == 0:
			id = ids[random.IntN(len(ids))].ID
			delete(want, id)
			err = try(func() error { return s.Delete(id) })
		case random.IntN(5) == 0:
			id = ids[random.IntN(len(ids))].ID
			end := End{Time: time.Unix(3, 0).UTC(), Error: "cancelled"}
			for i := range want[id].Images {
				if p := &want[id].Images[i]; p.End == nil {
					p.State, p.End = Failed, &end
				}
			}
			err = try(func() error { return s.Cancel(id, end) })
		case random.IntN(3) == 0:
			id = ids[random.IntN(len(ids))].ID
			image := random.IntN(len(want[id].Images))
			switch p := &want[id].Images[image]; {
			case p.End != nil && random.IntN(3) == 0:
				*p = Image{State: Deleted, End: &End{Time: p.End.Time}}
				if want[id].allDeleted() {
					delete(want, id)
				}
				err = try(func() error { return s.DeleteImage(id, image) })
			case random.IntN(3) == 0:
				p.Link = ""
				err = try(func() error { return s.Unshare(id, image) })
			default:
				secret := fmt.Sprint("secret", n)
				if p.State == Done && p.Link == "" {
					p.Link = secret
				}
				err = try(func() error { _, err := s.Share(id, image, fmt.Sprint("secret", n)); return err })
			}
		default:
			id = ids[random.IntN(len(ids))].ID
			image := random.IntN(len(want[id].Images))
			if p := &want[id].Images[image]; p.End == nil {
				p.State, p.End = Done, &End{Time: time.Unix(2, 0).UTC(), Result: s.NewResult(id, image)}
				err = try(func() error { return finish(s, id, image) })
			} else {
				err = try(func() error { return s.Finish(id, image, Failed, End{}) }) // changes nothing
			}
		}
		left = 0
		switch {
		case err == nil:
			have = want
		case err == errKilled:
			kills++
			s.file.Close() // as the end of a process does
			if s, err = take(dir, nil); err != nil {
				t.Fatal(err)
			}
			s.step = step
			if now := s.Job(id); reflect.DeepEqual(now, want[id]) {
				have = want
			}
		default:
			t.Fatal(err)
		}
	}
	if kills < 10 {
		t.Errorf("only %d kills", kills)
	}
	s.file.Close()
}

// TestTakeover lets another server take over between random steps of a change. If the change
// succeeds nevertheless, the new server knows it. Later changes fail.
func TestTakeover(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range 30 {
		dir := t.TempDir()
		var second *Store
		left := 0
		first, err := take(dir, func() {
			left--
			if left == 0 {
				s, err := take(dir, nil)
				if err != nil {
					t.Fatal(err)
				}
				second = s
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		first.compact = random.Int64N(1000)
		left = 1 + random.IntN(8)
		accepted := first.Accept(newJob(t, first, "a", 2))
		if second == nil {
			first.Close()
			continue
		}
		if j := second.Job("a"); accepted == nil && (j == nil || len(j.Images) != 2) {
			t.Errorf("the new server has %+v of an accepted job", j)
		}
		if accepted != nil && !errors.Is(accepted, ErrReplaced) && !errors.Is(accepted, os.ErrNotExist) {
			t.Errorf("accept during a takeover: %v", accepted)
		}
		before, _ := os.ReadFile(second.file.Name())
		for name, err := range map[string]error{"beat": first.Beat(), "accept": first.Accept(&Job{ID: "b"}), "delete": first.write(nil)} {
			if !errors.Is(err, ErrReplaced) {
				t.Errorf("%s after a takeover: %v", name, err)
			}
		}
		if after, _ := os.ReadFile(second.file.Name()); !bytes.Equal(before, after) {
			t.Error("the former server has written to the journal")
		}
		first.Close()
		second.Close()
	}
}

// TestWait checks that a standby takes over when the server ends or is silent, and not before.
func TestWait(t *testing.T) {
	dir := t.TempDir()
	first, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir); !errors.Is(err, ErrServed) {
		t.Errorf("a second server: %v", err)
	}
	stop, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := Wait(stop, dir, time.Hour); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a standby beside a living server: %v", err)
	}
	second, err := Wait(t.Context(), dir, 20*time.Millisecond) // first does not call Beat
	if err != nil {
		t.Fatal(err)
	}
	if err := first.Beat(); !errors.Is(err, ErrReplaced) {
		t.Errorf("the silent server: %v", err)
	}
	first.Close()
	second.Close()
	third, err := Wait(t.Context(), dir, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	third.Close()
}

// TestExpire checks that only jobs that ended before the given time are deleted.
func TestExpire(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, id := range []string{"waiting", "half", "done"} {
		if err := s.Accept(newJob(t, s, id, 2)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(finish(s, "half", 0), finish(s, "done", 0), finish(s, "done", 1)); err != nil {
		t.Fatal(err)
	}
	if err := s.Expire(time.Unix(2, 0)); err != nil || len(s.Jobs()) != 3 {
		t.Errorf("%d jobs remain too early, %v", len(s.Jobs()), err)
	}
	_, next := s.Follow("done")
	if err := s.Expire(time.Unix(3, 0)); err != nil || len(s.Jobs()) != 2 {
		t.Errorf("%d jobs remain, %v", len(s.Jobs()), err)
	}
	<-next.C
}

// TestSuspendedClaim checks that a server cannot continue with a number that came free while it was
// suspended.
func TestSuspendedClaim(t *testing.T) {
	dir := t.TempDir()
	first, err := take(dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	var last *Store
	for range 3 {
		if last, err = take(dir, nil); err != nil {
			t.Fatal(err)
		}
		defer last.Close()
	}
	if err := first.begin(); !errors.Is(err, ErrReplaced) {
		t.Errorf("the suspended server: %v", err)
	}
	if err := last.Beat(); err != nil {
		t.Errorf("the newest server: %v", err)
	}
	first.Close()
}

// TestFailedClaim checks that a server continues after it could not claim the next number because
// too many files were open.
func TestFailedClaim(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	var before unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	free, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	enough := uint64(free.Fd()) + 1 // for the journal, but not for the folder, too
	free.Close()
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: enough, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	err = s.begin()
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if !errors.Is(err, unix.EMFILE) {
		t.Errorf("with too many open files: %v", err)
	}
	if err := errors.Join(s.Beat(), s.Accept(newJob(t, s, "a", 1))); err != nil {
		t.Errorf("later: %v", err)
	}
}

// TestWriteAfterError checks that the store continues after an error of the journal.
func TestWriteAfterError(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.file.Close() // every write fails
	if err := s.Accept(newJob(t, s, "a", 1)); err == nil {
		t.Error("accepted without a journal")
	}
	if err := s.Accept(newJob(t, s, "b", 1)); err != nil {
		t.Errorf("after an error: %v", err)
	}
	s.Close()
	if s, err = Open(dir); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if all := s.Jobs(); len(all) != 1 || all[0].ID != "b" {
		t.Errorf("%d jobs after a restart", len(all))
	}
}

// TestConcurrentChanges checks that changes that are written together are all kept, and that only one
// of two jobs with the same key is accepted.
func TestConcurrentChanges(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.compact = 1 // compacts after each write
	var keys atomic.Int64
	var all sync.WaitGroup
	for n := range 20 {
		id, twin := fmt.Sprint("job", n), newJob(t, s, fmt.Sprint("twin", n), 1)
		j := newJob(t, s, id, 2)
		twin.Key = "shared"
		all.Go(func() {
			if err := s.Accept(twin); err == nil {
				keys.Add(1)
			} else if !errors.Is(err, ErrKey) || os.Remove(s.Input(twin.ID, 0)) != nil {
				t.Error(err)
			}
		})
		all.Go(func() {
			if err := s.Accept(j); err != nil {
				t.Error(err)
				return
			}
			var images sync.WaitGroup
			do := func(change func() error) {
				images.Go(func() {
					if err := change(); err != nil {
						t.Error(err)
					}
				})
			}
			for i := range 2 {
				do(func() error { return finish(s, id, i) })
				do(func() error { _, err := s.Share(id, i, fmt.Sprint(id, i)); return err })
				do(func() error { _, err := s.Share(id, i, fmt.Sprint(id, i, "again")); return err })
				do(func() error { return s.Unshare(id, i) })
			}
			do(func() error { return s.Cancel(id, End{Time: time.Unix(2, 0).UTC()}) })
			if n%3 == 1 {
				do(func() error { return s.DeleteImage(id, 1) })
			}
			if n%3 == 0 { // at the same time
				if err := s.Delete(id); err != nil {
					t.Error(err)
				}
			}
			images.Wait()
		})
	}
	all.Wait()
	if keys.Load() != 1 {
		t.Errorf("%d jobs with the same key", keys.Load())
	}
	before := s.Jobs()
	check(t, s, nil) // indexes and files
	s.Close()
	if s, err = Open(dir); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if after := s.Jobs(); !reflect.DeepEqual(after, before) || len(after) != 14 {
		t.Errorf("%d jobs before a restart, %d after it, want 14", len(before), len(after))
	}
}

// TestFailedCompaction checks that a compaction that fails, as on a full disk, is not taken for a
// takeover, and that the store continues.
func TestFailedCompaction(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	s.jobs["huge"] = &Job{Key: strings.Repeat("x", journal.MaxRecord)} // cannot be copied
	s.compact = 1
	if err := s.Accept(newJob(t, s, "a", 1)); err != nil {
		t.Errorf("before the compaction: %v", err)
	}
	if err := s.Beat(); err != nil {
		t.Errorf("after the compaction: %v", err)
	}
	if _, err := Open(dir); !errors.Is(err, ErrServed) {
		t.Errorf("a second server: %v", err)
	}
	delete(s.jobs, "huge")
	if err := s.Accept(newJob(t, s, "b", 1)); err != nil {
		t.Errorf("after the compaction: %v", err)
	}
	s.Close()
	if s, err = Open(dir); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if len(s.Jobs()) != 2 {
		t.Errorf("%d jobs after a restart, want 2", len(s.Jobs()))
	}
}

// TestSnapshots checks that a job which a caller has never changes.
func TestSnapshots(t *testing.T) {
	s, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const images = 5
	if err := s.Accept(newJob(t, s, "a", images)); err != nil {
		t.Fatal(err)
	}
	var seen []*Job
	for i := range images {
		j := s.Job("a")
		seen = append(seen, j, s.Jobs()[0], s.WithKey("ada", j.Key))
		if err := finish(s, "a", i); err != nil {
			t.Fatal(err)
		}
	}
	for i, j := range seen {
		for n, p := range j.Images {
			if done := p.End != nil; done != (n < i/3) {
				t.Errorf("job %d: picture %d is done: %v", i, n, done)
			}
		}
	}
}

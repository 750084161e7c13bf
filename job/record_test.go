package job

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
)

// newTestRecord returns the record of a job in a temporary folder. Before each save, its disk waits
// for a value from hangs.
func newTestRecord(t *testing.T, hangs <-chan struct{}) *jobRecord {
	o := &Request{Checkpoint: Checkpoint{Mode: checkpoint.All, Root: t.TempDir()}}
	k := newRun(o.withDefaults(), nil).owner.newRecord()
	k.stepTimeout, k.job = time.Hour, &jobs.Job{ID: "01234567", Rows: 100}
	k.disk.save = func(j *jobs.Job, root string) error {
		<-hangs
		return j.Save(root)
	}
	return k
}

// A disk that hangs at the end of a job does not block the job. When it responds again, the lock is
// released, and only jobs that can be resumed keep their folder.
func TestDiskHangs(t *testing.T) {
	for _, c := range []struct {
		err       error
		resumable bool
	}{{nil, false}, {errors.New("failed"), true}} {
		hangs := make(chan struct{}, 1)
		k := newTestRecord(t, hangs)
		hangs <- struct{}{}
		k.begin(nil) // this save succeeds
		k.stepTimeout = time.Millisecond
		k.count(0, 50, 0, true)
		if got := k.end(c.err); got != c.resumable {
			t.Errorf("%v: resumable: %v", c.err, got)
		}
		if !k.Store.IsLocked(t.Context(), k.localFolder()) {
			t.Errorf("%v: the lock is free while the disk hangs", c.err)
		}
		close(hangs)
		folderLeft := func() bool {
			_, err := os.Stat(filepath.Join(k.Checkpoint.Root, k.job.ID))
			return err == nil
		}
		for began := time.Now(); k.Store.IsLocked(t.Context(), k.localFolder()) || folderLeft() != c.resumable; time.Sleep(time.Millisecond) { // both end in the background
			if time.Since(began) > time.Minute {
				t.Fatalf("%v: the lock is held: %v; the folder is left: %v", c.err, k.Store.IsLocked(t.Context(), k.localFolder()), folderLeft())
			}
		}
	}
}

// A job leaves nothing behind if it ends before its first save, or if the disk refuses to save it.
func TestNothingIsKept(t *testing.T) {
	free := make(chan struct{})
	close(free)
	k := newTestRecord(t, free)
	k.Checkpoint.Mode = checkpoint.Auto
	k.begin(nil)
	if k.isSaved() || k.end(errors.New("failed")) {
		t.Error("the job was saved")
	}
	k = newTestRecord(t, free)
	k.disk.save = func(*jobs.Job, string) error { return errors.New("no room") }
	k.begin(nil)
	k.count(0, 50, 0, true)
	if k.isSaved() || k.end(errors.New("failed")) {
		t.Error("the job was saved on a disk that refuses writes")
	}
	if entries, err := os.ReadDir(k.Checkpoint.Root); err != nil || len(entries) > 0 {
		t.Errorf("left are %v, %v", entries, err)
	}
}

// Only one attempt at a job can run at a time.
func TestOneAttemptAtATime(t *testing.T) {
	free := make(chan struct{})
	close(free)
	first := newTestRecord(t, free)
	second := newTestRecord(t, free)
	second.Checkpoint.Root = first.Checkpoint.Root
	if err := first.lock(); err != nil {
		t.Fatal(err)
	}
	if err := second.lock(); !errors.Is(err, jobs.ErrRuns) || Status(err) != StatusOptions {
		t.Errorf("the second attempt: %v", err)
	}
	first.end(nil)
	third := newTestRecord(t, free)
	third.Checkpoint.Root = first.Checkpoint.Root
	if err := third.lock(); err != nil {
		t.Error(err)
	}
	third.end(nil)
}

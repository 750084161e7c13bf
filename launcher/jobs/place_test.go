package jobs_test

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testfacts"
	"halorun/launcher/jobs"
)

// An old job is removed only together with its upload, wherever it is kept. Objects of other programs stay.
func TestUploadsGoWithTheirJob(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	s := remotetest.New(t, remotetest.S3)
	foreign := []string{s.Address("jobs/20260101.json"), s.Address("jobs/20260101/a.seg.0-1")}
	for _, name := range foreign {
		s.Set(name, []byte("1"))
	}
	ctx, store, later := t.Context(), anywhere.Store{Remote: s.Launcher()}, time.Now().Add(2*jobs.MaxAge)
	for _, root := range []string{t.TempDir(), s.Address("jobs")} {
		place := jobs.Place{Root: root, Store: store}
		target, err := store.Create(ctx, s.Address("out.tif"), storage.Options{})
		if err != nil {
			t.Fatal(err)
		}
		j := &jobs.Job{ID: "0123abcd", Remove: []string{target.Draft()}}
		if storage.IsAddress(root) {
			b, _ := json.Marshal(j)
			var lock storage.Lock
			if lock, err = store.Lock(ctx, place.Folder(j.ID), storage.LockOptions{Initial: b}); err == nil {
				err = lock.Release()
			}
		} else {
			err = j.Save(root)
			if !errors.Is(jobs.Remove(root, j.ID), jobs.ErrUploadStays) || len(jobs.Place{Root: root}.Prune(ctx, "", later, func(line string) { t.Error(line) })) != 1 {
				t.Error("a process without credentials does not keep the job")
			}
		}
		if all, failed := place.List(ctx); err != nil || failed != nil || len(all) != 1 || s.Uploads() != 1 {
			t.Fatalf("%s has %v, and the store %d uploads: %v, %v", root, all, s.Uploads(), err, failed)
		}
		var told []string
		kept := place.Prune(ctx, "", later, func(line string) { told = append(told, line) })
		if !testfacts.StateEach(told, j.ID) {
			t.Errorf("%s: the lines are %q", root, told)
		}
		if all, _ := place.List(ctx); len(kept)+len(all)+s.Uploads() > 0 || !slices.Equal(s.Names(), foreign) {
			t.Errorf("%s: %q; left are %v, %q and %d uploads", root, kept, all, s.Names(), s.Uploads())
		}
	}
}

func TestReceiptsGoByAge(t *testing.T) {
	s, ctx := remotetest.New(t, remotetest.S3), t.Context()
	for _, root := range []string{t.TempDir(), s.Address("jobs")} {
		place := jobs.Place{Root: root, Store: anywhere.Store{Remote: s.Launcher()}}
		if err := place.SaveReceipt(ctx, "a", jobs.Receipt{Job: "0123abcd"}); err != nil {
			t.Fatal(err)
		}
		for _, age := range []time.Duration{jobs.MaxAge / 2, 2 * jobs.MaxAge} {
			place.PruneReceipts(ctx, time.Now().Add(age))
			if r := place.Receipt(ctx, "a"); (r != nil) != (age < jobs.MaxAge) {
				t.Errorf("%s after %v: %+v", root, age, r)
			}
		}
	}
}

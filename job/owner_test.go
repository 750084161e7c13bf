package job

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote/remotetest"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/jobs"
	"halorun/launcher/roster"
	"halorun/ranks/checkpoint"
)

func init() { lease.Period = 8 * time.Millisecond }

// A replaced head neither empties, commits nor aborts anything.
func TestFormerHead(t *testing.T) {
	t.Parallel()
	s, ctx := remotetest.New(t, remotetest.S3), t.Context()
	o := Request{Output: s.Address("out.zarr"), Store: anywhere.Store{Remote: s.Launcher()}, Many: &Many{}}
	r := newRun(o.withDefaults(), func(error) {})
	f := &folderJob{batch: r.newBatch(o.Output, &conversion{into: t.TempDir()})}
	f.drafts = f.newDrafts(nil, nil)
	if _, err := f.owner.takeLease(ctx, s.Address("job"), "the job", storage.LockOptions{Initial: []byte("{}")}); err != nil {
		t.Fatal(err)
	}
	upload, err := f.drafts.Draft(ctx, s.Address("a.tif"), [32]byte{1}, storage.Options{Most: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	next, err := lease.Take(ctx, s.Launcher(), s.Address("job"), storage.LockOptions{AtOnce: true})
	for errors.Is(err, storage.ErrLocked) { // a renewal came between its read and its write
		next, err = lease.Take(ctx, s.Launcher(), s.Address("job"), storage.LockOptions{AtOnce: true})
	}
	if err != nil {
		t.Fatal(err)
	}
	defer next.Release()
	s.Set(o.Output+"/root", []byte("finished"))

	how := &storage.Folder{Roots: []string{"root"}, Owns: func(string) bool { return true }, Replace: true}
	_, replaced := f.drafts.newUpload(ctx, o.Output, storage.Options{Folder: how})
	_, changed := f.drafts.Draft(ctx, s.Address("a.tif"), [32]byte{2}, storage.Options{Most: 1 << 20})
	for i, err := range []error{replaced, changed, upload.Commit(ctx, false), f.committer.beginCommit(ctx)} {
		if !errors.Is(err, lease.ErrLost) {
			t.Errorf("step %d: %v", i, err)
		}
	}
	upload.Abort(ctx)
	if s.Uploads() != 1 || !slices.Contains(s.Names(), o.Output+"/root") {
		t.Errorf("%d uploads, %q", s.Uploads(), s.Names())
	}
}

// A head that cannot renew its lease commits nothing, and its job can be resumed.
func TestCutOffHead(t *testing.T) {
	t.Parallel()
	jobs, in := remotetest.New(t, remotetest.S3), filepath.Join(t.TempDir(), "in.pgm")
	if err := os.WriteFile(in, []byte("P5 2 2 255\nabcd"), 0o666); err != nil {
		t.Fatal(err)
	}
	var writes, allowed atomic.Int64
	allowed.Store(1)
	jobs.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, lease.Suffix) && writes.Add(1) > allowed.Load() {
				w.WriteHeader(http.StatusForbidden)
			} else {
				next.ServeHTTP(w, r)
			}
		})
	})
	o := Request{
		Input: in, Output: filepath.Join(filepath.Dir(in), "out.pgm"), Store: anywhere.Store{Remote: jobs.Launcher()},
		Recipe: recipe.Recipe{Ops: []string{"invert"}}, Launch: launcher.Setup{Size: 1},
		Checkpoint: Checkpoint{Mode: checkpoint.All, Root: jobs.Address("jobs")},
	}
	report, err := Run(context.Background(), o)
	if _, missing := os.Stat(o.Output); !isA[*leaseRenewalError](err) || Status(err) != StatusFailed || !report.Resumable || missing == nil {
		t.Fatalf("%v, resumable: %t, OUTPUT: %v", err, report.Resumable, missing)
	}
	allowed.Store(1 << 60)
	o.Checkpoint.Resume = true
	if _, err := Run(context.Background(), o); err != nil || len(jobs.Names()) > 0 {
		t.Errorf("%v, %q", err, jobs.Names())
	}
}

func TestSuccessorLetsTheFormerRanksEnd(t *testing.T) {
	for name, c := range map[string]struct {
		op      string
		standby bool
		least   time.Duration
		most    time.Duration
	}{
		"without code":   {op: "invert"},
		"a standby":      {op: "exec:command=cat", standby: true, least: lease.Period, most: time.Second},
		"a later resume": {op: "exec:command=cat", least: control.FenceTimeout(time.Minute) - lease.Silence(), most: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := Request{Checkpoint: Checkpoint{Standby: c.standby}, Launch: launcher.Setup{Policy: roster.Policy{Heartbeat: time.Minute}}}
			rec, began := newRun(o.withDefaults(), nil).owner.newRecord(), time.Now()
			rec.job = &jobs.Job{Ops: []string{c.op}}
			rec.awaitFormerRanks(t.Context())
			if waited := time.Since(began); waited < c.least || waited > c.most {
				t.Errorf("%s: it has waited for %v", name, waited)
			}
		})
	}
}

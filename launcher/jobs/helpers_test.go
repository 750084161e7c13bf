package jobs

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
)

const jobID = "0123abcd"

// ownHome keeps a test away from the user's jobs.
func ownHome(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())
}

// create writes empty files with their folders.
func create(t *testing.T, paths ...string) {
	t.Helper()
	for _, path := range paths {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600))
	}
}

func isThere(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func (d direct) place() Place { return Place{Root: d.server.Address("jobs"), Store: d.store()} }

func inStore(t *testing.T, name string, test func(*testing.T, direct)) {
	ownHome(t)
	d := direct{server: remotetest.New(t, remotetest.Blob)}
	simulate(t, name, func(t *testing.T) { test(t, d) })
}

// everywhere runs a test on a disk and in a store, on synctest's clock.
func everywhere(t *testing.T, name string, test func(*testing.T, Place)) {
	inStore(t, name+" in a store", func(t *testing.T, d direct) { test(t, d.place()) })
	simulate(t, name+" on a disk", func(t *testing.T) { test(t, Place{Root: t.TempDir()}) })
}

func candidate(p Place, run string) Candidate {
	return Candidate{Place: p, Key: "ab", Run: run, Job: jobID, Lost: func() {}}
}

// become returns the head that Lead or Seize makes. It leaves at the end of the test.
func become(t *testing.T, take func(context.Context) (*Head, error)) *Head {
	t.Helper()
	h, err := take(t.Context())
	must(t, err)
	t.Cleanup(func() { leave(h, new(Outcome)) })
	return h
}

// fillable is a medium that can become full.
type fillable struct {
	lease.Medium
	full atomic.Bool
}

func (m *fillable) Put(ctx context.Context, name string, size int64, content storage.Content, c remote.Condition) (string, error) {
	if m.full.Load() {
		return "", syscall.ENOSPC
	}
	return m.Medium.Put(ctx, name, size, content, c)
}

// suspended returns a head that does not renew its lease, and the medium to which it writes.
func suspended(t *testing.T, c Candidate) (*Head, *fillable) {
	t.Helper()
	m := &fillable{Medium: c.medium()}
	held, err := lease.Take(t.Context(), m, c.address(), storage.LockOptions{Initial: c.content(), Patient: true})
	must(t, err)
	m.full.Store(true)
	expectError(t, "Release", held.Release(), syscall.ENOSPC) // it only stops the renewals
	m.full.Store(false)
	h := c.newHead()
	h.lease = held
	h.step(won{first})
	return h, m
}

// leave ends an attempt with an outcome, or hands the job over.
func leave(h *Head, outcome *Outcome) { h.End(Ending{Outcome: outcome}) }

func (c Candidate) isHolder(ctx context.Context) bool {
	holder, _, _ := c.holder(ctx)
	return holder.Run == c.Run
}

func hasLease(t *testing.T, c Candidate) bool {
	_, _, err := c.holder(t.Context())
	return err == nil
}

// addStandby leaves the receipt of a standby that never acts, and returns its name.
func addStandby(t *testing.T, c Candidate) string {
	t.Helper()
	name := c.standbyPrefix() + "idle"
	must(t, c.Place.SaveReceipt(t.Context(), name, Receipt{}))
	return name
}

func expect[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func expectError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got the error %v, want %v", what, got, want)
	}
}

// simulate runs a subtest on synctest's clock.
func simulate(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// pass advances synctest's clock, and waits for the work that has become due.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// direct reaches a store without a socket, which would stop synctest's clock.
type direct struct {
	server  *remotetest.Server
	refuses func(*http.Request) bool // may be nil
}

func (d direct) store() anywhere.Store {
	s := d.server.Launcher()
	s.Client().Transport = d
	return anywhere.Store{Remote: s}
}

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	r, w := r.Clone(r.Context()), httptest.NewRecorder()
	if r.Body == nil {
		r.Body = http.NoBody
	}
	defer r.Body.Close()
	if d.refuses != nil && d.refuses(r) {
		w.WriteHeader(http.StatusUnauthorized)
	} else {
		d.server.ServeHTTP(w, r)
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

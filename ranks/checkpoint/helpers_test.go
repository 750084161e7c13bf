package checkpoint

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/rowset"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// start opens the ledger of a member that begins now. By default it has a folder of its own.
func start(t *testing.T, o Options, id uint32, changes ...func(*Member)) *Ledger {
	own := t.TempDir()
	o.Name, o.Dir = cmp.Or(o.Name, "first"), cmp.Or(o.Dir, own+"/job")
	m := Member{ID: id, Threads: 1, Began: time.Now(), Meter: new(meter.Meter)}
	for _, change := range changes {
		change(&m)
	}
	l := Open(o, m)
	l.LookInDraft(own + "/draft")
	t.Cleanup(l.Close)
	return l
}

// resume returns the loaded ledger of a later attempt on the same host.
func resume(t *testing.T, earlier *Ledger) *Ledger {
	t.Helper()
	l := start(t, Options{Mode: All, Name: "later", Dir: earlier.options.Dir, ID: earlier.options.ID}, 0)
	load(t, l)
	return l
}

// epoch runs a step on all members, of which the first is the head and the last ones leave.
func epoch(members, leaving int, step func(context.Context, *group.Group) error) []error {
	return commtest.Each(members, commtest.Options{Memory: true}, func(ctx context.Context, w *comm.World) error {
		return step(ctx, &group.Group{World: w, Ranks: members, Leaving: leaving})
	})
}

func load(t *testing.T, all ...*Ledger) {
	t.Helper()
	must(t, epoch(len(all), 0, func(ctx context.Context, g *group.Group) error { return all[g.Rank()].Load(ctx, g) })...)
}

// tileAt returns the content of the tile that has only row y.
func tileAt(y int) [][]byte { return [][]byte{fmt.Appendf(nil, "row %04d", y)} }

func keep(l *Ledger, stage int, rows ...int) {
	for _, y := range rows {
		l.Keep(stage, rowset.One(y), tileAt(y), true)
	}
}

// restored returns the sorted rows that members offer, and checks their content.
func restored(t *testing.T, stage int, all ...*Ledger) (rows []int) {
	t.Helper()
	for _, l := range all {
		for _, tile := range l.Offer(Wanted{Stage: stage, Height: 100}) {
			got, err := l.Restore(stage, tile)
			must(t, err)
			expect(t, "restored tile", got, tileAt(tile.Lo))
			rows = append(rows, tile.Lo)
		}
	}
	slices.Sort(rows)
	return rows
}

// damage changes a text in the one file of a folder that contains it.
func damage(t *testing.T, dir, text string) {
	t.Helper()
	for _, name := range filesIn(dir) {
		path := filepath.Join(dir, name)
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(text)) {
			b[bytes.Index(b, []byte(text))] ^= 1
			must(t, os.WriteFile(path, b, 0o600))
			return
		}
	}
	t.Fatalf("no file contains %q", text)
}

func filesIn(dir string) []string {
	names, _ := ledger.Segments(dir)
	return names
}

func sizeOf(l *Ledger) int64 {
	size, _ := l.Status()
	return size
}

func hasFailed(l *Ledger) bool {
	_, failure := l.Status()
	return failure != ""
}

// failWrite makes only the k-th write of a member fail.
func failWrite(k int) func(*Member) {
	return func(m *Member) {
		m.Probe.Fault = func(string) error {
			if k--; k == 0 {
				return syscall.ENOSPC
			}
			return nil
		}
	}
}

// syncCounter counts what a ledger makes durable.
type syncCounter struct {
	medium
	syncs, items atomic.Int32
}

func countSyncs(l *Ledger) *syncCounter {
	c := &syncCounter{medium: l.medium}
	l.medium = c
	return c
}

func (c *syncCounter) sync()                             { c.syncs.Add(1) }
func (c *syncCounter) syncItems(files []ledger.PageFile) { c.items.Add(int32(len(files))) }

var userCode = []kernels.Stage{{Steps: []kernels.Step{{Op: new(kernels.Grid)}}}, {}}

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

package lease

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

const (
	folder     = "job"
	formerName = "0123456789abcdef"
	rivalName  = "fedcba9876543210"
)

var errBroken = errors.New("the store is broken")

// memory is a Medium for tests on synctest's clock.
type memory struct {
	revives   bool // it ignores the condition for a missing object
	disobeys  bool // Obeys reports false
	throttles bool

	mu      sync.Mutex
	objects map[string]string // an object's content is also its tag
	purged  []string
	hook    hook
}

// hook replaces a call such as "put job.json". do carries the call out.
type hook func(ctx context.Context, call string, do func() error) error

func newMemory() *memory { return &memory{objects: make(map[string]string)} }

func (m *memory) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *memory) intercept(h hook) { m.locked(func() { m.hook = h }) }

// fail makes the calls with a prefix fail.
func (m *memory) fail(prefix string, err error) {
	m.intercept(func(_ context.Context, call string, do func() error) error {
		if strings.HasPrefix(call, prefix) {
			return err
		}
		return do()
	})
}

// count counts the further calls with a prefix.
func (m *memory) count(prefix string) *atomic.Int32 {
	n := new(atomic.Int32)
	m.intercept(func(_ context.Context, call string, do func() error) error {
		if strings.HasPrefix(call, prefix) {
			n.Add(1)
		}
		return do()
	})
	return n
}

func (m *memory) call(ctx context.Context, call string, f func() error) error {
	do := func() (err error) {
		m.locked(func() { err = f() })
		return err
	}
	var h hook
	m.locked(func() { h = m.hook })
	if h != nil {
		return h(ctx, call, do)
	}
	return do()
}

func (m *memory) set(name, content string) { m.locked(func() { m.objects[name] = content }) }
func (m *memory) empty()                   { m.locked(func() { clear(m.objects) }) }

func (m *memory) names() (all []string) {
	m.locked(func() { all = slices.Sorted(maps.Keys(m.objects)) })
	return all
}

func (m *memory) state() (st *State) {
	m.locked(func() { st = parseState([]byte(m.objects[folder+Suffix])) })
	return st
}

// encode returns a lease as another process writes it.
func encode(st State) string {
	st.Format, st.Holder = cmp.Or(st.Format, format), cmp.Or(st.Holder, formerName)
	b, _ := json.Marshal(st)
	return string(b)
}

func (m *memory) Get(ctx context.Context, name string, _ int64) ([]byte, storage.Info, error) {
	var info storage.Info
	err := m.call(ctx, "get "+name, func() error {
		if info.Tag = m.objects[name]; info.Tag == "" {
			return fs.ErrNotExist
		}
		return nil
	})
	return []byte(info.Tag), info, err
}

func (m *memory) Put(ctx context.Context, name string, _ int64, content storage.Content, c remote.Condition) (tag string, _ error) {
	for b := range content {
		tag += string(b)
	}
	return tag, m.call(ctx, "put "+name, func() error {
		old, exists := m.objects[name]
		switch {
		case !exists && c.Tag != "" && !m.revives:
			return fs.ErrNotExist
		case exists && c != remote.Condition{} && c.Tag != old:
			return remote.ErrCondition
		}
		m.objects[name] = tag
		return nil
	})
}

func (m *memory) Remove(ctx context.Context, names ...string) error {
	return m.call(ctx, "remove "+names[0], func() error {
		for _, name := range names {
			delete(m.objects, name)
		}
		return nil
	})
}

func (m *memory) Scan(ctx context.Context, prefix string, _ bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		if err := m.call(ctx, "scan", func() error { return nil }); err != nil {
			yield(storage.Info{}, err)
			return
		}
		for _, name := range m.names() {
			if strings.HasPrefix(name, prefix) && !yield(storage.Info{Name: name}, nil) {
				return
			}
		}
	}
}

func (m *memory) Obeys(ctx context.Context, _ string, _ []byte) (bool, error) {
	return !m.disobeys, m.call(ctx, "obeys", func() error { return nil })
}

func (m *memory) Throttles(string) bool { return m.throttles }

// Purge acts as if the bucket had old versions of some names, of which only two belong to the lease.
func (m *memory) Purge(_ context.Context, prefix string, ours func(string) bool) {
	for _, name := range []string{"job.json", "job/a.seg", "job/notes", "job2.json", "job2/a.seg"} {
		if strings.HasPrefix(name, prefix) && ours(name) {
			m.locked(func() { m.purged = append(m.purged, name) })
		}
	}
}

func isSegment(name string) bool { return strings.HasSuffix(name, ".seg") }

// holder is a Lease that counts the calls of LockOptions.Lost.
type holder struct {
	*Lease
	losses atomic.Int32
}

func (m *memory) take(ctx context.Context, t *testing.T) (h *holder, err error) {
	h = new(holder)
	o := storage.LockOptions{Initial: []byte("1"), Patient: true, Owns: isSegment, Lost: func(error) { h.losses.Add(1) }}
	if h.Lease, err = Take(ctx, m, folder, o); err == nil {
		t.Cleanup(h.stop)
	}
	return h, err
}

// hold takes the lease for a job with a client. Without one, the lease is patient.
func (m *memory) hold(t *testing.T, client *web.Client) *holder {
	t.Helper()
	h, err := m.take(t.Context(), t)
	must(t, err)
	h.writing.Lock()
	defer h.writing.Unlock()
	h.client = client
	return h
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

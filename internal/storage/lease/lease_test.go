package lease

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote/remotetest"
)

func init() { Period = 4 * time.Millisecond }

func eachFlavour(t *testing.T, test func(t *testing.T, s *remotetest.Server, address string)) {
	t.Parallel()
	for _, f := range remotetest.Flavours {
		t.Run(string(f), func(t *testing.T) {
			t.Parallel()
			s := remotetest.New(t, f)
			test(t, s, s.Address("a b+c/0123abcd"))
		})
	}
}

// silent takes a lease and does not renew it, like a head that was stopped.
func silent(t *testing.T, s *remotetest.Server, address string) *Lease {
	t.Helper()
	l, err := Take(t.Context(), s.Launcher(), address, storage.LockOptions{Initial: []byte(`"first"`), AtOnce: true})
	must(t, err)
	l.stop()
	l.writing.Lock() // a renewal may be under way
	defer l.writing.Unlock()
	return l
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// However many processes try to take over, exactly one can write afterwards.
func TestOneOwner(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		all := make([]*Lease, 5)
		all[0] = silent(t, s, address)
		var wg sync.WaitGroup
		for i := 1; i < len(all); i++ {
			wg.Go(func() {
				var err error
				if all[i], err = Take(t.Context(), s.Launcher(), address, storage.LockOptions{}); err != nil && err != storage.ErrLocked {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		owners := slices.DeleteFunc(all, func(l *Lease) bool { return l == nil || errors.Is(l.Confirm(), ErrLost) })
		if len(owners) != 1 || !owners[0].Contested || string(owners[0].Content()) != `"first"` {
			t.Fatalf("the owners are %+v", owners)
		}
		must(t, owners[0].Release())
		next, err := Take(t.Context(), s.Launcher(), address, storage.LockOptions{})
		if err != nil || next.Contested {
			t.Fatalf("after a release: %+v, %v", next, err)
		}
		must(t, next.End(nil))
		if _, err := Take(t.Context(), s.Launcher(), address, storage.LockOptions{}); err != ErrOver {
			t.Errorf("after the end: %v", err)
		}
	})
}

func TestLivingHolderStays(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		l := silent(t, s, address)
		s.Wrap(func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, Suffix) {
					_ = l.Confirm() // renews between any two reads; the test checks the result
				}
				next.ServeHTTP(w, r)
			})
		})
		if _, err := Take(t.Context(), s.Launcher(), address, storage.LockOptions{}); err != storage.ErrLocked || !(Store{s.Launcher()}).IsLocked(t.Context(), address) {
			t.Errorf("took the lease of a running process: %v", err)
		}
		must(t, l.Confirm())
	})
}

// A holder that wakes up after its successor has finished neither owns nor leaves anything, even if the store
// ignores If-Match for a missing object.
func TestWakingAfterTheEnd(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		foreign := address + "/notes.seg"
		s.Set(foreign, nil)
		for _, age := range []time.Duration{time.Hour, -time.Hour} { // the second one has not noticed its sleep
			old, next := silent(t, s, address), silent(t, s, address)
			must(t, errors.Join(next.End(nil), Sweep(t.Context(), s.Launcher(), address, nil)))
			var lax atomic.Bool
			lax.Store(true)
			s.Wrap(func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if lax.Load() {
						r.Header.Del("If-Match")
					}
					next.ServeHTTP(w, r)
				})
			})
			old.written = time.Now().Add(-age)
			if err := old.Confirm(); err != ErrLost || old.Check(t.Context()) != ErrLost || old.End(nil) != ErrLost {
				t.Errorf("the former holder got %v", err)
			}
			lax.Store(false)
			if !slices.Equal(s.Names(), []string{foreign}) {
				t.Errorf("left are %q", s.Names())
			}
		}
	})
}

func TestLostAnswerKeepsTheLease(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		var puts atomic.Int32
		s.Wrap(func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, Suffix) && puts.Add(1)%2 == 1 {
					next.ServeHTTP(httptest.NewRecorder(), r)
					w.WriteHeader(http.StatusServiceUnavailable)
					return
				}
				next.ServeHTTP(w, r)
			})
		})
		l := silent(t, s, address)
		must(t, errors.Join(l.Set([]byte("2")), l.Confirm(), l.Release()))
	})
}

// No holder's name leads out of the folder.
func FuzzParseState(f *testing.F) {
	f.Add(`{"halorun_lease":1,"holder":"../x"}`)
	f.Fuzz(func(t *testing.T, text string) {
		if st := parseState([]byte(text)); st != nil && strings.ContainsAny(st.Holder, "/.") {
			t.Errorf("accepted %+v", st)
		}
	})
}

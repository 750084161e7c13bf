package mirror

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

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
	l, err := Take(t.Context(), s.Launcher(), address, Options{Initial: []byte(`"first"`), AtOnce: true})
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
				if all[i], err = Take(t.Context(), s.Launcher(), address, Options{}); err != nil && err != ErrHeld {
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
		next, err := Take(t.Context(), s.Launcher(), address, Options{})
		if err != nil || next.Contested {
			t.Fatalf("after a release: %+v, %v", next, err)
		}
		must(t, next.End(nil))
		if _, err := Take(t.Context(), s.Launcher(), address, Options{}); err != ErrOver {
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
		if _, err := Take(t.Context(), s.Launcher(), address, Options{}); err != ErrHeld || !Held(t.Context(), s.Launcher(), address) {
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
			must(t, errors.Join(next.End(nil), Sweep(t.Context(), s.Launcher(), address)))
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

func tempFile(t *testing.T) *os.File {
	f, err := os.CreateTemp(t.TempDir(), "")
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func contentOf(t *testing.T, f *os.File) []byte {
	b, err := io.ReadAll(io.NewSectionReader(f, 0, noEnd))
	must(t, err)
	return b
}

// Each holder reads what its predecessors have pushed as owners, and the number of objects is bounded.
func TestJournal(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		rng := rand.New(rand.NewPCG(1, 2))
		var want []byte
		var former *Journal
		compactions := 0
		for i := range maxPieces + 4 {
			l, f := silent(t, s, address), tempFile(t)
			j, err := l.OpenJournal(t.Context(), f, func() error {
				compactions, want = compactions+1, want[:len(want)/2]
				return f.Truncate(int64(len(want)))
			})
			must(t, err)
			if !bytes.Equal(contentOf(t, f), want) {
				t.Fatalf("holder %d reads %q, not %q", i, contentOf(t, f), want)
			}
			if former != nil {
				_, err := l.upload(t.Context(), former.name, strings.NewReader(strings.Repeat("!", 999)), former.sent, former.sent+9)
				must(t, err)
			}
			for range rng.IntN(3) {
				want = append(want, bytes.Repeat([]byte{byte('a' + i)}, 1+rng.IntN(9))...)
				_, err := f.WriteAt(want, 0)
				must(t, errors.Join(err, j.Push(t.Context())))
			}
			former = j
		}
		if n := len(s.Names()); compactions == 0 || n > 3*maxPieces+2 {
			t.Errorf("%d objects after %d compactions", n, compactions)
		}
	})
}

// Another host gets the files as they were pushed last, whatever part of them it has.
func TestLedger(t *testing.T) {
	eachFlavour(t, func(t *testing.T, s *remotetest.Server, address string) {
		launcher, here, there := s.Launcher(), t.TempDir(), t.TempDir()
		launcher.AllowWrites(address)
		writer := NewLedger(remotetest.Rank(launcher), address, here, "a.")
		large := make([]byte, chunkBytes+99)
		rand.NewChaCha8([32]byte{}).Read(large)
		write := func(dir, name string, size int) { must(t, os.WriteFile(filepath.Join(dir, name), large[:size], 0o600)) }
		write(here, "a.1.seg", 10)
		write(here, "a.2.seg", 20)
		write(here, "b.1.seg", 30)
		must(t, writer.Push(t.Context()))
		write(here, "a.1.seg", len(large))
		must(t, errors.Join(os.Remove(filepath.Join(here, "a.2.seg")), writer.Push(t.Context()), writer.Push(t.Context())))
		must(t, Complete(t.Context(), launcher, address, here))
		if got := s.Counts().BytesWritten; got != int64(len(large)+50) {
			t.Errorf("%d bytes were uploaded", got)
		}
		write(there, "a.1.seg", 15)
		reader := NewLedger(remotetest.Rank(launcher), address, there, "c.")
		all, err := reader.List(t.Context(), "")
		must(t, errors.Join(err, reader.Fetch(t.Context(), all)))
		if len(all) != 2 {
			t.Errorf("the store has %v", all)
		}
		for name, size := range map[string]int{"a.1.seg": len(large), "b.1.seg": 30} {
			if got, _ := os.ReadFile(filepath.Join(there, name)); !bytes.Equal(got, large[:size]) {
				t.Errorf("%s has %d other bytes", name, len(got))
			}
		}
	})
}

// No name in a store leads out of the local folder, or to a large allocation.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"a.seg.0-12", "../a.seg.0-1", "journal-x.5-3", "a.seg.0-99999999999", `{"halorun_lease":1,"holder":"../x"}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, c, ok := parseChunk(text)
		if ok && (!filepath.IsLocal(file) || file != filepath.Base(file) || c.At < 0 || c.End <= c.At || c.End-c.At > chunkBytes) {
			t.Errorf("accepted %q, %+v", file, c)
		}
		if st := parseState([]byte(text)); st != nil && strings.ContainsAny(st.Holder, "/.") {
			t.Errorf("accepted %+v", st)
		}
	})
}

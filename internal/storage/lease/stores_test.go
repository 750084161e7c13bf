package lease

import (
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
)

// quirk changes a PUT as a certain store would, or returns the status and the code with which that refuses it.
type quirk func(r *http.Request) (int, string)

func storeWith(t *testing.T, q quirk) *remotetest.Server {
	s := remotetest.New(t, remotetest.S3)
	s.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			status, code := 0, ""
			if r.Method == http.MethodPut {
				status, code = q(r)
			}
			if status == 0 {
				next.ServeHTTP(w, r)
				return
			}
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		})
	})
	return s
}

func ignoreConditions(r *http.Request) (int, string) {
	r.Header.Del("If-Match")
	r.Header.Del("If-None-Match")
	return 0, ""
}

var quirks = map[string]quirk{
	"ignores conditions": ignoreConditions,
	"rejects conditions": func(r *http.Request) (int, string) {
		if r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != "" {
			return http.StatusNotImplemented, "NotImplemented"
		}
		return 0, ""
	},
	"compares quotes": func(r *http.Request) (int, string) {
		if strings.Contains(r.Header.Get("If-Match"), `"`) {
			return http.StatusPreconditionFailed, "PreconditionFailed"
		}
		return 0, ""
	},
	"demands checksums": func(r *http.Request) (int, string) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		if sum := md5.Sum(body); r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) {
			return http.StatusBadRequest, "InvalidRequest"
		}
		return 0, ""
	},
}

// In each kind of store, a lease has one holder and leaves nothing.
func TestKindsOfStores(t *testing.T) {
	for name, q := range quirks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := storeWith(t, q)
			address := s.Address("job")
			old := silent(t, s, address)
			must(t, old.Confirm())
			next := silent(t, s, address)
			if err := old.Confirm(); err != ErrLost {
				t.Errorf("the former holder got %v", err)
			}
			must(t, errors.Join(next.Confirm(), next.End(nil), Sweep(t.Context(), s.Launcher(), address, nil)))
			if left := s.Names(); len(left) > 0 {
				t.Errorf("left are %q", left)
			}
			s.Set(address, []byte("another's"))
			for _, c := range []remote.Condition{{Absent: true}, {Tag: "older"}} {
				if _, err := s.Launcher().Put(t.Context(), address, 1, storage.Bytes([]byte{1}), c); !errors.Is(err, remote.ErrCondition) {
					t.Errorf("%+v: %v", c, err)
				}
			}
		})
	}
}

// Two processes find no lease, and the store takes the first write of both.
func TestRaceWithoutConditions(t *testing.T) {
	var first sync.WaitGroup
	first.Add(2)
	s := storeWith(t, func(r *http.Request) (int, string) {
		if strings.HasSuffix(r.URL.Path, Suffix) && r.Header.Get("If-None-Match") != "" {
			first.Done()
			first.Wait()
		}
		return ignoreConditions(r)
	})
	var both sync.WaitGroup
	leases := make([]*Lease, 2)
	for i := range leases {
		both.Go(func() {
			leases[i], _ = Take(t.Context(), s.Launcher(), s.Address("job"), storage.LockOptions{Initial: []byte("1")})
		})
	}
	both.Wait()
	owners := 0
	for _, l := range leases {
		if l != nil {
			l.stop()
		}
	}
	for _, l := range leases {
		if l != nil && l.Confirm() == nil {
			owners++
		}
	}
	if owners != 1 {
		t.Errorf("%d owners", owners)
	}
}

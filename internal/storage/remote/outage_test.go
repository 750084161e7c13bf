package remote_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web"
)

// route is a way to a store without a network, so that synctest can skip the waiting.
type route func(*http.Request) (*http.Response, error)

func (f route) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func routeTo(h http.Handler) route {
	return func(r *http.Request) (*http.Response, error) {
		w, served := httptest.NewRecorder(), r.Clone(r.Context())
		if served.Body == nil {
			served.Body = http.NoBody
		}
		h.ServeHTTP(w, served)
		return w.Result(), nil
	}
}

func always(status int) route {
	return routeTo(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
}

var faults = map[string]route{
	"refused": func(*http.Request) (*http.Response, error) { return nil, syscall.ECONNREFUSED },
	"busy":    always(http.StatusServiceUnavailable),
	"silent": func(r *http.Request) (*http.Response, error) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	},
}

// begunJob has a launcher, and a rank on another host, with the usual patience.
type begunJob struct {
	*remotetest.Server
	head, rank *remote.Store
	fault      route
	end        context.CancelFunc
	notices    atomic.Int32
	broken     atomic.Pointer[func(onHead bool, r *http.Request) bool]
}

func eachFault(t *testing.T, test func(*testing.T, *begunJob)) {
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) { withFault(t, fault, test) })
	}
}

func withFault(t *testing.T, fault route, test func(*testing.T, *begunJob)) {
	j := &begunJob{Server: remotetest.New(t, remotetest.S3), fault: fault}
	j.Life = 5 * time.Minute
	synctest.Test(t, func(t *testing.T) {
		j.head = j.Launcher()
		j.head.Client().Patience = web.New().Patience
		j.head.Client().Notify = func(string) { j.notices.Add(1) }
		j.rank = remotetest.Rank(j.head)
		j.rank.Client().Host = "far"
		for _, s := range []*remote.Store{j.head, j.rank} {
			s.Client().Transport = route(func(r *http.Request) (*http.Response, error) {
				if broken := j.broken.Load(); broken != nil && (*broken)(s == j.head, r) {
					return j.fault(r)
				}
				return routeTo(j.Server)(r)
			})
		}
		j.Set(j.Address("in"), []byte("input"))
		j.head.AllowWrites(j.Address("out"))
		if _, err := j.head.Describe(t.Context(), j.Address("in")); err != nil {
			t.Fatal(err)
		}
		var ctx context.Context
		ctx, j.end = context.WithCancel(t.Context())
		j.head.Wait(ctx, nil, true)
		test(t, j)
	})
}

func (j *begunJob) breakFor(d time.Duration, which func(onHead bool, r *http.Request) bool) {
	end := time.Now().Add(d)
	j.broken.Store(new(func(onHead bool, r *http.Request) bool { return time.Now().Before(end) && which(onHead, r) }))
}

func everything(bool, *http.Request) bool { return true }

// use reads and writes at the same time.
func (j *begunJob) use(ctx context.Context, stores ...*remote.Store) (errs []error) {
	errs = make([]error, 2*len(stores))
	var wg sync.WaitGroup
	for i, s := range stores {
		wg.Go(func() { _, _, errs[2*i] = s.Get(ctx, j.Address("in"), 99) })
		wg.Go(func() {
			_, errs[2*i+1] = s.Put(ctx, j.Address("out"), 1, storage.Bytes([]byte{1}), remote.Condition{})
		})
	}
	wg.Wait()
	return errs
}

// The signatures expire meanwhile. The user gets one line at each end of the outage.
func TestOutageIsOutlasted(t *testing.T) {
	eachFault(t, func(t *testing.T, j *begunJob) {
		held, err := lease.Take(t.Context(), j.head, j.Address("job"), storage.LockOptions{Initial: []byte("{}")})
		if err != nil {
			t.Fatal(err)
		}
		j.breakFor(10*time.Minute, everything)
		err = errors.Join(j.use(t.Context(), j.head, j.rank)...)
		if err = errors.Join(err, held.Check(t.Context()), held.Release()); err != nil || j.notices.Load() != 2 {
			t.Errorf("%v, %d notices", err, j.notices.Load())
		}
	})
}

func TestEndOfOutageCutsOffNoHost(t *testing.T) {
	eachFault(t, func(t *testing.T, j *begunJob) {
		for d := time.Second; d < 45*time.Second; d += time.Second {
			j.breakFor(d, everything)
			if err := errors.Join(j.use(t.Context(), j.rank)...); err != nil {
				t.Fatal(d, err)
			}
		}
	})
}

func TestOutageOfWritesCutsOffNoHost(t *testing.T) {
	eachFault(t, func(t *testing.T, j *begunJob) {
		j.breakFor(5*time.Minute, func(_ bool, r *http.Request) bool { return r.ContentLength > 0 })
		if err := errors.Join(j.use(t.Context(), j.rank)...); err != nil {
			t.Error(err)
		}
	})
}

func TestWaitingEnds(t *testing.T) {
	eachFault(t, func(t *testing.T, j *begunJob) {
		j.breakFor(time.Hour, everything)
		began := time.Now()
		for _, err := range j.use(t.Context(), j.rank) {
			if !errors.As(err, new(*web.Error)) || time.Since(began) > 30*time.Minute {
				t.Errorf("%v after %v", err, time.Since(began))
			}
		}
		// The end of the job also ends requests with another context, and those that tidy up.
		began = time.Now()
		time.AfterFunc(time.Minute, j.end)
		for range 9 {
			if errs := j.use(t.Context(), j.head); errs[0] == nil || errs[1] == nil {
				t.Error(errs)
			}
		}
		if took := time.Since(began) - time.Minute; took < 0 || took > 4*time.Second {
			t.Errorf("ended %v after the job", took)
		}
	})
}

func TestHostIsCutOff(t *testing.T) {
	test := func(t *testing.T, j *begunJob) {
		j.breakFor(time.Hour, func(onHead bool, _ *http.Request) bool { return !onHead })
		began := time.Now()
		for _, err := range j.use(t.Context(), j.rank) {
			if !errors.Is(err, storage.ErrCutOff) || time.Since(began) > 25*time.Second || j.notices.Load() > 0 {
				t.Errorf("%v after %v, %d notices", err, time.Since(began), j.notices.Load())
			}
		}
		j.rank.Client().Host = ""
		if err := errors.Join(j.use(t.Context(), j.rank)...); errors.Is(err, storage.ErrCutOff) {
			t.Error("on the head's machine:", err)
		}
	}
	eachFault(t, test)
	withFault(t, always(http.StatusForbidden), test)
}

func TestBadObjectIsNoOutage(t *testing.T) {
	withFault(t, always(http.StatusInternalServerError), func(t *testing.T, j *begunJob) {
		j.breakFor(time.Hour, func(_ bool, r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/in") })
		began := time.Now()
		if err := j.use(t.Context(), j.rank)[0]; !errors.As(err, new(*web.Error)) || time.Since(began) > time.Minute {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

// A head that was replaced while it waited does not repeat its write.
func TestWaitingWriteNeedsTheLease(t *testing.T) {
	eachFault(t, func(t *testing.T, j *begunJob) {
		held, err := lease.Take(t.Context(), j.head, j.Address("job"), storage.LockOptions{Initial: []byte("{}")})
		if err != nil {
			t.Fatal(err)
		}
		j.head.Wait(t.Context(), held.Check, false)
		j.breakFor(5*time.Minute, func(onHead bool, _ *http.Request) bool { return onHead })
		successor := j.Launcher()
		successor.Client().Transport = routeTo(j.Server)
		time.AfterFunc(time.Minute, func() {
			next, err := lease.Take(t.Context(), successor, j.Address("job"), storage.LockOptions{})
			if err != nil || next.Release() != nil {
				t.Error("the successor failed:", err)
			}
		})
		err = j.use(t.Context(), j.head)[1]
		if _, _, written := j.Object(j.Address("out")); written || !errors.Is(err, lease.ErrLost) {
			t.Error(written, err)
		}
	})
}

// A store that takes one write a second for an object refuses only the first of a lease, which finds that out.
func TestLeaseKeepsItsPace(t *testing.T) {
	withFault(t, always(http.StatusTooManyRequests), func(t *testing.T, j *begunJob) {
		last := time.Now()
		var refused, taken atomic.Int32
		j.breakFor(time.Hour, func(_ bool, r *http.Request) bool {
			if r.Method != http.MethodPut || !strings.HasSuffix(r.URL.Path, lease.Suffix) {
				return false
			}
			if time.Since(last) < time.Second {
				refused.Add(1)
				return true
			}
			last = time.Now()
			taken.Add(1)
			return false
		})
		held, err := lease.Take(t.Context(), j.head, j.Address("job"), storage.LockOptions{Initial: []byte("{}")})
		if err != nil {
			t.Fatal(err)
		}
		first := refused.Load()
		held.Note([]byte("1"))
		time.Sleep(30*time.Second + 100*time.Millisecond) // on the clock of synctest
		if err = held.Release(); err != nil || refused.Load() != first || taken.Load() < 30 || string(held.Content()) != "1" {
			t.Errorf("%v, %d writes were refused and %d taken", err, refused.Load(), taken.Load())
		}
	})
}

package storage_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

// slow is an object whose requests take a second on the clock of synctest, so seconds count round trips.
type slow struct {
	storage.Object
	content            []byte
	requests, canceled atomic.Int64
	err                error
}

func (s *slow) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	select {
	case <-time.After(time.Second):
		s.requests.Add(1)
		return copy(bufs[0], s.content[at:]), s.err
	case <-ctx.Done():
		s.canceled.Add(1)
		return 0, ctx.Err()
	}
}

func (s *slow) Close() error { return nil }

// inTime runs a test with a Remote object, and a function that checks a read.
func inTime(t *testing.T, content []byte, test func(t *testing.T, s *slow, o storage.Object, read func(at, n int64))) {
	synctest.Test(t, func(t *testing.T) {
		s := &slow{content: content}
		o := storage.Linked(storage.Remote(s, int64(len(content))), nil, "a")
		defer o.Close()
		test(t, s, o, func(at, n int64) {
			b := make([]byte, n)
			if _, err := o.ReadAt(t.Context(), at, b[:n/2], b[n/2:]); err != nil || !bytes.HasPrefix(content[at:], b) {
				t.Errorf("%d bytes at %d: %v", n, at, err)
			}
		})
	})
}

func TestRemedy(t *testing.T) {
	const size, longest = 24 << 20, 1 << 20
	content, seed := make([]byte, size), testsample.Seed(t)
	rand.NewChaCha8([32]byte{}).Read(content)

	// No prefetch changes what readers get.
	inTime(t, content, func(t *testing.T, _ *slow, o storage.Object, read func(at, n int64)) {
		const readers = 4
		done := make(chan bool)
		for i := range readers {
			go func() {
				rng, v := rand.New(rand.NewPCG(seed, uint64(i))), storage.Prefetch{Gap: int64(i) << 16}
				for range 100 {
					at, n := rng.Int64N(size-longest), 1+rng.Int64N(longest>>rng.IntN(16))
					switch rng.IntN(8) {
					case 0:
						storage.Expect(o, at, n)
					case 1:
						v.End()
						v.Add(o, at, n)
						v.Stream()
					case 2, 3, 4:
						v.End()
						v.Add(o, at+n+rng.Int64N(1000), n)
						v.Add(o, at-10, n)
						v.Start()
					}
					read(at, n)
				}
				v.End()
				done <- true
			}()
		}
		for range readers {
			<-done
		}
	})

	// Two planes of tiles take two requests and one round trip. Ended prefetch cancels its requests.
	inTime(t, content, func(t *testing.T, s *slow, o storage.Object, read func(at, n int64)) {
		var v storage.Prefetch
		tile, began := func(i int64) int64 { return i%2*size/2 + i/2*5000 }, time.Now()
		for i := range int64(400) {
			v.Add(o, tile(i), 4992)
		}
		v.Start()
		for i := range int64(400) {
			read(tile(i), 4992)
		}
		v.End()
		v.Add(o, 0, 100)
		v.Start()
		v.End()
		synctest.Wait()
		if s.requests.Load() != 2 || s.canceled.Load() != 1 || time.Since(began) != time.Second {
			t.Errorf("%d requests and %d canceled ones in %v", s.requests.Load(), s.canceled.Load(), time.Since(began))
		}
	})

	// The directories of a stack with equal pages take few round trips.
	inTime(t, content, func(t *testing.T, _ *slow, _ storage.Object, read func(at, n int64)) {
		began := time.Now()
		for page := range int64(250) {
			read(8+page*90200, 1024)
			read(10+page*90200, 200)
		}
		if trips := time.Since(began) / time.Second; trips > 30 {
			t.Errorf("%d round trips", trips)
		}
	})

	// A failure stays.
	inTime(t, content, func(t *testing.T, s *slow, o storage.Object, read func(at, n int64)) {
		read(0, 10)
		s.err = storage.ErrChanged
		for _, at := range []int64{size / 2, 0} {
			if _, err := o.ReadAt(t.Context(), at, make([]byte, 10)); !errors.Is(err, s.err) || storage.Failure(o) != err {
				t.Errorf("at %d: %v", at, err)
			}
		}
	})
}

func TestPrefetchIgnoresRangesOutsideTheObject(t *testing.T) {
	inTime(t, make([]byte, 100), func(t *testing.T, s *slow, o storage.Object, _ func(at, n int64)) {
		var v storage.Prefetch
		for _, r := range [][2]int64{{-1, 10}, {100, 10}, {200, 10}, {50, 0}, {50, -5}} {
			v.Add(o, r[0], r[1])
			storage.Expect(o, r[0], r[1])
		}
		v.Start()
		time.Sleep(time.Minute) // on the clock of synctest
		if v.Bytes() != 0 || s.requests.Load() > 0 {
			t.Errorf("%d bytes in %d requests", v.Bytes(), s.requests.Load())
		}
	})
}

func TestPrefetchIsLateUntilItsBytesHaveArrived(t *testing.T) {
	inTime(t, make([]byte, 100), func(t *testing.T, _ *slow, o storage.Object, _ func(at, n int64)) {
		var v storage.Prefetch
		defer v.End()
		found := make(chan struct{})
		v.Later(10, func(later *storage.Prefetch) {
			<-found
			later.Add(o, 0, 10)
		})
		v.Start()
		if !v.Late() {
			t.Error("it is not late while the place is unknown")
		}
		close(found)
		v.Settle()
		if !v.Late() {
			t.Error("it is not late during the request")
		}
		time.Sleep(time.Minute) // on the clock of synctest
		if v.Late() {
			t.Error("it is late after the request")
		}
	})
}

func TestKnownPiecesSaveRequestsAndStayIntact(t *testing.T) {
	const large = 128 << 10
	content := make([]byte, 4*large)
	rand.NewChaCha8([32]byte{}).Read(content)
	synctest.Test(t, func(t *testing.T) {
		piece := func(from, to int64) storage.Piece { return storage.Piece{At: from, Bytes: content[from:to:to]} }
		s := &slow{content: content}
		a := storage.Remote(s, int64(len(content)), piece(100, 200), piece(50, 150), piece(0, 0), piece(0, 100), piece(large, 2*large))
		got := make([]byte, 200)
		if _, err := a.ReadAt(t.Context(), 0, got); err != nil || !bytes.Equal(got, content[:200]) || s.requests.Load() > 0 {
			t.Errorf("other bytes, or %d requests: %v", s.requests.Load(), err)
		}

		// Only small pieces that are cached and have arrived without an error are passed on.
		var v storage.Prefetch
		v.Add(a, 1000, 10)
		v.Start()
		storage.Expect(a, 2*large, large)
		time.Sleep(time.Minute) // on the clock of synctest
		synctest.Wait()
		s.err = storage.ErrChanged
		storage.Expect(a, 2000, 10)
		time.Sleep(time.Minute) // on synctest's clock
		storage.Expect(a, 3000, 10)
		if headers := a.Headers(); len(headers) != 2 || headers[0].At != 0 || headers[1].At != 100 {
			t.Errorf("%d pieces are passed on", len(headers))
		}

		v.End()
		must(t, a.Close())
		if _, err := a.ReadAt(t.Context(), 0, got); !errors.Is(err, fs.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

func TestReadBeforeTheStartFails(t *testing.T) {
	a := storage.ReadAhead(t.Context(), &described{readError: fs.ErrInvalid}, 100, 100)
	if _, err := a.ReadAt(t.Context(), -1, make([]byte, 2)); !errors.Is(err, fs.ErrInvalid) || a.Failure() != nil {
		t.Errorf("%v, and the lasting failure %v", err, a.Failure())
	}
}

func TestPrefetchCountsTheGapsThatItFetches(t *testing.T) {
	inTime(t, make([]byte, 1000), func(t *testing.T, _ *slow, o storage.Object, _ func(at, n int64)) {
		for second, want := range map[int64]int64{105: 20, 110: 20, 160: 70, 161: 20, 40: 70} {
			v := storage.Prefetch{Gap: 50}
			v.Add(o, 100, 10)
			v.Add(o, second, 10)
			if v.Bytes() != want {
				t.Errorf("with a range at %d: %d bytes", second, v.Bytes())
			}
		}
	})
}

func TestInterruptedReadLeavesTheObjectUsable(t *testing.T) {
	inTime(t, []byte("content"), func(t *testing.T, _ *slow, o storage.Object, read func(at, n int64)) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if n, err := o.ReadAt(ctx, 0, []byte{0}); n > 0 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%d bytes, %v", n, err)
		}
		read(0, 7)
	})
}

// The cache has room for two of the three ranges.
func TestCacheDropsWhatWasUsedLongestAgo(t *testing.T) {
	const n = 10_000
	o := new(described)
	a := storage.ReadAhead(t.Context(), o, 100*n, 2*n)
	for _, at := range []int64{10 * n, 20 * n, 10 * n, 30 * n, 10 * n, 20 * n, 10 * n, 30 * n} {
		_, err := a.ReadAt(t.Context(), at, make([]byte, n))
		must(t, err)
	}
	if want := []int64{10 * n, 20 * n, 30 * n, 20 * n, 30 * n}; !slices.Equal(o.places, want) {
		t.Errorf("the requests were at %v, want %v", o.places, want)
	}
	if storage.IsRemote(a) {
		t.Error("an object of the head counts as one in a store")
	}
}

func TestExpectedBytesNeedNoFurtherRequest(t *testing.T) {
	inTime(t, make([]byte, 1<<20), func(t *testing.T, s *slow, o storage.Object, read func(at, n int64)) {
		storage.Expect(o, 500_000, 50_000)
		time.Sleep(time.Minute) // on the clock of synctest
		began := time.Now()
		read(510_000, 10_000)
		if time.Since(began) > 0 || s.requests.Load() != 1 {
			t.Errorf("%d requests, and a wait of %v", s.requests.Load(), time.Since(began))
		}
	})
}

// fromHead runs a test with an object that answers one request at a time.
func fromHead(t *testing.T, size int64, test func(t *testing.T, s *counted, o storage.Object)) {
	synctest.Test(t, func(t *testing.T) {
		s := &counted{Object: &slow{content: make([]byte, size)}}
		o := storage.ReadAhead(t.Context(), s, size, 4<<20)
		defer o.Close()
		test(t, s, o)
	})
}

func TestWaitingNeighboursShareARequest(t *testing.T) {
	const part = 64 << 10
	fromHead(t, 8*part, func(t *testing.T, s *counted, o storage.Object) {
		var all [5]storage.Prefetch
		for i := range all {
			all[i].Add(o, int64(i+i/4)*part, part)
			all[i].Start()
			defer all[i].End()
		}
		if !all[4].Late() {
			t.Error("the last part is not late")
		}
		time.Sleep(time.Minute) // on the clock of synctest
		if n := s.requests.Load(); n != 3 {
			t.Errorf("%d requests, want one for the first part, one for the next three, and one after the gap", n)
		}
	})
}

func TestStreamBeginsAtOnceAndLeavesOutItsGaps(t *testing.T) {
	const first, gap, second = 100 << 10, 20 << 20, 10 << 20
	fromHead(t, first+gap+second, func(t *testing.T, s *counted, o storage.Object) {
		var v storage.Prefetch
		v.Add(o, 0, first)
		v.Add(o, first+gap, second)
		v.Stream()
		time.Sleep(time.Minute) // on the clock of synctest
		began, b := time.Now(), make([]byte, first)
		for _, at := range []int64{0, first + gap} {
			if _, err := o.ReadAt(t.Context(), at, b); err != nil || time.Since(began) > 0 {
				t.Errorf("the bytes at %d came after %v: %v", at, time.Since(began), err)
			}
		}
		time.Sleep(time.Minute) // on the clock of synctest
		if n := s.bytes.Load(); n > 4<<20 {
			t.Errorf("%d bytes were fetched ahead", n)
		}
	})
}

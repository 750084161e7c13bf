package storage_test

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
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

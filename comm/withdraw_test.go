package comm_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
)

// TestWithdraw lets each rank withdraw at a random moment, round after round on the same links. Received
// messages are whole and in order, and SendAsked succeeds exactly for those.
func TestWithdraw(t *testing.T) {
	t.Parallel()
	const n = 3
	rounds := comm.Tag(12)
	sizes := []int{1, 3000, 200 << 10, 700 << 10}
	message := func(tag comm.Tag, i int) []byte {
		return bytes.Repeat([]byte{byte(i)}, sizes[(int(tag)/2+i)%len(sizes)])
	}
	for seed := range uint64(3) {
		var asked, taken atomic.Int64
		o := commtest.Options{Memory: seed == 0, Config: func(c *comm.Config) { c.NoEncrypt = seed < 2 }}
		commtest.Run(t, n, o, func(ctx context.Context, w *comm.World) error {
			random := rand.New(rand.NewPCG(seed, uint64(w.Rank())))
			to, from := (w.Rank()+1)%n, (w.Rank()+n-1)%n
			for tag := comm.Tag(0); tag < 2*rounds; tag += 2 {
				round, cancel := context.WithCancelCause(ctx)
				var calls sync.WaitGroup
				repeat := func(count *atomic.Int64, call func(i int) error) {
					calls.Go(func() {
						for i := 0; ; i++ {
							if err := call(i); err != nil {
								if !errors.Is(err, comm.ErrWithdrawn) || round.Err() == nil {
									t.Errorf("seed %d: %v", seed, err)
								}
								return
							}
							count.Add(1)
						}
					})
				}
				recv := func(tag comm.Tag, i int) error {
					b, err := []byte(nil), error(nil)
					if tag%4 < 2 {
						b, err = w.RecvBytes(round, from, tag, 1<<20)
					} else {
						b = make([]byte, len(message(tag, i)))
						_, err = w.Recv(round, from, tag, b[:len(b)/3], b[len(b)/3:])
					}
					if err == nil && !bytes.Equal(b, message(tag, i)) {
						return errors.New("wrong message")
					}
					return err
				}
				repeat(&asked, func(i int) error { return w.SendAsked(round, to, tag, message(tag, i)) })
				repeat(&taken, func(i int) error { return recv(tag, i) })
				repeat(new(atomic.Int64), func(i int) error { return w.Send(round, to, tag+1, message(tag+1, i)) })
				repeat(new(atomic.Int64), func(i int) error { return recv(tag+1, i) })
				time.Sleep(time.Duration(random.IntN(2000)) * time.Microsecond) // because the moment must be random
				cancel(comm.ErrWithdrawn)
				w.Discard(tag, tag+1)
				calls.Wait()
				if err := w.Barrier(ctx); err != nil {
					return err
				}
			}
			// Nobody receives these messages, so they fit only if the credit has come back.
			err := errors.Join(w.Barrier(ctx), w.Barrier(ctx))
			for range 2 {
				err = errors.Join(err, w.Send(ctx, to, 2*rounds, make([]byte, 200<<10)))
			}
			return errors.Join(err, w.Barrier(ctx))
		})
		if asked.Load() != taken.Load() {
			t.Errorf("seed %d: SendAsked succeeded %d times, its receive %d times", seed, asked.Load(), taken.Load())
		}
	}
}

// A receive gets the message after a withdrawn one, whether the lead fills its buffers or not.
func TestWithdrawnLead(t *testing.T) {
	for _, size := range []int{100, 256 << 10, 600 << 10} {
		commtest.Run(t, 2, commtest.Options{}, func(ctx context.Context, w *comm.World) error {
			next := pattern(0, 1, size)
			if w.Rank() == 1 {
				b := make([]byte, size)
				err := w.Barrier(ctx)
				_, failed := w.Recv(ctx, 0, 1, b[:10], b[10:])
				return errors.Join(err, failed, same("the next message", b, next), w.Barrier(ctx))
			}
			first, cancel := context.WithCancelCause(ctx)
			go func() {
				awaitSent(ctx, w, 256<<10)
				cancel(comm.ErrWithdrawn)
			}()
			if err := w.Send(first, 1, 1, pattern(0, 0, 600<<10)); !errors.Is(err, comm.ErrWithdrawn) {
				return fmt.Errorf("the first send: %v", err)
			}
			// Only an open world can tell the receive that the first message was withdrawn.
			return errors.Join(w.Barrier(ctx), w.Send(ctx, 1, 1, next), w.Barrier(ctx))
		})
	}
}

package comm_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testsample"
)

// shift sends each rank's number to the rank d positions after it.
func shift(ctx context.Context, w *comm.World, d int) error {
	n, got := w.Size(), []byte{0}
	from := (w.Rank() + n - d) % n
	_, err := w.Sendrecv(ctx, (w.Rank()+d)%n, 1, [][]byte{{byte(w.Rank())}}, from, 1, [][]byte{got})
	if err == nil && got[0] != byte(from) {
		return fmt.Errorf("got %d from rank %d", got[0], from)
	}
	return err
}

// TestSparseConnections makes the calls of a blur, and counts the connections.
func TestSparseConnections(t *testing.T) {
	// Not parallel: hundreds of ranks would starve tests that have deadlines.
	worlds := []int{2, 3, 7, 18, 64 + int(testsample.Seed(t)%200)}
	for _, n := range worlds {
		hub := []int{0, n / 2, n - 1}[n%3]
		var ends atomic.Int64
		// Hundreds of ranks in one process take seconds to close under the race detector.
		o := commtest.Options{Memory: true, Config: func(c *comm.Config) { c.Sparse, c.Hub, c.HandshakeTimeout = true, hub, time.Minute }}
		commtest.Run(t, n, o, func(ctx context.Context, w *comm.World) error {
			mine := []byte{byte(w.Rank())}
			_, err := w.GatherBytes(ctx, hub, mine, 1)
			all, gatherErr := w.Allgather(ctx, mine)
			err = errors.Join(err, gatherErr, shift(ctx, w, 1), shift(ctx, w, n-1))
			for root := 0; root < n && err == nil; root += 1 + n/20 {
				b := []byte{mine[0]}
				err = w.Bcast(ctx, root, b)
				if b[0] != byte(root) || all[root][0] != byte(root) {
					t.Errorf("rank %d of %d: Bcast gave %v, Allgather %v", root, n, b, all[root])
				}
			}
			ordered, want := func(a, b int) int { return 3*a + b }, 0
			for rank := range n {
				want = ordered(want, rank)
			}
			for _, v := range [][]int{{0}, make([]int, 3000)} {
				v[0] = w.Rank()
				err = errors.Join(err, comm.Allreduce(ctx, w, v, ordered))
				if v[0] != want {
					t.Errorf("%d ranks: Allreduce gave %d, want %d", n, v[0], want)
				}
			}
			err = errors.Join(err, w.Barrier(ctx))
			ends.Add(int64(w.Connections()))
			return err
		})
		if got := int(ends.Load()) / 2; got < n-1 || got > 3*n {
			t.Errorf("%d ranks have %d connections", n, got)
		}
	}
}

func TestSparseConnectsAnyPair(t *testing.T) {
	t.Parallel()
	const n = 10
	for _, eager := range []int{0, -1} {
		o := commtest.Options{Config: func(c *comm.Config) { c.Sparse, c.Hub, c.NoEncrypt, c.EagerLimit = true, 3, false, eager }}
		commtest.Run(t, n, o, func(ctx context.Context, w *comm.World) (err error) {
			for d := 1; d < n; d++ {
				err = errors.Join(err, shift(ctx, w, d))
			}
			if w.Connections() != n-1 || w.Transport() != "tcp+tls" {
				t.Errorf("%d connections over %s", w.Connections(), w.Transport())
			}
			return errors.Join(err, w.Barrier(ctx))
		})
	}
}

// walled is a transport that refuses connections once closed is set.
type walled struct {
	commtest.Memory
	closed atomic.Bool
}

func (f *walled) Dial(ctx context.Context, addr string) (comm.Link, error) {
	if f.closed.Load() {
		return nil, syscall.ECONNREFUSED
	}
	return f.Memory.Dial(ctx, addr)
}

// TestSparseFailures checks that pending and later calls end for a peer that was never connected.
func TestSparseFailures(t *testing.T) {
	for _, pair := range [][2]int{{1, 5}, {5, 1}} {
		me, peer := pair[0], pair[1]
		for name, c := range map[string]struct {
			rank int
			act  func(*comm.World)
			want error // nil means any error
		}{
			"peer dies":   {peer, (*comm.World).Abandon, comm.ErrLost},
			"peer closes": {peer, func(w *comm.World) { w.Close() }, comm.ErrGoodbye},
			"hub dies":    {0, (*comm.World).Abandon, comm.ErrLost},
			"close":       {me, func(w *comm.World) { w.Close() }, comm.ErrClosed},
			"lose":        {me, func(w *comm.World) { w.Lose(3, syscall.EIO) }, syscall.EIO},
			"closed port": {peer, func(w *comm.World) { _ = w.Send(context.Background(), me, 1) }, nil},
		} {
			synctest.Test(t, func(t *testing.T) {
				network := new(walled)
				o := commtest.Options{Config: func(c *comm.Config) { c.Sparse, c.Transport = true, network }}
				commtest.Each(6, o, func(ctx context.Context, w *comm.World) error {
					if w.Rank() == c.rank {
						time.AfterFunc(time.Second, func() { network.closed.Store(true); c.act(w) })
					}
					if w.Rank() == me {
						_, err := w.Recv(ctx, peer, 1)
						for _, err := range []error{err, w.Send(ctx, peer, 1)} {
							if err == nil || ctx.Err() != nil || c.want != nil && !errors.Is(err, c.want) {
								t.Errorf("%s: rank %d got %v", name, me, err)
							}
						}
					}
					<-ctx.Done()
					return nil
				})
			})
		}
	}
}

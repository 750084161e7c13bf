package comm_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
)

// fractions returns numbers whose sum depends on its order.
func fractions(seed, n int) []float64 {
	v := make([]float64, n)
	for i := range v {
		v[i] = 1 / float64(3*seed+i+1)
	}
	return v
}

// inAllWorlds runs body in small worlds that poll or sleep, with all links or with few.
func inAllWorlds(t *testing.T, body func(context.Context, *comm.World) error) {
	for _, size := range []int{1, 2, 5} {
		for _, change := range []func(*comm.Config){
			func(c *comm.Config) { c.Poll = 50 * time.Microsecond },
			func(c *comm.Config) { c.Sparse = true },
		} {
			commtest.Run(t, size, commtest.Options{Config: change}, func(ctx context.Context, w *comm.World) error {
				if err := body(ctx, w); err != nil {
					return err
				}
				return w.Barrier(ctx)
			})
		}
	}
}

func TestReduceIsAllreduceOnTheRoot(t *testing.T) {
	inAllWorlds(t, func(ctx context.Context, w *comm.World) error {
		for i, length := range []int{0, 9, 32768, 70001} {
			root, got, want := i%w.Size(), fractions(w.Rank(), length), fractions(w.Rank(), length)
			if err := errors.Join(comm.Reduce(ctx, w, root, got, comm.Sum), comm.Allreduce(ctx, w, want, comm.Sum)); err != nil {
				return err
			}
			if w.Rank() != root {
				want = fractions(w.Rank(), length)
			}
			if !slices.Equal(got, want) {
				t.Errorf("rank %d has wrong values among %d, with root %d", w.Rank(), length, root)
			}
		}
		return nil
	})
}

func TestAlltoallTransposes(t *testing.T) {
	part := func(from, to int) []float64 { return fractions(10*from+to, (1+from+2*to)%4*20000) }
	inAllWorlds(t, func(ctx context.Context, w *comm.World) error {
		var send, got, want [][]float64
		for peer := range w.Size() {
			send, want = append(send, part(w.Rank(), peer)), append(want, part(peer, w.Rank()))
			got = append(got, make([]float64, len(want[peer])))
		}
		err := comm.Alltoall(ctx, w, send, got)
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("rank %d of %d has wrong parts", w.Rank(), w.Size())
		}
		return err
	})
}

func TestSendNumbers(t *testing.T) {
	commtest.Run(t, 2, commtest.Options{}, func(ctx context.Context, w *comm.World) error {
		sent, got := []int16{-1, 2, 3}, make([]int16, 5)
		if w.Rank() == 0 {
			return errors.Join(comm.Send(ctx, w, 1, 0, sent), comm.Send(ctx, w, 1, 0, sent))
		}
		n, err := comm.Recv(ctx, w, 0, 0, got)
		if err != nil || !slices.Equal(got[:n], sent) {
			return fmt.Errorf("got %v, %v", got[:n], err)
		}
		if _, err := comm.Recv(ctx, w, 0, 0, make([]float32, 2)); err == nil {
			t.Error("six bytes were taken as float32")
		}
		return nil
	})
}

func TestAllgatherGivesNumbers(t *testing.T) {
	inAllWorlds(t, func(ctx context.Context, w *comm.World) error {
		all, err := comm.Allgather(ctx, w, fractions(w.Rank(), w.Rank()))
		for rank, got := range all {
			if !slices.Equal(got, fractions(rank, rank)) {
				t.Errorf("rank %d has %v of rank %d", w.Rank(), got, rank)
			}
		}
		return err
	})
}

// A shift around a ring works for any distance, including those that lead a rank to itself.
func TestPeriodicShift(t *testing.T) {
	inAllWorlds(t, func(ctx context.Context, w *comm.World) error {
		for distance := range w.Size() {
			for _, length := range []int{0, 9, 200001} {
				to, from := (w.Rank()+distance)%w.Size(), (w.Rank()+w.Size()-distance)%w.Size()
				mine, got := fractions(w.Rank(), length), make([]float64, length)
				_, err := w.Sendrecv(ctx, to, 1, [][]byte{comm.Bytes(mine)}, from, 1, [][]byte{comm.Bytes(got)})
				if err != nil || !slices.Equal(got, fractions(from, length)) {
					return fmt.Errorf("%d numbers from rank %d differ: %v", length, from, err)
				}
			}
		}
		return nil
	})
}

package comm_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"halorun/comm"
)

func TestRequestsKeepTheirOrder(t *testing.T) {
	inAllWorlds(t, func(ctx context.Context, w *comm.World) error {
		var out, in [][]float64
		for i := range 40 {
			length := 1 + i%10*5000
			out, in = append(out, fractions(i, length)), append(in, make([]float64, length))
		}
		err := passOn(ctx, w, out, in)
		if !slices.EqualFunc(in, out, slices.Equal) {
			t.Error("the blocks differ")
		}
		return err
	})
}

// docs/hosts/spmd.md shows the rest of this file.

// request waits for a call that runs in the background, like MPI_Wait.
type request func() error

// start begins a call when the previous one with the same peer and tag has ended.
func start(previous request, call func() error) request {
	wait := sync.OnceValue(func() error {
		if err := previous(); err != nil {
			return err
		}
		return call()
	})
	go wait()
	return wait
}

// passOn sends blocks to the next rank of a ring, and receives those of the rank before it.
func passOn(ctx context.Context, world *comm.World, out, in [][]float64) error {
	rank, size := world.Rank(), world.Size()
	sent := func() error { return nil }
	for _, block := range out {
		sent = start(sent, func() error { return comm.Send(ctx, world, (rank+1)%size, 0, block) })
	}
	for _, block := range in {
		if _, err := comm.Recv(ctx, world, (rank+size-1)%size, 0, block); err != nil {
			return err
		}
	}
	return sent()
}

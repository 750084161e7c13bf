package comm_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
)

// TestLose checks that World.Lose ends all pending and later calls, with every peer. No link may
// fail before that.
func TestLose(t *testing.T) {
	t.Parallel()
	for _, memory := range []bool{true, false} {
		why := errors.New("its host is gone")
		ended := make(chan struct{}, 3)
		errs := commtest.Each(4, commtest.Options{Memory: memory}, func(ctx context.Context, w *comm.World) error {
			if w.Rank() == 3 { // does nothing, like a rank that hangs
				for range cap(ended) {
					select {
					case <-ended:
					case <-ctx.Done():
					}
				}
				w.Abandon()
				return nil
			}
			defer func() { ended <- struct{}{} }()
			others := []int{(w.Rank() + 1) % 3, 3}
			results := make(chan error, 4*len(others))
			calls := func() {
				for _, peer := range others {
					go func() { _, err := w.Recv(ctx, peer, 1, make([]byte, 1)); results <- err }()
					go func() { results <- w.Send(ctx, peer, 2, make([]byte, 1<<20)) }()
				}
			}
			calls()
			// The test covers calls that wait when the rank is lost, and calls that start later. All of
			// them must end, so the result does not depend on the time.
			time.Sleep(10 * time.Millisecond) // until nearly all calls wait, which nothing shows from outside
			w.Lose(3, why)
			calls()
			for range cap(results) {
				err := <-results
				var lost *comm.RankError
				if !errors.As(err, &lost) || ctx.Err() != nil {
					return fmt.Errorf("a call ended with %v", err)
				}
			}
			// Another rank may have ended the link first.
			if err := w.Barrier(ctx); !errors.Is(err, why) && !errors.Is(err, comm.ErrLost) {
				return fmt.Errorf("a barrier after the loss: %v", err)
			}
			w.Abandon()
			return nil
		})
		for rank, err := range errs {
			if rank < 3 && err != nil && !errors.Is(err, comm.ErrClosed) {
				t.Errorf("memory %t: rank %d: %v", memory, rank, err)
			}
		}
	}
}

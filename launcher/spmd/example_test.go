package spmd_test

import (
	"context"
	"fmt"

	"halorun/comm"
	"halorun/launcher/spmd"
)

// The ranks add up a number in each of 100 steps. After a loss, they go on from the latest step that
// all have saved. Run the program as "./program -n 8"; Main does not return.
func Example() {
	spmd.Main(func(ctx context.Context, world *comm.World) error {
		sum := []int64{0}
		step, saved, err := spmd.Restore(ctx)
		copy(comm.Bytes(sum), saved)
		for ; step < 100 && err == nil; step++ {
			sum[0] += int64(world.Rank())
			err = spmd.Save(ctx, step+1, comm.Bytes(sum))
		}
		if err != nil {
			return err
		}

		err = comm.Reduce(ctx, world, 0, sum, comm.Sum)
		if err == nil && world.Rank() == 0 {
			fmt.Println(sum[0])
		}
		return err
	})
}

// Counter adds the numbers of all ranks in each step, and has the fault that its flag names.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"

	"halorun/comm"
	"halorun/launcher/spmd"
)

var fault = flag.String("fault", "", "error, panic, exit, return, order or wait")

func main() { spmd.Main(count) }

func count(ctx context.Context, world *comm.World) error {
	if flag.NArg() > 0 {
		return runPattern(ctx, world, flag.Arg(0))
	}
	sums := make([]int, 50000) // for several pieces
	step, saved, err := spmd.Restore(ctx)
	copy(comm.Bytes(sums), saved)
	first := step
	for ; step < 10 && err == nil; step++ {
		sum := []int{world.Rank()}
		err = cmp.Or(spmd.Save(ctx, step, comm.Bytes(sums)), comm.Allreduce(ctx, world, sum, comm.Sum))
		sums[len(sums)-1] += sum[0]
		if world.Rank() != 1 || step != first+4 || err != nil {
			continue
		}
		switch *fault {
		case "error":
			return errors.New("no luck")
		case "panic":
			panic("no luck")
		case "return":
			return nil
		case "order":
			return spmd.Save(ctx, 1, nil)
		case "wait":
			fmt.Fprintln(os.Stderr, "waiting at step", step)
			<-ctx.Done()
		}
	}
	if err != nil {
		panic(err.Error()) // this hides the type of the error
	}
	if *fault == "exit" && world.Rank() == 1 {
		os.Exit(9)
	}
	fmt.Fprintf(os.Stderr, "rank %d of %d: %d from step %d\n", world.Rank(), world.Size(), sums[len(sums)-1], first)
	return nil
}

package comm_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"sync"

	"halorun/comm"
	"halorun/comm/commtest"
)

// Four ranks connect over TCP and add their numbers. They are goroutines here; processes need a Bootstrap
// that all of them can reach.
func Example() {
	const size = 4
	ctx, key, bootstrap := context.Background(), []byte(rand.Text()), commtest.NewBootstrap(size)
	var ranks sync.WaitGroup
	for rank := range size {
		ranks.Go(func() {
			world, err := comm.Join(ctx, comm.Config{Rank: rank, Size: size, Key: key, Bootstrap: bootstrap})
			if err != nil {
				log.Fatal(err)
			}
			defer world.Close()
			sum := []int{rank}
			if err := comm.Allreduce(ctx, world, sum, comm.Sum); err != nil {
				log.Fatal(err)
			}
			if rank == 0 {
				fmt.Println(sum)
			}
		})
	}
	ranks.Wait()
	// Output: [6]
}

// inTwoRanks runs a function on two ranks, which are goroutines.
func inTwoRanks(run func(ctx context.Context, world *comm.World) error) {
	if err := errors.Join(commtest.Each(2, commtest.Options{}, run)...); err != nil {
		log.Fatal(err)
	}
}

// Only the root knows the length of what it tells the others.
func ExampleWorld_BcastBytes() {
	inTwoRanks(func(ctx context.Context, world *comm.World) error {
		size, err := world.BcastBytes(ctx, 0, []byte("640 480"), 100)
		if world.Rank() == 1 {
			fmt.Printf("%s\n", size)
		}
		return err
	})
	// Output: 640 480
}

// Rank 0 gives each rank a part, and collects the results.
func ExampleWorld_Scatterv() {
	inTwoRanks(func(ctx context.Context, world *comm.World) error {
		parts, mine := [][]byte{[]byte("ab"), []byte("cd")}, make([]byte, 2)
		if err := world.Scatterv(ctx, 0, parts, mine); err != nil {
			return err
		}
		err := world.Gatherv(ctx, 0, bytes.ToUpper(mine), parts)
		if world.Rank() == 0 {
			fmt.Printf("%s\n", parts)
		}
		return err
	})
	// Output: [AB CD]
}

// Two neighbours swap the rows at their border, and neither waits for the other to receive.
func ExampleWorld_Sendrecv() {
	inTwoRanks(func(ctx context.Context, world *comm.World) error {
		peer := 1 - world.Rank()
		edge, halo := [][]byte{fmt.Append(nil, "row of rank ", world.Rank())}, [][]byte{make([]byte, 13)}
		_, err := world.Sendrecv(ctx, peer, 0, edge, peer, 0, halo)
		if world.Rank() == 0 {
			fmt.Printf("%s\n", halo[0])
		}
		return err
	})
	// Output: row of rank 1
}

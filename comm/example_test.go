package comm_test

import (
	"context"
	"crypto/rand"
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

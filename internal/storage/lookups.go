package storage

import (
	"sync"
	"sync/atomic"
)

// LookUpBatch is how many files a caller of LookUp should take at a time.
const LookUpBatch = 512

// LookUp calls look for the numbers below n, many at a time. On a file server, each look at a file
// is a round trip.
func LookUp(n int, look func(i int)) {
	const atOnce = 32
	var next atomic.Int64
	work := func() {
		for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
			look(i - 1)
		}
	}

	var others sync.WaitGroup
	for range min(n, atOnce) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
}

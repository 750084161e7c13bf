package folder

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
)

// TestQueueOrder checks the laws of the queue: previews come first; no client gets two turns while
// another one waits; within a window of one client, the largest comes first, except in a
// server; and every image comes once, unless it was cancelled.
func TestQueueOrder(t *testing.T) {
	t.Parallel()
	seed := testsample.Seed(t)
	checkQueueOrder(t, seed, queue{})
	checkQueueOrder(t, seed+1, queue{serves: true})
}

func checkQueueOrder(t *testing.T, seed uint64, q queue) {
	rng := rand.New(rand.NewPCG(seed, 9))
	waiting := make(map[*ticket]bool)
	turns := make(map[string]int) // of others while a client waits, by that client
	for n := range 3_000 {
		if rng.IntN(3_000) > n || len(waiting) == 0 {
			e := &Entry{N: n, Size: rng.Int64N(50), Client: fmt.Sprint(rng.IntN(4)), Preview: rng.IntN(10) == 0}
			one := &ticket{Entry: e}
			q.add(one)
			waiting[one] = true
			continue
		}
		if rng.IntN(20) == 0 {
			for one := range waiting {
				one.cancelled = true
				q.count--
				delete(waiting, one)
				break
			}
		}
		got := q.take()
		if got == nil {
			if len(waiting) > 0 {
				t.Fatalf("%d pictures are lost", len(waiting))
			}
			continue
		}
		if !waiting[got] {
			t.Fatalf("picture %d came twice, or although it was cancelled", got.N)
		}
		others := make(map[string]bool)
		for one := range waiting {
			switch {
			case one.Preview && !got.Preview:
				t.Fatalf("picture %d came before preview %d", got.N, one.N)
			case one.Preview != got.Preview:
			case one.Client != got.Client:
				others[one.Client] = true
			case q.serves && one.N < got.N:
				t.Fatalf("picture %d of a server came before picture %d", got.N, one.N)
			case one.window < got.window || one.window == got.window && one.Size > got.Size:
				t.Fatalf("picture %d (size %d) came before picture %d (size %d)", got.N, got.Size, one.N, one.Size)
			}
		}
		delete(waiting, got)
		if !got.Preview {
			maps.DeleteFunc(turns, func(client string, _ int) bool { return !others[client] }) // its wait is over
			for other := range others {
				turns[other]++
				if turns[other] > 4 {
					t.Fatalf("client %s waited for %d turns of 3 others", other, turns[other])
				}
			}
		}
		if q.count != len(waiting) {
			t.Fatalf("count %d, want %d", q.count, len(waiting))
		}
	}
}

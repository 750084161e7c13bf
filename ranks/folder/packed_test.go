package folder

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"halorun/internal/testutil/testsample"

	"pgregory.net/rapid"
)

// Whenever entries are added and taken, the queue gives each one back once and unchanged.
func TestLongQueueKeepsEntries(t *testing.T) {
	testsample.Slow(t)
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		var q queue
		added := make(map[int]Entry)
		take := func() {
			e := q.take().Entry
			if !reflect.DeepEqual(*e, added[e.N]) {
				t.Fatalf("%+v, want %+v", e, added[e.N])
			}
			delete(added, e.N)
		}

		for n := 1; n <= 4*window; n++ {
			e := Entry{
				N: n, In: fmt.Sprint("/in/", random.IntN(200)), Out: fmt.Sprint(n), Tag: "etag"[:random.IntN(5)], Page: n % 3,
				Size: random.Int64(), ModTime: -random.Int64(), Inode: random.Uint64(), Device: uint64(n / 700), Replace: random.IntN(9) == 0,
			}
			added[n] = e
			q.addListed(&e)
			if random.IntN(4) == 0 {
				take()
			}
		}
		if q.later.count == 0 {
			t.Error("no entry is packed")
		}
		for q.count > 0 {
			take()
		}
		if len(added) > 0 {
			t.Errorf("%d entries are lost", len(added))
		}
	})
}

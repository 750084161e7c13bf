package jobs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/testutil/testsample"
)

// Standbys come in any order. One leads at a time, all get the outcome, and nothing is left.
func TestStandbysAgree(t *testing.T) {
	for round := range uint64(12) {
		rng, root := rand.New(rand.NewPCG(testsample.Seed(t), round)), t.TempDir()
		count := 2 + rng.Int32N(4)
		last := 1 + rng.Int32N(count)                                  // the head that ends the job
		if dir := filepath.Join(root, headPrefix+"ab"); round%3 == 0 { // after a power loss
			if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(dir+"/7", nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}

		var leading, heads, told atomic.Int32
		standBy := func(c Candidate, work time.Duration) {
			head, outcome, err := c.StandBy(context.Background(), Watcher{Head: func(string, string) {}})
			if head == nil {
				if err != nil || outcome.Status != 3 {
					t.Errorf("round %d: %v, %v", round, outcome, err)
				}
				told.Add(1)
				return
			}
			rivals := leading.Add(1) - 1
			time.Sleep(work) // on synctest's clock
			if _, err := c.Lead(context.Background()); rivals > 0 || !errors.Is(err, ErrRuns) || head.IsReplaced() {
				t.Errorf("round %d: %d other heads; one more gets %v", round, rivals, err)
			}
			leading.Add(-1)
			if heads.Add(1) == last {
				outcome = &Outcome{Status: 3}
			}
			leave(head, outcome)
		}
		synctest.Test(t, func(*testing.T) {
			var all sync.WaitGroup
			for i := range count {
				work := time.Duration(3+rng.IntN(9)) * time.Second
				all.Go(func() {
					standBy(Candidate{Place: Place{Root: root}, Key: "ab", Run: fmt.Sprint(i), Lost: func() {}}, work)
				})
				time.Sleep(time.Duration(rng.IntN(3)) * 250 * time.Millisecond) // on synctest's clock
			}
			all.Wait()
		})
		if left, _ := os.ReadDir(root); heads.Load() != last || told.Load() != count-last || len(left) > 0 {
			t.Errorf("round %d: %d heads of %d, %d were told; left are %v", round, heads.Load(), last, told.Load(), left)
		}
	}
}

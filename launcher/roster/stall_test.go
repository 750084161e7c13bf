package roster

import (
	"slices"
	"testing"
	"time"

	"halorun/launcher/control"
)

func TestStalls(t *testing.T) {
	for name, c := range map[string]struct {
		slots, hanging, aside []int
		lasts                 time.Duration
	}{
		"one of two":           {[]int{0, 1, 1}, []int{1}, []int{1}, stallTime},
		"for a moment":         {[]int{0, 1, 1}, []int{1}, nil, stallTime - control.StallEvery},
		"all workers":          {[]int{0, 1, 1}, []int{1, 2}, nil, time.Hour},
		"the head, too":        {[]int{1, 1, 1}, []int{0, 1}, nil, time.Hour},
		"the only host":        {[]int{0, 1}, []int{1}, nil, time.Minute},
		"the only host, later": {[]int{0, 1}, []int{1}, []int{1}, lastHostStallTime},
		"too many":             {[]int{1, 1, 1, 1}, []int{1, 2, 3}, []int{1, 2}, time.Hour},
	} {
		w := newCluster(recalling(Config{}), c.slots...)
		for lasted := control.StallEvery; lasted <= c.lasts; lasted += control.StallEvery {
			for _, h := range c.hanging {
				if a := w.agents[h]; a != nil {
					w.step(Received{h, &control.Stalled{Member: a.ranks[0], Lasted: lasted}})
				}
			}
			w.pass(control.StallEvery, false)
		}

		if w.end != nil {
			t.Errorf("%s: %v", name, w.end.Err)
		}
		if aside := filter(c.hanging, func(h int) bool { return w.agents[h] == nil }); !slices.Equal(aside, c.aside) {
			t.Errorf("%s: hosts %v are set aside, want %v", name, aside, c.aside)
		}
	}
}

// A file that no host can read ends the job with its own error.
func TestFileFailsOnAllHosts(t *testing.T) {
	w := newCluster(Config{Policy: Policy{MaxRestarts: 3}}, 0, 1, 1, 1, 1, 1, 1)
	for h := 1; w.end == nil; h++ {
		w.step(Received{h, &control.Finished{Member: w.agents[h].ranks[0], Epoch: w.start.Epoch, Status: control.StatusInput, Disk: true}})
		w.settle(false)
	}
	if failed, ok := w.end.Err.(*RankFailed); !ok || failed.Host != "h3" {
		t.Errorf("%v", w.end.Err)
	}
}

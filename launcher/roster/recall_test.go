package roster

import (
	"errors"
	"slices"
	"testing"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/control"
)

func recalling(c Config) Config {
	c.MaxRestarts, c.Recalls = 1, func(hostfiles.Host) bool { return true }
	return c
}

// pass lets time go by, in which no host answers if they are down. It returns when hosts were tried in vain.
func (w *world) pass(d time.Duration, down bool) (tried []time.Time) {
	for end := w.now.Add(d); w.end == nil; {
		switch next := w.Deadline(); {
		case down && len(w.asked) > 0:
			h := w.asked[0].Host
			w.asked, tried = w.asked[1:], append(tried, w.now)
			w.step(Reached{Host: h, Err: errors.New("down")})
		case w.move(false):
		case next.IsZero() || next.After(end):
			w.now = end
			return tried
		default:
			w.now = next
			w.step(nil)
		}
	}
	return tried
}

// The launcher notices one silent host after the other, and meanwhile gives their ranks to those that it has not missed yet.
func TestOutageOfHead(t *testing.T) {
	slots := append(slices.Repeat([]int{2}, 30), -2)
	for _, keep := range []bool{false, true} {
		w := newCluster(recalling(Config{Policy: Policy{KeepSlots: keep}}), slots...)
		want := w.loads()
		for h := 1; h < len(slots); h++ {
			w.step(Disconnected{Host: h, Cause: Silent})
		}
		w.pass(20*time.Second, true)
		if n := len(w.agents[0].ranks); n > 2+mostCrowded || w.end != nil {
			t.Fatalf("KeepSlots %v: %d ranks on the head; %+v", keep, n, w.end)
		}
		w.pass(time.Minute, false)
		if !w.Deadline().IsZero() || !slices.Equal(w.loads(), want) || !w.hasSpare() {
			t.Errorf("KeepSlots %v: ranks %v", keep, w.loads())
		}
	}
}

func TestRecallsSlowDown(t *testing.T) {
	w := newCluster(recalling(Config{}), 1, 1)
	w.step(Disconnected{Host: 1, Cause: Unconnected})
	tried, epoch := w.pass(7*24*time.Hour, true), w.start.Epoch
	for i, wait := 1, firstRecall; i < len(tried); i, wait = i+1, min(2*wait, lastRecall) {
		if got := tried[i].Sub(tried[i-1]); got != wait {
			t.Fatalf("attempt %d after %v, want %v", i, got, wait)
		}
	}
	if got := w.loads(); epoch != 2 || !slices.Equal(got, []int{1, 1}) {
		t.Errorf("%d epochs while it was down; ranks %v", epoch, got)
	}
}

func TestFlappingHost(t *testing.T) {
	for _, cause := range []Cause{Silent, Unconnected} {
		w := newCluster(recalling(Config{}), 1, 1, 1)
		w.step(Disconnected{Host: 1, Cause: Silent})
		for range 600 {
			if w.pass(time.Second, false); w.agents[1] != nil {
				w.step(Disconnected{Host: 1, Cause: cause})
			}
		}
		if w.start.Epoch > 24 || w.end != nil {
			t.Errorf("%s: %d epochs in ten minutes; %+v", cause, w.start.Epoch, w.end)
		}
		w.pass(lastRecall+steadyTime, false)
		w.step(Disconnected{Host: 1, Cause: Silent})
		if w.pass(firstRecall+gatherTime, false); w.agents[1] == nil {
			t.Errorf("%s: a steady host is not forgiven", cause)
		}
	}
}

func TestHostsThatStayOut(t *testing.T) {
	lost, remove := Disconnected{Host: 1, Cause: Silent}, Order{Host: entry(1, 1), Remove: true}
	for name, c := range map[string]struct {
		config Config
		do     func(*world)
	}{
		"drained":                {do: func(w *world) { w.order(remove) }},
		"lost while it drains":   {do: func(w *world) { w.order(remove); w.step(lost) }},
		"removed after its loss": {do: func(w *world) { w.step(lost); w.pass(0, true); w.order(remove) }},
		"evicted":                {do: func(w *world) { w.step(Received{1, &control.Interruption{}}); w.step(lost) }},
		"set aside":              {do: func(w *world) { w.step(Blame{Member: 1}); w.step(Blame{Member: 1}) }},
		"its scratch disk":       {do: func(w *world) { w.step(Received{1, &control.Finished{Member: 1, Epoch: 1, Status: 1, Scratch: true}}) }},
		"shrink":                 {Config{Policy: Policy{Shrink: true}}, func(w *world) { w.step(lost) }},
		"removed during an attempt": {do: func(w *world) {
			w.step(lost)
			w.pass(0, true)
			w.now = w.Deadline()
			w.step(nil)
			w.order(remove)
		}},
	} {
		w := newCluster(recalling(c.config), 1, 1, 1)
		c.do(w)
		if w.pass(time.Hour, false); w.agents[1] != nil || w.end != nil || len(w.hosts.missed) > 0 {
			t.Errorf("%s: %+v; %+v", name, w.Hosts(), w.end)
		}
	}
}

// Scratch disks that are too small everywhere end the job with their own error.
func TestAllScratchDisksAreFull(t *testing.T) {
	w := newCluster(Config{Policy: Policy{MaxRestarts: 3}}, 0, 1, 1, 1, 1, 1, 1)
	for h := 1; w.end == nil; h++ {
		w.step(Received{h, &control.Finished{Member: w.agents[h].ranks[0], Epoch: w.start.Epoch, Status: 1, Scratch: true}})
		w.settle(false)
	}
	if failed, ok := w.end.Err.(*RankFailed); !ok || failed.Host != "h3" {
		t.Errorf("%v", w.end.Err)
	}
}

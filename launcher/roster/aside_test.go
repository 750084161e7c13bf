package roster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"halorun/launcher/control"
)

// newCluster returns a running job whose hosts have the given slots. Negative ones make a spare.
func newCluster(c Config, slots ...int) *world {
	for i, n := range slots {
		c.Hosts = append(c.Hosts, Host{Host: entry(i, max(n, -n)), Machine: fmt.Sprint(i), Spare: n < 0})
		c.Placement = append(c.Placement, slices.Repeat([]int{i}, max(0, n))...)
	}
	w := newWorld(c, rand.New(rand.NewPCG(1, 1)))
	w.settle(false)
	return w
}

// loads returns how many ranks each host runs, after all changes have ended.
func (w *world) loads() (ranks []int) {
	w.settle(false)
	for _, h := range w.hosts.all {
		ranks = append(ranks, w.seats.load()[h])
	}
	return ranks
}

func TestSetAside(t *testing.T) {
	for name, c := range map[string]struct {
		slots          []int
		member, second uint32
		successes      []int // before each failure
		want           []int
	}{
		"one failure":      {[]int{1, 2, -2}, 1, 0, []int{0}, []int{1, 2, 0}},
		"rare failures":    {[]int{1, 2, -2}, 1, 0, []int{0, 3, 3, 900, 1}, []int{1, 2, 0}},
		"two in a row":     {[]int{1, 2, -2}, 1, 0, []int{900, 0}, []int{1, 0, 2}},
		"every other":      {[]int{1, 2, -2}, 1, 0, []int{1, 1, 1}, []int{1, 0, 2}},
		"without a spare":  {[]int{1, 2}, 2, 0, []int{0, 0}, []int{1, 0}},
		"the head":         {[]int{2, 1, -1}, 1, 2, []int{0, 0}, []int{0, 1, 1}},
		"on one machine":   {[]int{3}, 1, 2, []int{0, 0}, []int{2}},
		"the head of that": {[]int{3}, 0, 2, []int{0, 0}, []int{2}},
	} {
		w := newCluster(Config{}, c.slots...)
		for _, n := range c.successes {
			w.step(Blame{Member: c.member, Second: c.second, Successes: n})
		}
		if got := w.loads(); !slices.Equal(got, c.want) || w.end != nil {
			t.Errorf("%s: ranks %v, want %v; %+v", name, got, c.want, w.end)
		}
	}
}

// Without a spare, hosts keep the ranks whose calls succeed.
func TestBrokenGPUs(t *testing.T) {
	w := newCluster(Config{}, 2, 2)
	w.step(Received{0, &control.Called{Member: 0}})
	w.step(Received{1, &control.Called{Member: 2}})
	for range 2 {
		w.step(Blame{Member: 1, Second: 2})
		w.step(Blame{Member: 3, Second: 0})
	}
	if got := w.loads(); !slices.Equal(got, []int{1, 1}) {
		t.Errorf("ranks %v", got)
	}
}

// A host on which a rank keeps dying makes way for a spare. Work that ends its rank anywhere still ends the job.
func TestCrashLoop(t *testing.T) {
	w := newCluster(Config{Policy: Policy{MaxRestarts: 3, RestartsInRow: true}, Judges: Judges{Measure: func([]byte, [][]byte) (float64, bool) { return 0, false }}}, 1, 1, 1, 1, -1)
	kill := func(host, times int) {
		for ; times > 0 && w.end == nil; times-- {
			w.agents[host].kill(func(uint32) bool { return true })
			w.settle(false)
		}
	}
	kill(1, mostCrashes)
	if got := w.loads(); !slices.Equal(got, []int{1, 0, 1, 1, 1}) {
		t.Errorf("ranks %v", got)
	}
	kill(2, mostCrashes)
	kill(3, mostCrashes+1)
	if w.end == nil {
		t.Error("the job goes on")
	}
}

// A replacement does not get the GPU of a rank that was set aside.
func TestSlotStaysEmpty(t *testing.T) {
	w := newCluster(Config{Policy: Policy{MaxRestarts: 1}}, 3)
	w.step(Blame{Member: 1})
	w.step(Blame{Member: 1})
	w.settle(false)
	w.agents[0].kill(func(member uint32) bool { return member == 2 })
	w.settle(false)
	if m := w.seats.all[2].member; m.Member == 2 || m.local != 2 {
		t.Errorf("member %d has the local number %d", m.Member, m.local)
	}
}

// A block goes to another host, and there to a rank whose calls succeed, also if that takes a moment to show.
func TestRetryPrefersHealthyHost(t *testing.T) {
	w := newCluster(Config{}, 2, 1, 1)
	w.step(Received{0, &control.Called{Member: 1}})
	w.step(Received{0, &control.Called{Member: 0, Failed: true}})
	w.step(Received{1, &control.Called{Member: 2, Failed: true}})
	w.step(Received{2, &control.Called{Member: 3}})
	if second := w.retries.open[0].second; second == nil || second.Member != 3 {
		t.Errorf("chose %+v", second)
	}
}

func TestKeepSlots(t *testing.T) {
	for keep, want := range map[bool][]int{false: {1, 0, 4, 1}, true: {1, 0, 2, 1}} {
		w := newCluster(Config{Policy: Policy{MaxRestarts: 1, KeepSlots: keep}}, 1, 3, 2, -1)
		w.step(Disconnected{Host: 1, Cause: Silent})
		if got := w.loads(); !slices.Equal(got, want) {
			t.Errorf("KeepSlots %v: ranks %v, want %v", keep, got, want)
		}
	}
}

func TestCutOffHostIsReplaced(t *testing.T) {
	w := newCluster(Config{Policy: Policy{MaxRestarts: 1}}, 1, 2, -2)
	w.step(Received{1, &control.Finished{Member: 1, Epoch: 1, Status: 1, CutOff: true}})
	if got := w.loads(); !slices.Equal(got, []int{1, 0, 2}) || w.end != nil {
		t.Errorf("ranks %v; %+v", got, w.end)
	}
}

// A host that loses sight of INPUT gets new ranks, as long as restarts are left. The head has nobody to ask.
func TestUnseenInput(t *testing.T) {
	for _, hosts := range [][]int{{1, 1}, {1, 2, 0}} {
		w := newCluster(Config{Policy: Policy{MaxRestarts: 1}}, 1, 2, 1)
		for _, h := range hosts {
			if got := w.loads(); w.end != nil || !slices.Equal(got, []int{1, 2, 1}) {
				t.Fatalf("%v: ranks %v; %+v", hosts, got, w.end)
			}
			w.step(Received{h, &control.Finished{Member: w.agents[h].ranks[0], Epoch: w.start.Epoch, Status: 3, Unseen: true}})
		}
		if failed, ok := w.end.Err.(*RankFailed); !ok || failed.Status != 3 {
			t.Errorf("%v: %v", hosts, w.end.Err)
		}
	}
}

// A host that can work without the store stays, unless a spare can replace it.
func TestDetouredHost(t *testing.T) {
	for _, c := range [][2][]int{{{1, 2}, {1, 2}}, {{1, 2, -1}, {1, 0, 1}}} {
		w := newCluster(Config{}, c[0]...)
		w.step(Received{1, &control.CutOff{Member: 1}})
		w.step(Received{1, &control.CutOff{Member: 2}})
		if got := w.loads(); !slices.Equal(got, c[1]) {
			t.Errorf("slots %v: ranks %v, want %v", c[0], got, c[1])
		}
	}
}

// Losses add up unless the job has advanced between them, and the rank has worked or run for a while.
func TestRestartsInRow(t *testing.T) {
	for name, c := range map[string]struct {
		done   string // one digit for each loss
		worked bool
		life   time.Duration
		fails  bool
	}{
		"progress":               {"123456", true, 0, false},
		"progress now and then":  {"112233", true, 0, false},
		"progress of others":     {"123456", false, time.Minute, false},
		"a crash loop":           {"123456", false, settleTime - 1, true},
		"no progress":            {"123333", true, time.Minute, true},
		"the same work repeated": {"535353", true, time.Minute, true},
	} {
		var script []step
		for id, done := range []byte(c.done) {
			m := uint32(id)
			script = append(script, step{0, &control.Attached{Member: m}}, step{0, &control.Progress{Member: m, Result: []byte{done}}})
			script = append(script, step{c.life, &control.Exited{Member: m, Signal: 9}})
		}
		script = append(script, step{0, &control.Attached{Member: 6}}, step{0, &control.Finished{Member: 6, Epoch: 7}}, step{0, &control.Exited{Member: 6}})
		progress := func(_ []byte, all [][]byte) (float64, bool) { return float64(all[0][0]), c.worked }
		if err := play(Config{Policy: Policy{MaxRestarts: 2, RestartsInRow: true}, Judges: Judges{Measure: progress}}, 1, script).end.Err; (err != nil) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
	}
}

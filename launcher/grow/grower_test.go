package grow

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/roster"
)

// cloud stands in for a provider that remembers its machines, and for a job on them. Each host
// computes one pixel a second.
type cloud struct {
	min    int
	pixels float64
	boot   time.Duration
	limit  int    // of the head, in pixels a second; 0 for none
	late   bool   // hosts are printed only when they have booted
	failAt int    // 2n: call n fails before it acts; 2n+1: afterwards
	dead   string // this machine never answers
	quota  int    // the most machines that are printed; 0 for all
	extra  string // is printed besides the machines

	t        *testing.T
	mu       sync.Mutex
	machines []string
	ready    map[string]time.Time
	states   map[string]roster.HostState
	calls    []int
	done     float64
	warnings strings.Builder
}

func (c *cloud) request(_ context.Context, wanted int, remove []string) (hosts []hostfiles.Host, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.calls = append(c.calls, wanted); c.failAt == 2*len(c.calls) {
		return nil, errors.New("refused")
	}
	c.machines = slices.DeleteFunc(c.machines, func(name string) bool { return slices.Contains(remove, name) })
	for len(c.machines) < wanted {
		name := fmt.Sprint("vm", len(c.ready))
		c.machines, c.ready[name] = append(c.machines, name), time.Now().Add(c.boot)
	}
	c.machines = c.machines[len(c.machines)-wanted:]
	for name, state := range c.states {
		if state == roster.StateWorking && name != "head" && !slices.Contains(c.machines, name) {
			c.t.Errorf("%s was deleted while it worked", name)
		}
	}
	if c.failAt == 2*len(c.calls)+1 {
		return nil, errors.New("no answer")
	}
	for _, name := range c.machines {
		if !c.late || time.Now().After(c.ready[name]) {
			hosts = append(hosts, hostfiles.Host{Name: name})
		}
	}
	if c.quota > 0 {
		hosts = hosts[:min(len(hosts), c.quota)]
	}
	if c.extra != "" && wanted > 0 {
		hosts = append(hosts, hostfiles.Host{Name: c.extra})
	}
	return hosts, nil
}

func (c *cloud) IsHead(_ context.Context, h hostfiles.Host) bool { return h.Name == "localhost" }

func (c *cloud) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cloud) Add(_ context.Context, h ...hostfiles.Host) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h[0].Name == c.extra {
		c.t.Errorf("%s was added", c.extra)
	}
	if h[0].Name == c.dead || !slices.Contains(c.machines, h[0].Name) || time.Now().Before(c.ready[h[0].Name]) {
		return errors.New("connection refused")
	}
	c.states[h[0].Name] = roster.StateWorking
	return nil
}

func (c *cloud) Remove(_ context.Context, h ...hostfiles.Host) error {
	time.Sleep(2 * time.Second)
	c.locked(func() { c.states[h[0].Name] = roster.StateLeft })
	return nil
}

func (c *cloud) Hosts() (all []roster.HostStatus) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, state := range c.states {
		all = append(all, roster.HostStatus{Host: hostfiles.Host{Name: name}, State: state, Ranks: []int{0}})
	}
	return all
}

func (c *cloud) working() int {
	return len(slices.DeleteFunc(c.Hosts(), func(s roster.HostStatus) bool { return s.State != roster.StateWorking }))
}

func (c *cloud) compute() (done, waiting float64) {
	rate := c.working()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limit > 0 {
		rate = min(rate, c.limit)
	}
	c.done = min(c.pixels, c.done+float64(rate)*checkEvery.Seconds())
	return c.done, c.pixels - c.done
}

// expect runs a job during meanwhile, and checks which numbers it asks for and that nothing is left.
func (c *cloud) expect(t *testing.T, meanwhile func(), want ...int) {
	synctest.Test(t, func(t *testing.T) {
		c.t, c.ready, c.states = t, map[string]time.Time{}, map[string]roster.HostState{"head": roster.StateWorking}
		log := slog.New(slog.NewTextHandler(&c.warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		g := &grower{
			Config:  Config{Script: Script{Timeout: 5 * time.Minute}, Fleet: c, Pixels: c.compute, Log: log},
			request: c.request, policy: policy{Limits: Limits{c.min, 10, time.Minute}},
		}
		ctx, cancel := context.WithCancel(t.Context())
		go func() { meanwhile(); cancel() }()
		g.run(ctx)
		clear(c.states)
		if err := requestNone(c.request); err != nil || len(c.machines) > 0 {
			t.Errorf("failure %d: %v are left: %v", c.failAt, c.machines, err)
		}
		if got := slices.Compact(slices.Clone(c.calls)); !slices.Equal(got, want) {
			t.Errorf("failure %d: asked for %v, want %v", c.failAt, got, want)
		}
	})
}

func tenMinutes() { time.Sleep(10 * time.Minute) }

func TestSteps(t *testing.T) {
	for name, test := range map[string]struct {
		*cloud
		want []int
	}{
		"short job":     {&cloud{pixels: 10}, []int{0}},
		"half a minute": {&cloud{pixels: 30, boot: 3 * time.Second}, []int{1, 0}},
		"long job":      {&cloud{pixels: 1e6, boot: time.Minute}, []int{1, 2, 4, 8, 10, 0}},
		"printed late":  {&cloud{pixels: 1e6, boot: time.Minute, late: true}, []int{1, 2, 4, 8, 10, 0}},
		"slow boot":     {&cloud{pixels: 60, boot: 10 * time.Second}, []int{1, 0}},
		"slower boot":   {&cloud{pixels: 280, boot: time.Minute}, []int{1, 2, 0}},
		"slow head":     {&cloud{pixels: 1e6, limit: 6}, []int{1, 2, 4, 8, 0}},
		"never printed": {&cloud{pixels: 1e6, boot: time.Hour, late: true}, []int{1, 2, 3, 4, 0}},
		"never answers": {&cloud{pixels: 310, boot: time.Hour}, []int{1, 2, 3, 2, 1, 0}},
		"no work":       {&cloud{min: 3}, []int{3, 0}},
	} {
		t.Run(name, func(t *testing.T) { test.expect(t, tenMinutes, test.want...) })
	}
}

// Whichever machine never answers, all others work long before it is given back.
func TestDeadMachine(t *testing.T) {
	for dead, want := range map[string][]int{
		"vm0": {1, 2, 3, 5, 9, 10, 0}, "vm1": {1, 2, 3, 5, 9, 10, 0}, "vm2": {1, 2, 4, 7, 10, 0}, "vm7": {1, 2, 4, 8, 10, 0},
	} {
		c := &cloud{pixels: 1e6, boot: 2 * time.Second, dead: dead}
		c.expect(t, func() {
			time.Sleep(80 * time.Second)
			if c.working() != 10 { // on synctest's clock
				t.Errorf("without %s: %v", dead, c.Hosts())
			}
		}, want...)
		if strings.Count(c.warnings.String(), dead) != 1 {
			t.Errorf("want one warning about %s: %s", dead, &c.warnings)
		}
	}
}

func TestWrongDeliveryWarnsOnce(t *testing.T) {
	for _, lasts := range []time.Duration{3 * time.Second, time.Hour} {
		for fact, c := range map[string]*cloud{"1 of 3": {quota: 1}, "head": {extra: "head"}, "localhost": {extra: "localhost"}, "": {late: true}} {
			c.min = 3
			c.expect(t, func() { time.Sleep(lasts) }, 3, 0) // on synctest's clock
			if said := c.warnings.String(); strings.Count(said, "\n") != min(1, len(fact)) || !strings.Contains(said, fact) {
				t.Errorf("after %v, want %q: %s", lasts, fact, said)
			}
		}
	}
}

func TestEveryCallFails(t *testing.T) {
	for failAt, calls := 1, 1; failAt/2 <= calls; failAt++ {
		c := &cloud{min: 2, pixels: 1000, boot: 3 * time.Second, failAt: failAt}
		c.expect(t, func() { time.Sleep(4 * time.Minute) }, 2, 4, 8, 10, 2, 0)
		calls = len(c.calls)
	}
}

func TestLightLoad(t *testing.T) {
	c := &cloud{min: 2, pixels: 500}
	c.expect(t, func() {
		for range 30 {
			time.Sleep(30 * time.Second)
			c.locked(func() { c.pixels++ })
		}
	}, 2, 4, 8, 10, 5, 2, 0)
}

func TestMachinesAreReplaced(t *testing.T) {
	c := &cloud{min: 3}
	c.expect(t, func() {
		time.Sleep(time.Minute)
		c.locked(func() {
			c.states["vm0"], c.machines = roster.StateLost, c.machines[1:]
			c.states["vm1"], c.ready["vm1"] = roster.StateLost, time.Now().Add(time.Hour)
			c.states["vm2"] = roster.StateLeft
		})
		time.Sleep(time.Minute)
		working := c.working()
		c.locked(func() {
			if working != 4 || !slices.Equal(c.machines, []string{"vm3", "vm4", "vm5"}) {
				t.Errorf("machines %v, states %v", c.machines, c.states)
			}
		})
	}, 3, 0)
}

func TestMachinesThatStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if requestNone(func(context.Context, int, []string) ([]hostfiles.Host, error) { return make([]hostfiles.Host, 1), nil }) == nil {
			t.Error("no error")
		}
	})
}

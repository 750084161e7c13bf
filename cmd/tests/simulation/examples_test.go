package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/launcher"
	"halorun/launcher/roster"
	"halorun/ranks/checkpoint"
)

// plain returns a job on four hosts with one fault, which comes halfway.
func plain(kind string, f fault) schedule {
	f.After = "half"
	return schedule{
		Kind: kind, Pace: 2 * time.Second, Hosts: 4, Slots: 1, Heartbeat: launcher.DefaultHeartbeat,
		Checkpoint: checkpoint.All, Latency: time.Millisecond, Buffer: 1 << 20, Faults: []fault{f},
	}
}

func (c *cluster) eventsOf(kind roster.Kind) []roster.Event {
	return slices.DeleteFunc(slices.Clone(c.events), func(e roster.Event) bool { return e.Kind != kind })
}

func TestOutageThatHealsCostsNoRank(t *testing.T) {
	for _, kind := range []string{cut, reset} {
		s := plain("decision", fault{Kind: kind, For: 12 * time.Second, Hosts: []int{1}, Peers: []int{2}})
		c := simulate(t, s)
		if len(c.events) != 1 || c.events[0].Kind != roster.Reconnecting {
			t.Errorf("%s: the events are %v", kind, c.events)
		}
		if again := c.tiles - c.want.tiles; again > s.Hosts {
			t.Errorf("%s: %d tiles were computed again; each rank had begun only one", kind, again)
		}
	}
}

func TestRankIsLostInTheSearchForEntryPoints(t *testing.T) {
	testsample.Slow(t)
	for _, shared := range []bool{false, true} {
		for _, host := range []int{head, 2} {
			s := plain("entries", fault{Kind: kill, Role: "rank", Hosts: []int{host}, At: 100 * time.Millisecond})
			s.Faults[0].After, s.SharedDisk = "search", shared
			if c := simulate(t, s); len(c.events) == 0 || c.tiles != c.want.tiles {
				t.Errorf("host %d: %d of %d tiles; the events are %v", host, c.tiles, c.want.tiles, c.events)
			}
		}
	}
}

func TestLinkIsReportedWithoutACall(t *testing.T) {
	testsample.Slow(t)
	for _, kind := range []string{"halo", "spmd"} {
		s := plain(kind, fault{Kind: oneEnd, Hosts: []int{1}, Peers: []int{3}, OneWay: true})
		s.Pace = 30 * time.Second
		c := simulate(t, s)
		if told := c.eventsOf(roster.Reconnecting); len(told) != 1 || told[0].Time.Sub(c.lastFault) > s.Heartbeat {
			t.Errorf("%s: the events are %v", kind, c.events)
		}
	}
}

func TestHostReturnsAfterALongOutage(t *testing.T) {
	testsample.Slow(t)
	s := plain("decision", fault{Kind: cut, For: 40 * time.Second, Hosts: []int{1}, Peers: []int{2}})
	s.Pace = 20 * time.Second
	c := simulate(t, s)
	if len(c.eventsOf(roster.RankReplaced)) != 1 || len(c.eventsOf(roster.HostJoined)) != 1 {
		t.Errorf("the events are %v", c.events)
	}
}

func TestJobSaysForWhatItWaits(t *testing.T) {
	testsample.Slow(t)
	const long = 100 * time.Second
	for _, test := range []struct {
		kind  string
		fault fault
		facts []string
	}{
		{"decision", fault{Kind: slow, Hosts: []int{2}}, []string{"recv", "rank 2 on host h2", "computing"}},
		{"folder", fault{Kind: slow, Hosts: []int{2}}, []string{"rank 2 on host h2"}},
		{"spmd", fault{Kind: slow, Hosts: []int{2}}, []string{"recv", "tag 1", "rank 2 on host h2"}},
		{"decision", fault{Kind: stop, Hosts: []int{2}, Role: "rank"}, []string{"rank 2 on host h2", "answer"}},
		{"decision", fault{Kind: cut, Hosts: []int{1}, Peers: []int{2}}, []string{"host h1", "host h2", "exchange"}},
	} {
		test.fault.For = long
		s := plain(test.kind, test.fault)
		s.Heartbeat, s.ForgetAfter = 2*long, 20*time.Second
		if test.fault.Kind == cut {
			s.ForgetAfter = 0
		}
		c := simulate(t, s)
		if len(c.events) != 1 || c.events[0].Kind != roster.Stalled {
			t.Errorf("%v: the events are %v", test, c.events)
			continue
		}
		for _, fact := range test.facts {
			if !strings.Contains(c.events[0].What, fact) {
				t.Errorf("%v: %q lacks %q", test, c.events[0].What, fact)
			}
		}
	}
}

func TestTimeoutSaysForWhatTheJobWaited(t *testing.T) {
	s := plain("decision", fault{Kind: slow, Hosts: []int{2}, For: time.Minute})
	s.Timeout = 20 * time.Second
	if c := simulate(t, s); !testfacts.States(c.failure, "--timeout", "recv", "rank 2 on host h2") {
		t.Error(c.failure)
	}
}

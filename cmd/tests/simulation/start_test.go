package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"halorun/internal/testutil/testfacts"
	"halorun/job"
	"halorun/launcher"
)

// start says how a host begins. Faults may hit it, too.
type start struct {
	Login  time.Duration `json:",omitempty"` // that its first login takes
	Rank   time.Duration `json:",omitempty"` // that its first rank takes to start
	Dead   bool          `json:",omitempty"` // each login fails after that time
	Broken bool          `json:",omitempty"` // its ranks cannot start
}

// drawStarts makes some hosts late, slow or dead. Half of such schedules have no other fault, and stricter laws.
func (s *schedule) drawStarts(r *rand.Rand) {
	s.Skip = s.Kind != "spmd" && r.IntN(2) == 0
	if r.IntN(2) == 0 {
		s.Faults = nil
	}
	s.Starts = make(map[int]start)
	for range 1 + r.IntN(s.Hosts-1) {
		late := between(r, 500*time.Millisecond, 9*time.Second)
		s.Starts[1+r.IntN(s.Hosts-1)] = oneOf(r,
			start{Login: late}, start{Login: late}, start{Login: late}, start{Login: late, Rank: s.Heartbeat / 2},
			start{Login: oneOf(r, 0, late, time.Hour), Dead: true}, start{Login: late, Broken: !s.Skip && s.Faults == nil})
	}
}

// isFirst reports whether something happens on a host for the first time.
func (c *cluster) isFirst(what string, h *host) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	moment := what + " on " + h.name
	first := !c.moments[moment]
	c.moments[moment] = true
	return first
}

// placed returns the hosts that are to get ranks.
func (s *schedule) placed() (hosts []int) {
	for n := range s.Hosts {
		if !(n == head && s.IdleHead) && !(n == s.Hosts-1 && s.Spare) {
			hosts = append(hosts, n)
		}
	}
	return hosts
}

// cannotStart reports whether the job must fail because of its hosts.
func (s *schedule) cannotStart() bool {
	fit := slices.DeleteFunc(s.placed(), func(n int) bool { return s.Starts[n].Dead || s.Starts[n].Broken })
	return len(fit) == 0 || (!s.Skip && len(fit) < len(s.placed()))
}

// checkFailedStart checks the end of a job that cannot start.
func (c *cluster) checkFailedStart(err error, files results) error {
	switch {
	case job.Status(err) == job.StatusStart && (len(files) == 0 || c.keepsOnlyDrafts(files)):
		return nil
	case err == nil || job.Status(err) == job.StatusStart:
		return fmt.Errorf("a host cannot start, but the job leaves %v, and ends with %v", files, err)
	}
	return c.checkFailure(err)
}

// keepsOnlyDrafts reports whether a job can be resumed, and has published nothing.
func (c *cluster) keepsOnlyDrafts(files results) bool {
	for name := range files {
		if !draftName.MatchString("/" + name) {
			return false
		}
	}
	return c.report != nil && c.report.Resumable
}

// checkStart checks a job that has succeeded without faults.
func (c *cluster) checkStart() error {
	r := c.report
	if r == nil || len(c.Faults) > 0 || c.hadNothingToDo() {
		return nil
	}
	first, last := time.Hour, time.Duration(0)
	var want, got []string // the host of each rank
	for _, n := range c.placed() {
		if !c.Starts[n].Dead {
			first = min(first, c.Starts[n].Login)
		}
		last = max(last, c.Starts[n].Login)
		want = append(want, slices.Repeat([]string{c.hosts[n].name}, c.Slots)...)
	}
	redone := int64(0)
	for _, rank := range r.Ranks {
		got = append(got, rank.Host)
		redone += rank.TilesRedone
	}

	// Each level of the tree may wait a little for the one above.
	direct := c.Fanout == 0
	waits := c.Kind == "folder" && !c.Skip
	switch {
	case len(r.Hosts) != c.Hosts:
		return fmt.Errorf("the report has the hosts %+v", r.Hosts)
	case !c.Skip && !slices.Equal(got, want):
		return fmt.Errorf("the ranks ran on %v, not on %v", got, want)
	case redone > 0 && c.Links == nil: // a plan for other speeds interrupts chunk rows
		return fmt.Errorf("%d finished tiles were computed again", redone)
	case r.Epochs > 5 || (r.Epochs > 1 && (waits || (direct && last < launcher.QuickStart*6/10))):
		return fmt.Errorf("the start took %d epochs", r.Epochs)
	case direct && !waits && c.firstRank > first+3*launcher.QuickStart:
		return fmt.Errorf("a host was ready after %v, but the first rank started after %v", first, c.firstRank)
	}
	return nil
}

// starting returns a job on four hosts without faults.
func starting(kind string, pace time.Duration, starts map[int]start) schedule {
	s := plain(kind, fault{})
	s.Pace, s.Starts, s.Faults = pace, starts, nil
	return s
}

func TestLateHostGetsWork(t *testing.T) {
	c := simulate(t, starting("decision", 3*time.Second, map[int]start{1: {Login: 6 * time.Second}})) // in the middle of a tile
	if c.report.Epochs != 2 || c.report.Ranks[1].Tiles == 0 {
		t.Errorf("%d epochs, and the late rank is %+v", c.report.Epochs, c.report.Ranks[1])
	}
}

func TestSkippingJobWaitsForNoHost(t *testing.T) {
	for _, late := range []start{{Login: time.Hour, Dead: true}, {Login: 9 * time.Second}, {Login: 1500 * time.Millisecond, Rank: 9 * time.Second}} {
		for _, kind := range []string{"halo", "folder"} {
			if kind == "folder" && late.Rank > 0 {
				continue // its large image waits for all ranks that have been started
			}
			s := starting(kind, 200*time.Millisecond, map[int]start{2: late})
			s.Skip, s.Heartbeat = true, time.Minute
			if c := simulate(t, s); c.report.WallSeconds > 6 { // on synctest's clock
				t.Errorf("%s, %+v: the job took %.1f s", kind, late, c.report.WallSeconds)
			}
		}
	}
}

func TestLateHostBehindAFirewallFailsTheJob(t *testing.T) {
	s := starting("halo", time.Millisecond, map[int]start{2: {Login: 7 * time.Second}})
	s.Faults = []fault{{Kind: cut, After: "begin", Hosts: []int{2}, Peers: []int{1}}}
	if c := simulate(t, s); job.Status(c.failure) != job.StatusStart || !testfacts.States(c.failure, "h1", "h2") {
		t.Error(c.failure)
	}
}

func TestLateHostEndsAnOutage(t *testing.T) {
	s := starting("halo", time.Second, map[int]start{2: {Login: 9 * time.Second}})
	s.Hosts, s.IdleHead = 3, true
	s.Faults = []fault{{Kind: powerOff, After: "first tile", Hosts: []int{1}}}
	if c := simulate(t, s); c.longestPause > launcher.OutageWait/4 {
		t.Errorf("work paused for %v", c.longestPause)
	}
}

package cluster

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/job"
	"halorun/launcher/roster"
)

var sharedOutput = flag.Bool("shared-output", false, "let all hosts see OUTPUT in TestClusterRecovery, as docs/benchmarks does")

// recoveryOps form two stages, and the first ends with a global decision.
var recoveryOps = []string{"blur:size=31", "edges:low=20,high=60", "blur:size=5"}

// recoveryLab is a cluster with an image and the result of one undisturbed rank.
type recoveryLab struct {
	*harness.Lab
	want []byte
}

func newRecoveryLab(t *testing.T, hosts int) *recoveryLab {
	l := &recoveryLab{Lab: harness.NewInstalledLab(t, hosts)}
	l.AwaitHosts = true // ranks and their tiles are counted
	l.Write(l.Shared("in.ppm"), harness.Image(600, 600, 3), 0o644)
	l.Must("h1", append([]string{"run", "-n", "1", "--checkpoint", "off", l.Shared("in.ppm"), l.Shared("want.ppm")}, recoveryOps...)...)
	l.want = l.Read("h1", l.Shared("want.ppm"))
	return l
}

// pausedJob is a job whose ranks have stopped themselves in the middle of their work, so that a
// test can cause a fault there.
type pausedJob struct {
	*harness.Lab
	out   string
	ranks []int // process IDs
	done  chan harness.Ended
}

// start starts a job on h1 and returns when all n ranks have stopped at a step.
func (l *recoveryLab) start(t *testing.T, out, step string, n int, flags ...string) *pausedJob {
	t.Helper()
	j := &pausedJob{Lab: l.At(t), out: out, done: make(chan harness.Ended, 1)}
	args := append([]string{"run", "--tile-rows", "10", "--report", l.Shared("r.json")}, flags...)
	for rank := range n {
		args = append(args, "--inject", fmt.Sprintf("stop:rank=%d,at=%s", rank, step))
	}
	args = append(append(args, l.Shared("in.ppm"), out), recoveryOps...)
	go func() { j.done <- j.Halorun("h1", args...) }()
	harness.Eventually(t, "all ranks have stopped", func() bool {
		j.ranks = l.Ranks("h1", "h2", "h3")
		runs := func(pid int) bool {
			state := harness.Stat(pid)
			return len(state) == 0 || state[0] != "T"
		}
		return len(j.ranks) == n && !slices.ContainsFunc(j.ranks, runs)
	})
	return j
}

// resume continues the remaining ranks.
func (j *pausedJob) resume() {
	for _, pid := range j.ranks {
		_ = syscall.Kill(pid, syscall.SIGCONT) // the process may have ended
	}
}

// mustEndWell waits for the job to succeed, and returns its report.
func (j *pausedJob) mustEndWell(want []byte) (r job.Report) {
	j.T.Helper()
	e := <-j.done // halorun itself ends jobs that hang
	if e.Status != 0 || !bytes.Equal(j.Read("h1", j.out), want) {
		j.T.Errorf("%+v, or other bytes", e)
	}
	if err := json.Unmarshal(j.Read("h1", j.Shared("r.json")), &r); err != nil {
		j.T.Error(err)
	}
	return r
}

// lostSeconds returns the longest time between the loss of a rank and its replacement.
func lostSeconds(r job.Report) (s float64) {
	for _, rank := range append(r.Ranks, head(r)...) {
		s = max(s, rank.LostSeconds)
	}
	return s
}

func head(r job.Report) []job.RankReport {
	if r.Head == nil {
		return nil
	}
	return []job.RankReport{*r.Head}
}

// fault is a fault in a job on h1, h2 and h3, with one rank on each.
type fault struct {
	name   string
	do     func(l *harness.Lab)
	flags  []string
	events []string // as eventWords formats them
	leaves string   // the host that has no rank at the end
	joins  string   // the host that has a new rank at the end
	after  func(l *harness.Lab)
}

// eventWords returns the rank, host, kind and cause of an event.
func eventWords(e roster.Event) string { return fmt.Sprintln(e.Rank, e.Host, e.Kind, e.Cause) }

// A job succeeds whatever is killed, stopped or disconnected while it runs. Disconnected processes
// cannot disturb it, even later.
func TestClusterRecovery(t *testing.T) {
	t.Parallel()
	s := newRecoveryLab(t, 4)
	all := []string{"h1", "h2", "h3", "h4"}
	nothing := func(*harness.Lab) {}
	cut := func(l *harness.Lab) { l.Cut("h2") }
	heal := func(l *harness.Lab) { l.Heal("h2") }
	faults := []fault{
		{name: "rank", do: func(l *harness.Lab) { l.Kill("h2", "halorun rank 1", syscall.SIGKILL) }, events: []string{"1 h2 replaced killed"}},
		{name: "head", do: func(l *harness.Lab) { l.Kill("h1", "halorun rank 0", syscall.SIGKILL) }, events: []string{"0 h1 replaced killed"}},
		{name: "stopped rank", do: nothing, flags: []string{"--inject", "stop:rank=2,at=compute,tile=5"}, events: []string{"2 h3 replaced silent"}},
		{name: "agent", do: func(l *harness.Lab) { l.Kill("h3", "halorun agent", syscall.SIGKILL) }, events: []string{"2 h3 replaced disconnected"}},
		{
			name: "stopped agent", do: func(l *harness.Lab) { l.Kill("h3", "halorun agent", syscall.SIGSTOP) },
			events: []string{"2 h3 replaced silent"}, leaves: "h3",
			after: func(l *harness.Lab) { l.Kill("h3", "halorun agent", syscall.SIGCONT) },
		},
		{name: "ssh", do: func(l *harness.Lab) { l.Kill("h1", "ssh", syscall.SIGKILL) }, events: []string{" replaced disconnected"}},
		{name: "cable", do: cut, events: []string{"1 h2 replaced silent"}, leaves: "h2", after: heal},
		{name: "cable, with a spare", do: cut, flags: []string{"--spare", "h4"}, events: []string{"1 h2 replaced silent"}, leaves: "h2", joins: "h4", after: heal},
		{name: "cable, shrinking", do: cut, flags: []string{"--on-failure", "shrink"}, events: []string{"1 h2 dropped silent"}, after: heal},
		{
			name: "cable, by injection", do: nothing,
			flags:  []string{"--inject", "cut:rank=1,at=compute,tile=5", "-x", "HALORUN_TEST_HOST=1"},
			events: []string{"1 h2 replaced silent"}, leaves: "h2",
			after: func(l *harness.Lab) {
				l.Run("h2", "ip", "link", "set", "eth0", "up")
				l.Cut("h2")
				l.Heal("h2")
			},
		},
		{
			name: "two at once",
			do: func(l *harness.Lab) {
				l.Kill("h2", "halorun rank 1", syscall.SIGKILL)
				l.Cut("h3")
			},
			events: []string{"1 h2 replaced killed", "2 h3 replaced silent"}, leaves: "h3", after: func(l *harness.Lab) { l.Heal("h3") },
		},
		{
			name: "no way to the head",
			do: func(l *harness.Lab) {
				l.Drop("h1", "h3")
				l.Drop("h3", "h1")
			},
			events: []string{" reconnecting isolated"}, // through a tunnel
			after: func(l *harness.Lab) {
				l.Undrop("h1")
				l.Undrop("h3")
			},
		},
		{
			name: "no way between two",
			do: func(l *harness.Lab) {
				l.Drop("h2", "h3")
				l.Drop("h3", "h2")
			},
			events: []string{" reconnecting isolated", " replaced isolated"},
			after: func(l *harness.Lab) {
				l.Undrop("h2")
				l.Undrop("h3")
			},
		},
	}
	type disturbed struct {
		fault
		private bool // OUTPUT's folder exists only on h1
	}
	var cases []disturbed
	turn := int(testsample.Seed(t) % 2)
	for i, f := range faults {
		cases = append(cases, disturbed{f, !*sharedOutput && (turn+i)%2 == 0})
	}
	for _, c := range cases {
		t.Run(fmt.Sprintf("%s/private=%t", c.name, c.private), func(t *testing.T) {
			out := s.Shared("out.ppm")
			if c.private {
				out = "/tmp/out.ppm"
			}
			j := s.start(t, out, "compute,tile=3", 3, append(c.flags, "--host", "h1,h2,h3", "--heartbeat-timeout", "2s")...)
			c.do(j.Lab)
			j.resume()
			r := j.mustEndWell(s.want)
			events, hosts := "", []string{}
			for _, e := range r.Events {
				events += eventWords(e)
			}
			for _, event := range c.events {
				if !strings.Contains(events, event+"\n") {
					t.Errorf("no event %q: %+v", event, r.Events)
				}
			}
			for _, rank := range r.Ranks {
				hosts = append(hosts, rank.Host)
			}
			if slices.Contains(hosts, c.leaves) || c.joins != "" && !slices.Contains(hosts, c.joins) {
				t.Errorf("in the end there were ranks on %v; want none on %q, and one on %q", hosts, c.leaves, c.joins)
			}
			if r.Epochs < 2 {
				t.Errorf("%d epochs", r.Epochs)
			}
			t.Logf("%.2f s lost of %.2f s", lostSeconds(r), r.WallSeconds)
			if c.after != nil {
				c.after(j.Lab)
			}
			j.MustBeClean(all...)
			if !bytes.Equal(j.Read("h1", out), s.want) {
				t.Error("the output has changed since")
			}
			j.Remove("h1", out)
			if left := harness.Temporaries(t, s.Dir); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		})
	}
}

// After a power cut of all hosts, the job is resumed on other hosts.
func TestClusterResume(t *testing.T) {
	t.Parallel()
	s := newRecoveryLab(t, 3)
	const states = "/root/.local/state/halorun/jobs"
	old := s.Path("h2", states+"/0123abcd")
	month := time.Now().Add(-30 * 24 * time.Hour)
	if err := os.MkdirAll(old, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(old, month, month); err != nil {
		t.Fatal(err)
	}
	for _, shared := range []bool{true, false} {
		var flags []string
		if shared {
			flags = []string{"--checkpoint-dir", s.Shared("ledger")}
		}
		j := s.start(t, s.Shared("out.ppm"), "checkpoint,tile=3", 4, append(flags, "--host", "h1:2,h2:2", "--checkpoint", "all", "--heartbeat-timeout", "1m")...)
		if n := harness.Recorded(j.Lab, "h1", s.Shared("ledger")); shared && n != 4 {
			t.Errorf("%d of 4 ranks have recorded tiles", n)
		}
		if h1, h2 := harness.Recorded(j.Lab, "h1", states), harness.Recorded(j.Lab, "h2", states); !shared && (h1 != 2 || h2 != 2) {
			t.Errorf("%d ranks on h1 and %d on h2 have recorded tiles; want 2 and 2", h1, h2)
		}
		if shared {
			for _, h := range []string{"h1", "h2"} {
				s.Cut(h)
				s.PowerOff(h)
			}
			<-j.done
			for _, h := range []string{"h1", "h2"} {
				s.PowerOn(h)
				s.Heal(h)
			}
		} else {
			j.Kill("h1", "halorun", syscall.SIGKILL)
			<-j.done
			j.MustBeClean("h1", "h2", "h3")
			for _, h := range []string{"h1", "h2"} {
				s.Run(h, "sh", "-c", "cd "+states+"/*/ && rm $(ls -t *.seg | head -1)")
			}
		}
		list := s.Halorun("h1", append([]string{"jobs", "--json", "--state", "resumable"}, flags...)...)
		var jobs []struct{ Job string }
		if err := json.Unmarshal([]byte(list.Stdout), &jobs); err != nil || len(jobs) != 1 {
			t.Fatalf("%v: %+v", err, list)
		}
		e := s.Halorun("h1", append(append([]string{"resume"}, flags...), "--host", "h3,h2,h1:2", "--report", s.Shared("r.json"), jobs[0].Job)...)
		if e.Status != 0 || !bytes.Equal(s.Read("h1", s.Shared("out.ppm")), s.want) {
			t.Errorf("%+v, or other bytes", e)
		}
		var r job.Report
		if err := json.Unmarshal(s.Read("h1", s.Shared("r.json")), &r); err != nil {
			t.Fatal(err)
		}
		var restored int64
		for _, rank := range append(r.Ranks, head(r)...) {
			restored += rank.TilesRestored
		}
		if restored == 0 {
			t.Error("nothing was restored")
		}
		s.Remove("h1", s.Shared("out.ppm"))
	}
	if _, err := os.Stat(old); !os.IsNotExist(err) {
		t.Errorf("%s: %v; want it removed, because it was unfinished for 14 days", old, err)
	}
}

// The chunks that a host has written into a shared Zarr count after its loss, although no other
// host can read its ledger.
func TestClusterKeepsChunksOfLostHost(t *testing.T) {
	t.Parallel()
	const tiles, finished = 64, 24 // of both ranks, and of the lost one
	l := harness.NewInstalledLab(t, 2)
	l.Write(l.Shared("in.ppm"), harness.Image(32, 32*tiles, 3), 0o644)
	run := func(out, flags string) {
		flags = "run --block 32 --tile-rows 32 --report " + l.Shared("r.json") + " " + flags
		args := append(strings.Fields(flags), l.Shared("in.ppm"), l.Shared(out), "exec:command=cat,block=32")
		if e := l.Halorun("h1", args...); e.Status != 0 {
			t.Fatalf("%+v", e)
		}
	}

	run("want.zarr", "-n 1")
	run("out.zarr", fmt.Sprint("-n 2 --host h1,h2 --on-failure shrink --inject kill:rank=1,at=write,tile=", finished))
	if diff, err := exec.Command("diff", "-r", l.Shared("want.zarr"), l.Shared("out.zarr")).CombinedOutput(); err != nil {
		t.Errorf("the results differ: %s", diff)
	}
	if computed := l.Report().Ranks[0].Tiles; computed > tiles-finished/3 {
		t.Errorf("the remaining rank has computed %d of %d tiles", computed, tiles)
	}
}

package cluster

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/platform"
	"halorun/internal/testutil/testsample"
)

// gated is a job whose blocks each take a ticket, so that a test decides how far it gets.
type gated struct {
	*harness.Lab
	t       *testing.T
	args    []string
	tickets int
}

const gatedBlocks = 36

// gate returns its block when it has a ticket. A trial call needs none, since a rank of a former
// head may take it.
const gate = `import contextlib, glob, os, time
def same(block, info):
    if info.trial:
        return block
    os.chdir(%q)
    while not os.path.exists("open"):
        with contextlib.suppress(OSError, IndexError):
            os.rmdir(glob.glob("ticket-*")[0])
            break
        time.sleep(0.1)
    with open("calls", "a") as calls:
        calls.write(".")
    return block
`

// newGated returns a job on one image, or on a folder if output is "".
func newGated(t *testing.T, output string) *gated {
	testsample.Need(t, "python:numpy")
	g := &gated{Lab: harness.NewInstalledLab(t, 4), t: t}
	g.Run("h4", "mkdir", g.Shared("in"), g.Shared("out"), g.Shared("want"))
	g.Write(g.Shared("gate.py"), fmt.Appendf(nil, gate, g.Dir), 0o644)
	input := g.Shared("in.ppm")
	g.Write(input, harness.NoisyImage(64, 64*gatedBlocks, 1), 0o644)
	if output == "" {
		input = g.Shared("in")
		for i := range uint64(gatedBlocks) {
			g.Write(fmt.Sprintf("%s/%d.ppm", input, i), harness.NoisyImage(64, 64, i), 0o644)
		}
	}
	g.Must("h4", "run", "-n", "1", input, g.Shared("want/"+output), "exec:command=cat,block=64")
	g.args = []string{
		"run", "--checkpoint", "all", "--python", "/usr/bin/python3", input, g.Shared("out/" + output),
		"python:block=64,file=@" + g.Shared("gate.py"),
	}
	return g
}

func (g *gated) start(host string, flags ...string) *harness.Followed {
	return harness.Follow(g.t, g.Command(host, g.Exe, slices.Concat(g.args, flags)...))
}

// advance returns when the job has taken more tickets.
func (g *gated) advance(tickets int) {
	for range tickets {
		g.tickets++
		g.Run("h4", "mkdir", g.Shared(fmt.Sprint("ticket-", g.tickets)))
	}
	harness.Eventually(g.t, "the job advances", func() bool {
		left, _ := filepath.Glob(g.Shared("ticket-*"))
		return len(left) == 0
	})
}

func (g *gated) mustBeRight() { g.Run("h4", "diff", "-r", g.Shared("want"), g.Shared("out")) }

// TestSoakHeads loses two heads of a job in random ways. 'make soak' repeats that.
func TestSoakHeads(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	seconds, _ := strconv.Atoi(os.Getenv("HALORUN_SOAK_SECONDS"))
	end := time.Now().Add(time.Duration(seconds) * time.Second)
	outputs, faults := []string{"a.ppm", "", "a.zarr", "a.tif"}, []string{"power", "cut", "STOP", "KILL", "TERM", "HUP"}
	for round := 0; (round < 2 || time.Now().Before(end)) && !t.Failed(); round++ {
		output, first, second := outputs[round%len(outputs)], faults[rng.IntN(len(faults))], faults[rng.IntN(len(faults))]
		t.Run(first+","+second+","+output, func(t *testing.T) { loseHeads(newGated(t, output), first, second) })
	}
}

func loseHeads(g *gated, faults ...string) {
	flags := []string{"--standby", "--checkpoint-dir", g.Shared("jobs"), "--host", "h1,h2,h3,h4", "--launch-timeout", "1m"}
	head := g.start("h1", flags...)
	stopped := make(map[int]*harness.Followed)
	for i, fault := range faults {
		host := fmt.Sprint("h", i+1)
		g.advance(gatedBlocks / 3)
		next := g.start(fmt.Sprint("h", i+2), flags...)
		next.Await("standing by", host)

		pids := g.Pids(host)
		pid := pids[slices.IndexFunc(pids, func(pid int) bool {
			args := platform.Process(pid).Args()
			return args[0] == g.Exe && slices.Contains(args, "--standby")
		})]
		switch fault {
		case "power":
			g.PowerOff(host)
		case "cut": // the shared folder needs no cable here, so the head is also stopped
			g.Cut(host)
			fallthrough
		case "STOP":
			stopped[pid] = head
			_ = syscall.Kill(pid, syscall.SIGSTOP)
		default:
			_ = syscall.Kill(pid, unix.SignalNum("SIG"+fault))
		}
		head = next
		head.Await("taking over", "")
	}
	last := g.start("h4", flags...)
	last.Await("standing by", "h3")
	g.advance(1)
	for pid, former := range stopped {
		_ = syscall.Kill(pid, syscall.SIGCONT)
		_ = former.Process.Signal(syscall.SIGCONT) // nsenter stops with its child
		former.MustExit(1)
	}

	before := len(g.Read("h4", g.Shared("calls")))
	g.Write(g.Shared("open"), nil, 0o644)
	head.MustExit(0)
	last.MustExit(0)
	g.mustBeRight()
	if calls := len(g.Read("h4", g.Shared("calls"))) - before; calls >= gatedBlocks {
		g.t.Errorf("the last head has made %d calls for %d blocks", calls, gatedBlocks)
	}
	g.MustBeClean("h3", "h4")
}

// Without shared checkpoints, another head says why it begins from zero, and removes what the first has left.
func TestResumeWithoutTheRecord(t *testing.T) {
	t.Parallel()
	g := newGated(t, "a.ppm")
	g.start("h1", "--host", "h2,h3")
	g.advance(gatedBlocks - 6)
	g.PowerOff("h1")
	g.MustBeClean("h2", "h3")
	g.Write(g.Shared("open"), nil, 0o644)
	g.AwaitHosts = true // each host needs a rank, which removes its old ledger
	if e := g.HalorunWith(harness.Lenient, "h2", append(g.args, "--resume", "--host", "h2,h3")...); e.Status != 0 || strings.Count(e.Stderr, "--checkpoint-dir") != 1 {
		t.Errorf("%+v", e)
	}
	g.mustBeRight()
	for _, host := range []string{"h2", "h3"} {
		if left := g.Run(host, "find", "/root/.local/state", "-name", "*.seg"); left != "" {
			t.Errorf("%s keeps %s", host, left)
		}
	}
}

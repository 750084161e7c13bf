// Package simulation runs the real launcher, agents and ranks in one process, on a simulated network
// and the clock of testing/synctest.
//
//	seed ──► schedule ──► cluster: causes the faults ──► laws
//	                         │
//	         jobs ──► process.System: processes, network, sockets
//
// If the head dies, another cluster resumes the job on the same disks.
//
// Files are real. Go's scheduler and Halorun's own random numbers differ from run to run, so a
// schedule may fail only now and then. docs/contributing/laws.md has the commands.
package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/ranks/checkpoint/ledger"
)

// The sizes of a run in which some seed must reach each way of recovery.
const fullRun, shortRun = 500, 100

var (
	seeds    = flag.Uint64("seeds", 0, "run so many schedules, from the seed in "+testsample.Variable+" on; 0 is the usual run")
	timeline = flag.Bool("timeline", false, "also log the timelines of runs that pass")
	stacks   = flag.Bool("stacks", false, "log all goroutines if a job hangs, or leaves any running")
)

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "halorun-simulation-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	// In memory, fsync costs nothing. Jobs get a link, since ranks inherit an INPUT in /dev.
	root = dir
	if memory, err := os.MkdirTemp("/dev/shm", "halorun-simulation-"); err == nil {
		defer os.RemoveAll(memory)
		if link := filepath.Join(dir, "memory"); os.Symlink(memory, link) == nil {
			root = link
		}
	}
	realRoot, err = filepath.EvalSymlinks(root)
	if err = cmp.Or(err, writeInputs()); err != nil {
		log.Fatal(err)
	}
	local.SyncFile, ledger.SyncData = syncFile, syncFile

	// With these variables, ranks do not tune the runtime, which they all share here.
	os.Setenv("GOMAXPROCS", fmt.Sprint(runtime.GOMAXPROCS(0)))
	os.Setenv("GOGC", "800")
	debug.SetGCPercent(800)
	m.Run()
}

func TestEveryJobEnds(t *testing.T) {
	first, count, enough := uint64(1), uint64(shortRun), uint64(shortRun)
	if !testing.Short() || *seeds > 0 {
		first, count, enough = testsample.Seed(t), cmp.Or(*seeds, fullRun), fullRun
	}
	reached := tally{of: make(map[way]uint64)}
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { reached.add(simulate(t, draw(seed))) })
	}
	reached.print()
	if reached.seeds >= enough {
		reached.check(t)
	}
}

// TestKeptSchedules repeats the schedules that have once failed.
func TestKeptSchedules(t *testing.T) {
	testsample.Slow(t)
	names, _ := filepath.Glob("testdata/*.json") // the pattern is valid
	for _, name := range names {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".json"), func(t *testing.T) {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			var s schedule
			if err := json.Unmarshal(text, &s); err != nil {
				t.Fatal(err)
			}
			for range 3 {
				simulate(t, s)
			}
		})
	}
}

// reference is the result of one rank without faults.
type reference struct {
	files results
	tiles int
}

var references = make(map[string]reference) // by kind

func referenceFor(t *testing.T, kind string) reference {
	t.Helper()
	if references[kind].files == nil {
		alone := schedule{Kind: kind, Hosts: 1, Slots: 1, Heartbeat: launcher.DefaultHeartbeat}
		c, files, _ := run(t, alone, reference{})
		if len(files) == 0 {
			t.Fatalf("one rank has no result:\n%s", strings.Join(c.timeline, "\n"))
		}
		references[kind] = reference{files, c.tiles}
	}
	return references[kind]
}

// simulate runs a schedule, and checks the laws. It returns the last attempt.
func simulate(t *testing.T, s schedule) *cluster {
	t.Helper()
	c, _, broken := run(t, s, referenceFor(t, s.Kind))
	if broken == nil {
		broken = c.checkSlowHost(t)
	}
	if broken != nil {
		t.Errorf("seed %d, %s: %v", s.Seed, s.Kind, broken)
	}
	if broken != nil || *timeline {
		text, _ := json.Marshal(s)
		t.Logf("the schedule, for a file in testdata:\n%s\n%s", text, strings.Join(c.timeline, "\n"))
	}
	return c
}

// run runs the attempts of a schedule. It returns the last one, the job's files, and the law that is broken, if any.
func run(t *testing.T, s schedule, want reference) (c *cluster, files results, broken error) {
	broken = inBubble(t, s, func(t *testing.T, dir string) (broken error) {
		for next := &s; next != nil && broken == nil; next = next.Then {
			before := c
			c = newCluster(t.Context(), *next, dir, want)
			if before != nil {
				c.timeline = append(before.timeline, "NEXT ATTEMPT")
			}
			files, broken = c.runAttempt(t)
			c.noteWays(before)
		}
		return broken
	})
	return c, files, broken
}

// inBubble calls f on synctest's clock, with a folder for the disks of all hosts.
func inBubble(t *testing.T, s schedule, f func(t *testing.T, dir string) error) (broken error) {
	dir, err := os.MkdirTemp(root, "run")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	t.Setenv("XDG_STATE_HOME", filepath.Join(dir, "h0"))

	defer time.AfterFunc(frozenTime, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d: the clock stands still; a goroutine spins, or waits for a sync.Mutex whose holder waits", s.Seed))
	}).Stop()
	defer func() {
		if deadlock := recover(); deadlock != nil {
			broken = cmp.Or(broken, fmt.Errorf("goroutines are left (-stacks shows them): %v", deadlock))
			logStacks(t)
		}
	}()

	synctest.Test(t, func(t *testing.T) { broken = f(t, dir) })
	return broken
}

// runAttempt returns when all processes have ended, and all hosts are up.
func (c *cluster) runAttempt(t *testing.T) (files results, broken error) {
	if err := os.MkdirAll(c.out(), 0o777); err != nil {
		return nil, err
	}
	running.Store(c)
	network, unplug := context.WithCancel(t.Context())
	go c.runTimers(network)

	ended := make(chan error, 1)
	main := c.newProc(c.hosts[head], "launcher", nil)
	c.reach("begin")
	go func() { ended <- kinds[c.Kind].launch(main, c.out()) }()
	err := c.awaitJob(t, ended)
	c.note("END: %v", err)
	files, c.failure, c.took = resultsIn(c.out()), err, time.Since(c.began)
	broken = c.checkEnd(err, files)
	c.endJob(err)

	// Agents that are cut off end themselves, also behind a relay.
	time.Sleep(2*max(c.Heartbeat, launcher.DefaultLaunchTimeout) + control.FirstWord) // on synctest's clock
	broken = cmp.Or(broken, c.checkProcesses())
	unplug()
	time.Sleep(hangTime) // on synctest's clock, so that the last timers fire

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.Faults {
		if f.killsHead() && c.death == "" { // at the "end", or the job was quicker
			c.apply(&f)
		}
	}
	for _, h := range c.hosts {
		c.boot(h)
	}
	return files, cmp.Or(c.broken, broken)
}

// frozenTime is real time.
const frozenTime = 5 * time.Minute

// awaitJob returns the job's error, or errHangs.
func (c *cluster) awaitJob(t *testing.T, ended <-chan error) error {
	for !c.hangs() {
		select {
		case err := <-ended:
			return err
		case <-time.After(10 * time.Second):
		}
	}
	logStacks(t)
	return errHangs
}

func logStacks(t *testing.T) {
	if *stacks {
		b := make([]byte, 16<<20)
		t.Logf("%s", b[:runtime.Stack(b, true)])
	}
}

// results has all that is in a folder, temporary files included, by relative path.
type results map[string][]byte

func resultsIn(dir string) results {
	all := make(results)
	for path, f := range readAll(dir) {
		if name, ok := strings.CutPrefix(path, dir+"/"); ok {
			all[name] = f.content
		}
	}
	return all
}

func (r results) String() string {
	sums := make(map[string]uint32)
	for name, content := range r {
		sums[name] = crc32.ChecksumIEEE(content)
	}
	return fmt.Sprint(sums)
}

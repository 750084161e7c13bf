package cluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/job"
	"halorun/launcher/control"
)

// runningJob is a job on the head h1.
type runningJob struct {
	*harness.Lab
	id     string
	done   chan struct{}
	err    error
	stderr bytes.Buffer
}

// beginJob starts a job that writes the report r.json, and waits until it takes orders.
func beginJob(l *harness.Lab, args ...string) *runningJob {
	j := &runningJob{Lab: l, done: make(chan struct{})}
	cmd := l.Command("h1", l.Exe, append([]string{"run", "--no-history", "--progress", "none", "--timeout", "15m", "--report", l.Shared("r.json")}, args...)...)
	cmd.Stderr = &j.stderr
	go func() {
		defer close(j.done)
		j.err = cmd.Run()
	}()
	for j.id == "" {
		if j.hasEnded() {
			l.T.Fatalf("%v: %s", j.err, &j.stderr)
		}
		var jobs []struct{ Job string }
		if json.Unmarshal([]byte(l.Halorun("h1", "jobs", "--json", "--state", "running").Stdout), &jobs) == nil && len(jobs) > 0 {
			j.id = jobs[0].Job
		}
	}
	return j
}

func (j *runningJob) hasEnded() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// end waits for the job, which must succeed.
func (j *runningJob) end() job.Report {
	<-j.done
	if j.err != nil {
		j.T.Fatalf("%v: %s", j.err, &j.stderr)
	}
	return j.Report()
}

// churn changes the hosts of a job at random.
type churn struct {
	*runningJob
	rng     *rand.Rand
	evicted *atomic.Value   // the name of the host that has a notice
	faulty  map[string]bool // hosts that have had a fault; nil if there must be none
	counts  map[string]int
}

// step makes one change.
func (c *churn) step() {
	host := fmt.Sprint("h", 2+c.rng.IntN(4))
	order := func(what, host string) {
		// After a fault, ranks may be anywhere.
		if e := c.Halorun("h1", "hosts", what, c.id, host); e.Status != 0 && len(c.faulty) == 0 && !harness.Within(5*time.Second, c.hasEnded) {
			c.T.Fatalf("%s %s: %+v", what, host, e)
		} else if e.Status == 0 {
			c.counts[what]++
		}
	}
	gone := func() {
		if !harness.Within(30*time.Second, func() bool { return len(c.Processes(host)) == 0 }) {
			c.T.Fatalf("%s still has %v", host, c.Processes(host))
		}
	}
	switch ranks, kind := c.Ranks(host), c.rng.IntN(10); {
	case len(ranks) == 0:
		order("add", fmt.Sprint(host, ":", 1+kind%2))
	case kind < 3:
		c.evicted.Store(host)
		gone()
		c.evicted.Store("")
		c.counts["evict"]++
	case kind < 7 || c.faulty == nil:
		order("remove", host)
		gone()
	case kind < 9:
		c.faulty[host] = true
		_ = syscall.Kill(ranks[0], syscall.SIGKILL) // it may just have ended
		c.counts["kill"]++
	default:
		c.faulty[host] = true
		c.PowerOff(host)
		c.PowerOn(host)
		c.counts["power off"]++
	}
}

func (c *churn) total() (n int) {
	for _, count := range c.counts {
		n += count
	}
	return n
}

// A job ends with the same bytes while hosts join, leave, are evicted and fail. Only faults cost tiles.
func TestClusterChanges(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 5)
	var evicted atomic.Value
	evicted.Store("")
	for i := range 5 {
		go http.Serve(l.Listen(fmt.Sprint("h", i+1), "127.0.0.1:8000"), harness.CloudOf("", evicted.Load))
	}
	changes, tiles := 8, 400
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	tiled := rng.IntN(2) // this job has compressed files that only the head can open
	for job, faulty := range []map[string]bool{nil, {}} {
		dir, format := []string{l.Dir, "/tmp"}[rng.IntN(2)], []string{"ppm", "tif"}[rng.IntN(2)]
		if job == tiled {
			dir, format = "/tmp/tiled", "jpg"
		}
		l.Run("h1", "mkdir", "-p", dir+"/in", dir+"/out")
		in, out := dir+"/in/a.ppm", dir+"/out/a."+format
		l.Write(l.Path("h1", in), harness.Image(200, 8*tiles, 3), 0o644)
		if job == tiled {
			writeTiled(l, in, dir+"/in/a.tif")
			l.Remove("h1", in)
			in = dir + "/in/a.tif"
		}
		want, args, chain := l.Shared("want."+format), []string{in, out}, harness.FaultyOps
		if format == "tif" { // compressed strips would give fewer tiles
			chain = append([]string{"--compression", "none"}, chain...)
		}
		switch {
		case job != tiled && rng.IntN(3) > 0:
			// Only the last stage of a plane is slow, so a stack needs twice the rows.
			z := teststack.Zarr{Shape: [4]int{tiles / 40, 5, 123, 99}, Chunk: [4]int{2, 3, 50, 64}}
			in, out, want = dir+"/a.zarr", dir+"/out/a.ome.tif", l.Shared("want.ome.tif")
			z.Write(t, l.Path("h1", in))
			args, chain = []string{in, out}, append([]string{"--pyramid", "--block", "32"}, chain...)
		case rng.IntN(2) == 0:
			args = []string{"--split-pixels", "1", "--format", format, filepath.Dir(in), filepath.Dir(out)}
		}
		l.Must("h1", append([]string{"run", in, want}, chain...)...)
		c := &churn{rng: rng, evicted: &evicted, faulty: faulty, counts: make(map[string]int), runningJob: beginJob(l, slices.Concat(args, chain, []string{
			"--host", "h1", "--tile-rows", "8", "--inject", "slow:at=compute", "--max-restarts", "100", "--notice-url", "http://127.0.0.1:8000/events",
			"--on-failure", []string{"replace", "shrink"}[rng.IntN(2)], "--checkpoint", []string{"off", "auto", "1"}[rng.IntN(3)],
		})...)}
		for c.total() < changes && !c.hasEnded() {
			c.step()
		}
		l.Halorun("h1", "hosts", "add", c.id, "h1:8") // only so that the job ends sooner
		r := c.end()
		var redone int64
		for _, rank := range r.Ranks {
			redone += rank.TilesRedone
			// A fault anywhere interrupts the chunk row of a pyramid that each rank is collecting.
			interrupted := len(faulty) > 0 && slices.Contains(chain, "--pyramid")
			if rank.TilesRedone > 0 && rank.Restarts == 0 && !faulty[rank.Host] && !interrupted || rank.Restarts > 0 && len(faulty) == 0 {
				t.Errorf("without a fault: %+v", rank)
			}
		}
		t.Logf("%v: %v in %d epochs; %d restarts, %d tiles redone", args, c.counts, r.Epochs, r.Restarts, redone)
		if !bytes.Equal(l.Read("h1", out), l.Read("h1", want)) || c.total() == 0 {
			t.Errorf("other bytes, or no change: %s", &c.stderr)
		}
		l.Remove("h1", out)
		l.MustBeClean("h1", "h2", "h3", "h4", "h5")
	}
}

// A new host behind a firewall does not join, and does not keep an evicted host waiting.
func TestClusterEvictionComesFirst(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	var evicted atomic.Value
	evicted.Store("")
	go http.Serve(l.Listen("h2", "127.0.0.1:8000"), harness.CloudOf("", evicted.Load))
	l.Drop("h2", "h3")
	l.Drop("h3", "h2")
	in := harness.Image(16, 600, 3)
	l.Write(l.Shared("in.ppm"), in, 0o644)
	j := beginJob(l, l.Shared("in.ppm"), l.Shared("out.ppm"), "invert", "--host", "h1,h2", "--tile-rows", "1", "--inject", "slow:at=compute",
		"--max-restarts", "0", "--heartbeat-timeout", "1m", "--notice-url", "http://127.0.0.1:8000/events")
	added := make(chan harness.Ended, 1)
	go func() { added <- l.Halorun("h1", "hosts", "add", j.id, "h3") }()
	if !harness.Within(time.Minute, func() bool { return len(l.Listening("h2")) > 1 && len(l.Ranks("h3")) > 0 }) {
		t.Fatalf("%+v", <-added)
	}
	evicted.Store("h2")
	if e := <-added; e.Status != control.StatusStart { // the ranks would try to connect for longer than this command may take
		t.Errorf("%+v", e)
	}
	if r := j.end(); r.Ranks[0].TilesRedone+r.Ranks[1].TilesRedone > 0 || !bytes.Equal(l.Read("h1", l.Shared("out.ppm")), harness.ResultOf(t, in, "ppm", "invert")) {
		t.Errorf("other bytes, or tiles were computed again: %+v", r)
	}
}

// The rank that stands in for a lost host on the head hands over its tiles to a host that joins.
func TestClusterHeadIsRelieved(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	in := harness.Image(16, 500, 3)
	l.Write(l.Shared("in.ppm"), in, 0o644)
	j := beginJob(l, l.Shared("in.ppm"), "/tmp/out.ppm", "blur", "--host", "h1", "--tile-rows", "1", "--inject", "slow:at=compute")
	l.Must("h1", "hosts", "add", j.id, "h2")
	l.PowerOff("h2")
	harness.Eventually(t, "the head stands in", func() bool { return len(l.Ranks("h1")) == 2 })
	l.Must("h1", "hosts", "add", j.id, "h3")
	harness.Eventually(t, "the head is relieved", func() bool { return len(l.Ranks("h1")) == 1 })
	l.Must("h1", "hosts", "add", j.id, "h3:6") // shows that the job still runs, and ends it sooner
	if r := j.end(); r.Restarts != 1 || !bytes.Equal(l.Read("h1", "/tmp/out.ppm"), harness.ResultOf(t, in, "ppm", "blur")) {
		t.Errorf("other bytes, or other restarts than one: %+v", r)
	}
}

// halfCore limits a host to half the time of one core.
func halfCore(l *harness.Lab, host string) {
	root, file, value := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "50000"
	if _, err := os.Stat(root); err != nil { // version 2
		root, file, value = "/sys/fs/cgroup", "cpu.max", "50000 100000"
	}
	dir, err := os.MkdirTemp(root, "halorun-")
	if err != nil {
		l.T.Fatal(err)
	}
	l.Write(dir+"/"+file, []byte(value), 0)
	for _, pid := range l.Pids(host) {
		l.Write(dir+"/cgroup.procs", []byte(strconv.Itoa(pid)), 0)
	}
	l.T.Cleanup(func() {
		l.PowerOff(host)
		harness.Within(5*time.Second, func() bool { return os.Remove(dir) == nil })
	})
}

// BenchmarkJoin runs a job on two hosts of half a core each: once as it is, and once with two more
// hosts from its middle on.
func BenchmarkJoin(b *testing.B) {
	l := harness.NewInstalledLab(b, 5)
	for _, host := range strings.Fields("h2 h3 h4 h5") {
		halfCore(l, host)
	}
	l.Write(l.Shared("in.ppm"), harness.Image(6000, scaledRows(6000), 3), 0o644)
	args := []string{"--host", "h2,h3", l.Shared("in.ppm"), l.Shared("out.ppm"), "bilateral:d=25"}
	for b.Loop() {
		without := beginJob(l, args...).end().WallSeconds
		j := beginJob(l, args...)
		time.Sleep(time.Duration(without / 2 * float64(time.Second))) // because the benchmark adds hosts at half time
		added := l.Halorun("h1", "hosts", "add", j.id, "h4", "h5")
		if added.Status != 0 {
			b.Fatalf("%+v", added)
		}
		b.ReportMetric(j.end().WallSeconds, "s/with")
		b.ReportMetric(without, "s/without")
		b.ReportMetric(added.Took.Seconds(), "s/add")
	}
}

package cluster

import (
	"bytes"
	"fmt"
	"maps"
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
	"halorun/launcher/control"
	"halorun/launcher/testcluster"
)

// soak is a cluster with random faults.
type soak struct {
	*harness.Lab
	rng      *rand.Rand
	cut, off map[string]bool
	dropped  map[string]bool // hosts that drop packets
	blind    map[string]bool // hosts that see no chunks of the shared stacks
	mount    *mount          // through which h3 sees the shared inputs, or nil
	calls    bool            // the job calls a function of soakModels
	outage   atomic.Bool     // of the server that has INPUT
	wants    map[string][]byte
	counts   map[string]int
	total    int       // sum of counts
	most     int       // number of faults, or 0 for no limit
	end      time.Time // when the faults end, if most is 0
}

// over reports whether there are no more faults to come.
func (s *soak) over() bool {
	if s.most > 0 {
		return s.total >= s.most
	}
	return time.Now().After(s.end)
}

// TestSoak runs jobs while random ranks, agents, hosts and launchers are killed, stopped, cut off
// and powered off. In some jobs, INPUT is on a server that is down now and then, or a host fails every block.
// The head's cable is cut, too. Some jobs are stacks, of whose chunks a host may lose sight. Some have a function that
// returns labels or rows, and may hang. In 'make soak', a host has a slow mount, which may fail or
// hang. Each job must end with the right bytes, at the latest after it is resumed. The test ends
// after a number of faults, or after HALORUN_SOAK_SECONDS. HALORUN_TEST_SEED repeats the order of
// faults, but not their exact times.
func TestSoak(t *testing.T) {
	testsample.Need(t, "gdal_translate", "python:scipy")
	t.Parallel()
	s := &soak{
		Lab: harness.NewInstalledLab(t, 5), rng: rand.New(rand.NewPCG(testsample.Seed(t), 0)), cut: make(map[string]bool), off: make(map[string]bool),
		dropped: make(map[string]bool), blind: make(map[string]bool), counts: make(map[string]int),
		wants: make(map[string][]byte), most: 15,
	}
	side, places := 500, []string{"h1,h2,h3:2", "h2,h3,h4", "h1:2,h2:2,h4"}
	if text := os.Getenv("HALORUN_SOAK_SECONDS"); text != "" {
		seconds, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		s.most, s.end, side = 0, time.Now().Add(time.Duration(seconds)*time.Second), 1600
		places = append(places, "h1:6,h2:6,h3:6") // so many ranks connect on demand
	}
	s.Run("h1", "mkdir", s.Shared("in"))
	s.Write(s.Shared("in/in.ppm"), harness.Image(side, side, 3), 0o644)
	s.Write(s.Path("h1", "/tmp/in.ppm"), s.Read("h1", s.Shared("in/in.ppm")), 0o644)
	writeTiled(s.Lab, s.Shared("in/in.ppm"), "/tmp/in.tif")
	address := s.serve(s.Shared("in/in.ppm"))
	s.Write(s.Path("h2", "/tmp/broken-gpu"), nil, 0o644)
	for name, depth := range map[string]int{"deep.zarr": 2, "flat.zarr": 1} {
		z := teststack.Zarr{Shape: [4]int{3, 3, side/3 | 1, side/4 | 1}, Chunk: [4]int{depth, depth, side / 16, side / 7}}
		z.Write(t, s.Shared("in/"+name))
		z.Write(t, s.Path("h1", "/tmp/"+name))
		s.Run("h1", "sh", "-c", `mkdir "$0.bare" && ln "$0"/.z* "$0.bare"`, s.Shared("in/"+name))
	}
	jobs, stacks, resumed, refused, broken := 0, 0, 0, 0, 0
	for ; !s.over() && !t.Failed(); jobs++ {
		j := s.anyImage(address)
		if jobs == 0 { // every soak has compressed files that only the head can open
			j = soakJob{in: "/tmp/in.tif", original: j.original, dir: "/tmp/out", out: "a.png", ops: strings.Fields(s.pick(soakChains...))}
		} else if jobs%4 == 2 {
			j = s.withModel(j)
		} else if s.rng.IntN(2) == 0 {
			j = s.anyStack()
			stacks++
		}
		s.calls = jobs%4 == 2
		want, hosts := s.want(j), places[s.rng.IntN(len(places))]
		if jobs%4 == 1 && j.with == "" && strings.Contains(hosts, "h1") { // no fault takes away this healthy host
			j.ops = append(j.ops, "exec:command=test ! -e /tmp/broken-gpu && exec cat,block=128")
			broken++
		}
		mode := []string{"auto", "off", "1", "all"}[s.rng.IntN(4)]
		flags := []string{
			"-x", "HALORUN_KERNELS=go", "--heartbeat-timeout", "700ms", "--max-restarts", "1000", "--launch-timeout", "2s", "--checkpoint", mode,
			"--tile-rows", strconv.Itoa(8 + s.rng.IntN(40)), "--host", hosts,
		}
		if s.rng.IntN(3) == 0 {
			flags = append(flags, "--spare", "h5")
		}
		if s.rng.IntN(4) == 0 {
			flags = append(flags, "--on-failure", "shrink")
		}
		s.Run("h1", "mkdir", j.dir)
		if s.most == 0 && jobs%4 == 3 {
			j.in = j.original
			s.mount = newMount(s.Lab, "h3", s.Shared("in"))
		}
		args := slices.Concat([]string{"run"}, flags, j.args())
		for attempt := 0; ; attempt++ {
			faults := 20 * time.Second
			if attempt >= 10 { // on a busy machine, hosts may be unreachable for most of the time between faults
				faults = 0
				args[slices.Index(args, "--launch-timeout")+1] = "30s"
			}
			e, killed := s.disturbed(args, faults)
			if e.Status == 0 {
				break
			}
			// Resume the job of a launcher that was killed or could not start.
			s.calm()
			if e.Status == control.StatusStart && !killed {
				refused++
			} else if !killed {
				t.Fatalf("%v: %+v", args, e)
			}
			if mode != "off" {
				resumed++
				args = slices.Concat([]string{"run", "--resume"}, flags, j.args())
			}
			if attempt == 20 {
				t.Fatalf("%v: %+v: not even the %dth time", args, e, attempt)
			}
		}
		if !bytes.Equal(s.results(j), want) {
			t.Errorf("%v: other bytes", args)
		}
		s.calm()
		if s.mount != nil {
			s.mount.unmount()
			s.mount = nil
		}
		s.MustBeClean("h1", "h2", "h3", "h4", "h5")
	}
	var list []string
	for what, n := range s.counts {
		list = append(list, fmt.Sprintf("%d × %s", n, what))
	}
	t.Logf("%d jobs, %d of them stacks, %d resumed, %d not started at once, %d with a broken host, under %d faults: %s",
		jobs, stacks, resumed, refused, broken, s.total, strings.Join(list, ", "))
	if s.total == 0 {
		t.Error("nothing happened")
	}
}

// soakJob is what a job of the soak computes.
type soakJob struct {
	in, original string // original has the same samples, and all hosts can read it
	with         string // a partner with these samples, too, or ""
	dir, out     string // OUTPUT, and the folder that has it
	flags, ops   []string
	table        bool
}

func (j soakJob) args() []string {
	args := slices.Concat(j.flags, []string{j.in, filepath.Join(j.dir, j.out)}, j.ops)
	if j.with != "" {
		args = append(args, "--with", "other="+j.with)
	}
	if j.table {
		args = append(args, "--table", filepath.Join(j.dir, "a.csv"))
	}
	return args
}

func (s *soak) pick(all ...string) string { return all[s.rng.IntN(len(all))] }

var soakChains = []string{"blur:size=1023 edges:low=20,high=60 blur:size=1023", "blur:size=501 blur:size=1023 sharpen"}

// anyImage returns a job on one plane, which is also at the address.
func (s *soak) anyImage(address string) soakJob {
	places := []string{s.Shared("in/in.ppm"), "/tmp/in.ppm", "/tmp/in.tif", address}
	j := soakJob{
		in: s.pick(places...), original: s.Shared("in/in.ppm"),
		dir: s.pick(s.Shared("out"), "/tmp/out"), out: s.pick("a.ppm", "a.png", "a.tif"), ops: strings.Fields(s.pick(soakChains...)),
	}
	if j.out == "a.tif" && s.rng.IntN(2) == 0 { // it can hold the floats
		j.with, j.ops = s.pick(places...), []string{"blur:size=1023", "calc:expr=b1-other[2]", "blur:size=501"}
	}
	return j
}

// soakModels has slow functions that return labels and rows.
const soakModels = `import os, time, scipy.ndimage
def pause():
    try:
        os.remove("/tmp/hang")
        time.sleep(3600)
    except FileNotFoundError:
        time.sleep(0.02)
def objects(block):
    pause()
    return scipy.ndimage.label(block[..., 0] % 16 > 9)[0]
def means(block):
    pause()
    return block.mean((1, 2))
`

// withModel returns a job on the same plane whose function returns labels or rows.
func (s *soak) withModel(j soakJob) soakJob {
	s.Write(s.Shared("models.py"), []byte(soakModels), 0o644)
	call := "python:timeout=5,file=@" + s.Shared("models.py")
	j.with, j.flags = "", []string{"--python", "/usr/bin/python3"}
	j.out, j.ops, j.table = "a.tif", []string{call + ",function=objects,block=100,halo=8,returns=labels"}, true
	if s.rng.IntN(2) == 0 {
		j.out, j.ops, j.table = "a.parquet", []string{call + ",function=means,block=48,batch=4,returns=rows"}, false
	}
	return j
}

// anyStack returns a job on a stack. Ranks share some planes of one with flat chunks.
func (s *soak) anyStack() soakJob {
	name := s.pick("deep.zarr", "deep.zarr", "flat.zarr")
	chain := s.pick(soakChains[0], soakChains[1], "blur:size=9 sharpen", "rotate:angle=90 blur:size=1023", "median:size=15 otsu components")
	written := strings.Fields(s.pick("a.ome.zarr --block 64", "a.ome.tif --block 64 --pyramid", "a.tif --page all", "a.npy"))
	return soakJob{
		in: s.pick(s.Shared("in/"+name), "/tmp/"+name), original: s.Shared("in/" + name), dir: s.pick(s.Shared("out"), "/tmp/out"), out: written[0],
		flags: append(written[1:], "--split-pixels", "1000"), ops: strings.Fields(chain), table: strings.HasSuffix(chain, "components"),
	}
}

// want returns the results of a job without faults.
func (s *soak) want(j soakJob) []byte {
	j.in, j.dir = j.original, s.Shared("want")
	if j.with != "" {
		j.with = j.original
	}
	key := fmt.Sprint(j)
	if s.wants[key] == nil {
		s.Run("h1", "mkdir", j.dir)
		s.Must("h1", append([]string{"run", "--quiet", "-n", "1", "--threads", "2", "--checkpoint", "off"}, j.args()...)...)
		s.wants[key] = s.results(j)
	}
	return s.wants[key]
}

// results returns the bytes of OUTPUT and the table, and removes them.
func (s *soak) results(j soakJob) []byte {
	all := teststack.Content(s.T, s.Path("h1", filepath.Join(j.dir, j.out)))
	if j.table {
		all = append(all, s.Read("h1", filepath.Join(j.dir, "a.csv"))...)
	}
	s.Run("h1", "rm", "-r", j.dir)
	return all
}

// serve serves a file from the head, except during an outage, and returns its URL.
func (s *soak) serve(path string) string {
	listener := s.Listen("h1", s.Address("h1")+":0")
	go func() {
		_ = http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // until the test ends
			if s.outage.Load() {
				panic(http.ErrAbortHandler)
			}
			w.Header().Set("ETag", `"1"`)
			http.ServeFile(w, r, path)
		}))
	}()
	return "http://" + listener.Addr().String() + "/in.ppm"
}

// writeTiled writes a PPM of the head again as a TIFF with compressed tiles.
func writeTiled(l *harness.Lab, ppm, tiff string) {
	l.Run("h1", "gdal_translate", "-q", "-co", "TILED=YES", "-co", "BLOCKXSIZE=64", "-co", "BLOCKYSIZE=32", "-co", "COMPRESS=DEFLATE", ppm, tiff)
}

// disturbed runs a job under faults, and reports whether its launcher was killed. Faults stop after
// a while and at the end of the soak. Otherwise a job would never end if each rank is killed before
// it finishes a tile.
func (s *soak) disturbed(args []string, faults time.Duration) (e harness.Ended, killed bool) {
	done := make(chan harness.Ended, 1)
	go func() { done <- s.Halorun("h1", args...) }()
	peace := time.After(faults)
	for !s.over() {
		const gap = 400 * time.Millisecond // average time between two faults
		select {
		case e := <-done:
			return e, killed || e.Status == 137
		case <-peace:
			s.calm()
			e := <-done
			return e, killed || e.Status == 137
		case <-time.After(time.Millisecond + time.Duration(s.rng.Int64N(int64(2*gap)))): // at least 1 ms, so that peace comes first if faults is 0
		}
		killed = s.fault() || killed
	}
	s.calm()
	e = <-done
	return e, killed || e.Status == 137
}

// fault causes or repairs a fault, and reports whether it killed the launcher.
func (s *soak) fault() (launcher bool) {
	host := []string{"h2", "h3", "h4", "h5"}[s.rng.IntN(4)]
	kind, pick := s.rng.IntN(32), s.rng.Uint64()
	what := ""
	switch {
	case kind == 16 || kind > 25:
		what = s.toggleNetwork(host)
	case s.mount != nil && s.mount.state.Load() == works && kind < 9: // it stays so until the job has ended
		s.mount.state.Store([]int32{fails, hangs}[pick%2])
		what = []string{"failing mount", "hanging mount"}[pick%2]
	case s.mount != nil && host == "h3" && kind >= 17: // its processes may not end, and its folders are covered
	case kind == 25 || s.cut["h1"] && kind > 21:
		what = s.toggleCable("h1") + " of the head"
	case kind > 21 && s.calls && !s.off[host]:
		s.Write(s.Path([]string{"h1", host}[pick%2], "/tmp/hang"), nil, 0o644)
		what = "hanging block"
	case kind > 21 && !s.off[host]:
		what = s.toggleSight(host)
	case kind > 21:
	case kind >= 20:
		if len(s.Processes("h1")["halorun rank 0"]) > 0 || s.outage.Load() { // only a job that has begun waits
			s.outage.Store(!s.outage.Load())
			what = map[bool]string{true: "store down", false: "store up"}[s.outage.Load()]
		}
	case kind < 7:
		what = s.signal([]string{"h1", host}[pick%2], "halorun rank", syscall.SIGKILL)
	case kind < 10:
		what = s.signal([]string{"h1", host}[pick%2], "halorun rank", syscall.SIGSTOP)
	case kind < 12:
		what = s.signal([]string{"h1", host}[pick%2], "halorun agent", syscall.SIGKILL)
	case kind < 13:
		what = s.signal(host, "halorun agent", syscall.SIGSTOP)
	case kind < 14:
		what = s.signal("h1", "ssh", syscall.SIGKILL)
	case kind < 16 && !s.off[host]:
		what = s.toggleCable(host)
	case kind < 18 && !s.off[host]:
		s.Cut(host)
		s.PowerOff(host)
		s.cut[host], s.off[host], what = true, true, "power off"
		delete(s.blind, host)
	case kind < 19 && s.off[host]:
		s.PowerOn(host)
		s.Heal(host)
		s.cut[host], s.off[host], what = false, false, "power on"
	case kind == 19 && pick%3 == 0:
		what = s.signal("h1", "halorun", syscall.SIGKILL)
		launcher = what != ""
	}
	if what != "" {
		s.counts[what]++
		s.total++
	}
	return launcher
}

// toggleCable cuts or mends the cable of a host, and returns a name for that.
func (s *soak) toggleCable(host string) string {
	if s.cut[host] = !s.cut[host]; s.cut[host] {
		s.Cut(host)
		return "cut"
	}
	s.Heal(host)
	return "heal"
}

// toggleNetwork makes the network misbehave for a living host, or mends it. It returns a name for that.
func (s *soak) toggleNetwork(host string) string {
	if s.dropped[host] {
		s.mendNetwork()
		return "network mended"
	}
	others := slices.DeleteFunc([]string{"h2", "h3", "h4", "h5"}, func(h string) bool { return h == host })
	s.rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	from := func(h string) string { return " ip saddr " + s.Address(h) + " drop" }
	farHalf := fmt.Sprintf("ip saddr { %s, %s } drop", s.Address(host), s.Address(others[0]))

	// Each fault has rules for the packets that hosts receive.
	faults := map[string]map[string]string{
		"pair apart":      {host: from(others[0]), others[0]: from(host)},
		"one way":         {host: from(others[0])},
		"none to head":    {"h1": testcluster.NotSSH + from(host)},
		"none from head":  {host: testcluster.NotSSH + from("h1")},
		"halves":          {"h1": farHalf, others[1]: farHalf, others[2]: farHalf},
		"only ssh":        {host: testcluster.NotSSH + " drop"},
		"small MTU":       {host: "meta length > 1200 drop"},
		"loss of packets": {host: "numgen random mod 100 < 25 drop"},
		"resets":          {host: testcluster.NotSSH + " reject with tcp reset"},
	}
	what := s.pick(slices.Sorted(maps.Keys(faults))...)
	for at, rule := range faults[what] {
		s.Filter(at, rule)
		s.dropped[at] = true
	}
	return what
}

func (s *soak) mendNetwork() {
	for host := range s.dropped {
		s.Undrop(host)
	}
	clear(s.dropped)
}

// toggleSight hides the chunks of the shared stacks from a host, or shows them again. It returns a name for that.
func (s *soak) toggleSight(host string) string {
	script, what := `mount --bind "$zarr.bare" "$zarr"`, "chunks out of sight"
	if s.blind[host] {
		script, what = `umount --lazy "$zarr"`, "chunks in sight"
	}
	s.blind[host] = !s.blind[host]
	s.Run(host, "sh", "-ec", "for zarr; do "+script+"; done", "sh", s.Shared("in/deep.zarr"), s.Shared("in/flat.zarr"))
	return what
}

// signal sends a signal to a random process of a kind on the host. It returns a name for the fault,
// or "" if there is no such process.
func (s *soak) signal(host, kind string, sig syscall.Signal) string {
	if s.off[host] {
		return ""
	}
	var pids []int
	for name, of := range s.Processes(host) {
		if name == kind || strings.HasPrefix(name, kind+" ") && kind == "halorun rank" {
			pids = append(pids, of...)
		}
	}
	if len(pids) == 0 || syscall.Kill(pids[s.rng.IntN(len(pids))], sig) != nil {
		return ""
	}
	return fmt.Sprintf("%v of %s", sig, kind)
}

// calm repairs all faults.
func (s *soak) calm() {
	s.outage.Store(false)
	s.mendNetwork()
	for _, h := range []string{"h1", "h2", "h3", "h4", "h5"} {
		if s.off[h] {
			s.PowerOn(h)
		}
		if s.blind[h] {
			s.toggleSight(h)
		}
		_ = os.Remove(s.Path(h, "/tmp/hang")) // a block may have taken it
		if s.cut[h] {
			s.Heal(h)
		}
		s.cut[h], s.off[h] = false, false
	}
	for _, pids := range s.Processes("h1", "h2", "h3", "h4", "h5") {
		for _, pid := range pids {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
}

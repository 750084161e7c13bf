package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
	"halorun/internal/version"
	"halorun/launcher/roster"
	"halorun/launcher/testcluster"
)

// lab is a cluster with the real program at the same path on all hosts. The hosts do not have it in
// their PATH or cache.
type lab struct {
	*testcluster.Cluster
	t   testing.TB
	exe string
}

// programs are those that 'make build' builds.
type programs struct{ whole, ranks, codec, notices []byte }

// buildPrograms builds the programs once, as users do.
var buildPrograms = sync.OnceValues(func() (p programs, err error) {
	path := os.Getenv("HALORUN_TEST_PROGRAM") // set by make, which has built them
	if path == "" {
		dir, err := os.MkdirTemp("", "halorun-build-")
		if err != nil {
			return p, err
		}
		defer os.RemoveAll(dir)
		path = filepath.Join(dir, "halorun")
		cmd := exec.Command("make", "-C", filepath.Join(sourceDir, "../.."), "build", "BIN="+path)
		cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "MAKE") }) // set by a make that runs the tests
		if out, err := cmd.CombinedOutput(); err != nil {
			return p, fmt.Errorf("%w: %s", err, out)
		}
	}
	if p.whole, err = os.ReadFile(path); err == nil {
		p.ranks, err = os.ReadFile(path + "-rank")
	}
	if err == nil {
		p.codec, err = os.ReadFile(path + "-codec")
	}
	if err == nil {
		p.notices, err = os.ReadFile(path + ".notices")
	}
	return p, err
})

// writeProgram writes a program in another process. If this process wrote it, children started at
// the same time would inherit the open file, and Linux does not run a program that is open for
// writing.
func writeProgram(t testing.TB, path string, program []byte) {
	t.Helper()
	cmd := exec.Command("install", "-m", "755", "/dev/stdin", path)
	cmd.Stdin = bytes.NewReader(program)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// shareProgram gives a program a second name, or else copies it. Tests must not write to either.
func shareProgram(t testing.TB, from, to string) {
	t.Helper()
	if os.Link(from, to) == nil {
		return
	}
	out, err := exec.Command("install", "-m", "755", from, to).CombinedOutput() // see writeProgram
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// newLab returns a cluster whose hosts lack the program. Each job that sends it spends a second on compressing it.
func newLab(t testing.TB, hosts int) *lab {
	t.Helper()
	l := &lab{Cluster: testcluster.Up(t, hosts), t: t}
	program, err := builtProgram()
	if err != nil {
		t.Fatal(err)
	}
	l.exe = filepath.Join(l.Dir, "halorun")
	shareProgram(t, program, l.exe)
	shareProgram(t, program+"-rank", l.exe+"-rank")
	return l
}

// newInstalledLab returns a cluster whose hosts already have a copy of the program in their cache.
// It is for tests of other features.
func newInstalledLab(t testing.TB, hosts int) *lab {
	t.Helper()
	l := newLab(t, hosts)
	for i := range hosts {
		l.install(fmt.Sprintf("h%d", i+1))
	}
	return l
}

// install puts the program into a host's cache, and returns its path there.
func (l *lab) install(host string) string {
	l.t.Helper()
	built, err := buildPrograms()
	if err != nil {
		l.t.Fatal(err)
	}
	dir := fmt.Sprintf("/root/.cache/halorun/%x", sha256.Sum256(built.ranks))
	if err := os.MkdirAll(l.Path(host, dir), 0o700); err != nil {
		l.t.Fatal(err)
	}
	shareProgram(l.t, l.exe+"-rank", l.Path(host, dir+"/halorun"))
	return dir + "/halorun"
}

// at returns the same cluster for a subtest.
func (l *lab) at(t *testing.T) *lab { return &lab{l.Cluster, t, l.exe} }

func (l *lab) write(path string, b []byte, perm os.FileMode) {
	l.t.Helper()
	if err := os.WriteFile(path, b, perm); err != nil {
		l.t.Fatal(err)
	}
}

// shared returns the path of a file in the folder that all hosts share.
func (l *lab) shared(name string) string { return filepath.Join(l.Dir, name) }

// ended is the result of a command.
type ended struct {
	status         int
	stdout, stderr string
	took           time.Duration
}

// lenient keeps a job from giving up hosts that are only slow. Flags override it.
var lenient = []string{"HALORUN_LAUNCH_TIMEOUT=1m", "HALORUN_HEARTBEAT_TIMEOUT=1m"}

// halorun runs the program on a host.
func (l *lab) halorun(host string, args ...string) ended {
	l.t.Helper()
	return l.halorunWith(nil, host, args...)
}

func (l *lab) halorunWith(env []string, host string, args ...string) ended {
	l.t.Helper()
	var out, errs bytes.Buffer
	cmd := l.Command(host, "timeout", append([]string{"--foreground", "-k", "1", fmt.Sprint(hangTime.Seconds()), l.exe}, args...)...)
	cmd.Env = slices.Concat(cmd.Env, []string{unhurried}, env)
	cmd.Stdout, cmd.Stderr = &out, &errs
	began := time.Now()
	err := cmd.Run()
	if _, exited := err.(*exec.ExitError); err != nil && !exited {
		l.t.Fatal(err)
	}
	return ended{cmd.ProcessState.ExitCode(), out.String(), errs.String(), time.Since(began)}
}

// must runs the program and requires success without messages.
func (l *lab) must(host string, args ...string) {
	l.t.Helper()
	if e := l.halorunWith(lenient, host, args...); e.status != 0 || e.stderr != "" {
		l.t.Fatalf("%v: %+v", args, e)
	}
}

// fails runs the program and requires the exit status and one line of stderr with all facts.
func (l *lab) fails(status int, host string, args []string, facts ...string) ended {
	l.t.Helper()
	e := l.halorun(host, args...)
	if e.status != status || strings.Count(e.stderr, "\n") != 1 {
		l.t.Errorf("%v: %+v; want status %d and one line", args, e, status)
	}
	for _, fact := range facts {
		if !strings.Contains(e.stderr, fact) {
			l.t.Errorf("%v: %q lacks %q", args, e.stderr, fact)
		}
	}
	return e
}

func (l *lab) read(host, path string) []byte {
	l.t.Helper()
	b, err := os.ReadFile(l.Path(host, path))
	if err != nil {
		l.t.Fatal(err)
	}
	return b
}

func (l *lab) remove(host, path string) {
	l.t.Helper()
	if err := os.Remove(l.Path(host, path)); err != nil {
		l.t.Error(err)
	}
}

// report returns the report of the last job, which is in r.json.
func (l *lab) report() (r report) {
	l.t.Helper()
	if err := json.Unmarshal(l.read("h1", l.shared("r.json")), &r); err != nil {
		l.t.Fatal(err)
	}
	return r
}

// testImage returns a PPM or, with one channel, a PGM.
func testImage(width, height, channels int) []byte {
	b := fmt.Appendf(nil, "P%d\n%d %d\n255\n", map[int]int{1: 5, 3: 6}[channels], width, height)
	seed := uint32(1)
	for range width * height * channels {
		seed = seed*1664525 + 1013904223
		b = append(b, byte(seed>>24)/3+byte(len(b)/width*5))
	}
	return b
}

// processes returns the IDs and names of the program's processes on some hosts.
func (l *lab) processes(hosts ...string) map[string][]int {
	found := make(map[string][]int)
	for _, pid := range l.Pids(hosts...) {
		name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
		if n := strings.TrimSpace(string(name)); strings.HasPrefix(n, "halorun") || n == "ssh" {
			if state := stat(pid); len(state) > 0 && state[0] != "Z" {
				found[n] = append(found[n], pid)
			}
		}
	}
	return found
}

// OUTPUT is the same as with one rank, wherever ranks run and whichever hosts can open the files.
// Ranks read and write the files that they can open.
func TestClusterLaws(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 5)
	inputs := map[string][]byte{"in.ppm": testImage(1021, 907, 3), "in.pgm": testImage(401, 1203, 1)}
	for name, b := range inputs {
		l.write(l.shared(name), b, 0o644)
		l.write(l.Path("h1", "/tmp/"+name), b, 0o644)
	}
	// On another host, the same name is a different image of the same size.
	l.write(l.Path("h3", "/tmp/in.ppm"), make([]byte, len(inputs["in.ppm"])), 0o644)
	l.write(l.Path("h3", "/tmp/in.pgm"), []byte("no picture"), 0o644)
	l.Run("h3", "mkfifo", "/tmp/out.ppm")
	type job struct {
		in, out, ops string
		hosts        string
		want         []byte
	}
	var jobs []job
	for _, j := range []job{
		{in: "in.ppm", out: "out.ppm", ops: "blur:size=5"},
		{in: "in.pgm", out: "out.png", ops: "edges"},
		{in: "in.ppm", out: "out.tif", ops: "sharpen edges invert"},
	} {
		reference := l.shared("reference" + filepath.Ext(j.out))
		l.must("h1", append([]string{"run", "-n", "1", l.shared(j.in), reference}, strings.Fields(j.ops)...)...)
		j.want = l.read("h1", reference)
		for _, in := range []string{l.shared(j.in), "/tmp/" + j.in} {
			for _, out := range []string{l.shared(j.out), "/tmp/" + j.out} {
				for _, hosts := range []string{
					"h1,h2,h3,h4", "h1:2,h2:2,h3:2,h4:2", // the head is the first host
					"h2:2,h1,h3:2", "h2,h3,h4,h5", "h2:2,h3:2,h4:2,h5:2", // the head is another host, or has no rank
				} {
					jobs = append(jobs, job{in, out, j.ops, hosts, j.want})
				}
			}
		}
	}
	for _, j := range testsample.Some(t, jobs, func(j job) []string { return []string{j.in, j.out, j.hosts} }) {
		l.must("h1", append([]string{"run", "--host", j.hosts, j.in, j.out}, strings.Fields(j.ops)...)...)
		if got := l.read("h1", j.out); !bytes.Equal(got, j.want) {
			t.Errorf("%s to %s on %s: the bytes differ from those of one rank", j.in, j.out, j.hosts)
		}
		l.remove("h1", j.out)
	}
	for _, host := range []string{"h1", "h2", "h3", "h4", "h5"} {
		for _, dir := range []string{"/tmp", l.Dir} {
			if left := temporaries(t, l.Path(host, dir)); len(left) > 0 {
				t.Errorf("left behind: %v", left)
			}
		}
	}

	received := func(in string) (bytes int64) {
		l.must("h1", "run", "--report", l.shared("r.json"), "--host", "h2,h3", in, l.shared("out.ppm"), "invert")
		r := l.report()
		if r.Head == nil || r.Head.Host != "h1" || r.Size != 2 || len(r.Ranks) != 2 || r.Ranks[1].Host != "h3" || len(r.Hosts) != 3 {
			t.Errorf("the report says %+v", r)
		}
		for _, rank := range r.Ranks {
			bytes += rank.BytesReceived
		}
		return bytes
	}
	whole := int64(len(inputs["in.ppm"]))
	if n := received("/tmp/in.ppm"); n < whole {
		t.Errorf("ranks that cannot open INPUT received %d bytes of %d", n, whole)
	}
	if n := received(l.shared("in.ppm")); n > whole/10 {
		t.Errorf("ranks that can open INPUT received %d bytes", n)
	}
}

// held starts a job on h1 that blocks until its OUTPUT, which is stdout, is read. It returns when
// the ranks on all hosts are running. The job uses no CPU time meanwhile.
func (l *lab) held(hosts string, n int, flags ...string) *heldJob {
	l.t.Helper()
	if _, err := os.Stat(l.shared("big.pgm")); err != nil {
		l.write(l.shared("big.pgm"), testImage(4000, 4000, 1), 0o644)
	}
	args := append([]string{"run", "--max-restarts", "0", "--host", hosts, "--format", "pgm", l.shared("big.pgm"), "-", "invert"}, flags...)
	j := &heldJob{Cmd: l.Command("h1", l.exe, args...)}
	j.Env = slices.Concat(j.Env, []string{unhurried}, lenient)
	j.Stderr = &j.stderr
	read, write, err := os.Pipe()
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { read.Close() })
	j.output, j.Stdout = read, write
	err = j.Start()
	write.Close()
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() {
		if l.t.Failed() && j.ProcessState == nil { // later tests use the same hosts
			read.Close()
			l.t.Logf("status %d: %s", j.end(), &j.stderr)
		}
	})
	var names []string
	for _, host := range strings.Split(hosts, ",") {
		name, _, _ := strings.Cut(host, ":") // without its slots
		names = append(names, name)
	}
	eventually(l.t, "the ranks work", func() bool {
		// Before the first byte of OUTPUT, a rank may not have begun to listen.
		written, _ := unix.Poll([]unix.PollFd{{Fd: int32(read.Fd()), Events: unix.POLLIN}}, 0)
		return written > 0 && len(l.ranks(names...)) == n && l.connected(names...)
	})
	return j
}

type heldJob struct {
	*exec.Cmd
	output *os.File
	stderr bytes.Buffer
}

// end waits for the end of a job and returns its exit status.
func (j *heldJob) end() (status int) {
	_ = j.Wait() // its state has the status
	return j.ProcessState.ExitCode()
}

// connected reports whether all ranks are connected. No rank listens any more then.
func (l *lab) connected(hosts ...string) bool {
	for _, host := range hosts {
		if slices.ContainsFunc(l.Listening(host), func(port int) bool { return port != 22 }) {
			return false
		}
	}
	return true
}

// mustBeClean waits until no process of the program is left on the hosts.
func (l *lab) mustBeClean(hosts ...string) {
	l.t.Helper()
	if !within(patience, func() bool { return len(l.processes(hosts...)) == 0 }) {
		l.t.Fatalf("processes are left: %v", l.processes(hosts...))
	}
}

// ranks returns the process IDs of the ranks on some hosts.
func (l *lab) ranks(hosts ...string) (ranks []int) {
	for name, pids := range l.processes(hosts...) {
		if strings.HasPrefix(name, "halorun rank") {
			ranks = append(ranks, pids...)
		}
	}
	return ranks
}

func (l *lab) kill(host, name string, s syscall.Signal) {
	l.t.Helper()
	pids := l.processes(host)[name]
	if len(pids) == 0 {
		l.t.Fatalf("no %s on %s: %v", name, host, l.processes(host))
	}
	if err := syscall.Kill(pids[0], s); err != nil {
		l.t.Fatal(err)
	}
}

// Whichever process is killed, no process is left, and the report names the lost one.
func TestClusterNoOrphans(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 3)
	for _, c := range []struct {
		name string
		do   func(l *lab)
		says string // events in the report, as eventWords formats them, unless the launcher is killed
		mend func(l *lab)
	}{
		{"launcher", func(l *lab) { l.kill("h1", "halorun", syscall.SIGKILL) }, "", nil},
		{"ssh", func(l *lab) { l.kill("h1", "ssh", syscall.SIGKILL) }, " failed disconnected", nil},
		{"agent", func(l *lab) { l.kill("h3", "halorun agent", syscall.SIGKILL) }, "2 h3 failed disconnected", nil},
		{"rank", func(l *lab) { l.kill("h2", "halorun rank 1", syscall.SIGKILL) }, "1 h2 failed killed", nil},
		{"rank crashes", func(l *lab) { l.kill("h3", "halorun rank 2", syscall.SIGSEGV) }, "2 h3 failed exited", nil},
		{"cable", func(l *lab) { l.Cut("h3") }, "2 h3 failed silent", func(l *lab) { l.Heal("h3") }},
		{
			"stopped agent", func(l *lab) { l.kill("h3", "halorun agent", syscall.SIGSTOP) }, "2 h3 failed silent",
			func(l *lab) { l.kill("h3", "halorun agent", syscall.SIGCONT) }, // a stopped process cannot end itself
		},
		{
			"power", func(l *lab) { l.Cut("h3"); l.PowerOff("h3") }, "2 h3 failed silent",
			func(l *lab) { l.PowerOn("h3"); l.Heal("h3") },
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := l.at(t)
			job := l.held("h1,h2,h3", 3, "--report", l.shared("r.json"), "--heartbeat-timeout", "2s")
			c.do(l)
			status := job.end()
			if c.mend != nil {
				c.mend(l)
			}
			l.mustBeClean("h1", "h2", "h3")
			if c.says == "" {
				return
			}
			events := l.report().Events
			if status != exitRanks || len(events) == 0 || !strings.HasSuffix(eventWords(events[len(events)-1]), c.says+"\n") {
				t.Errorf("status %d, events %+v; want %d, %q", status, events, exitRanks, c.says)
			}
		})
	}
	t.Run("temporary files", func(t *testing.T) { temporaryFilesGo(l.at(t)) })
	t.Run("signals", func(t *testing.T) { signalsEndAll(l.at(t)) })
	t.Run("suspension", func(t *testing.T) { suspensionOutlastsHeartbeats(l.at(t)) })
}

// An unfinished file is removed, whichever process was killed.
func temporaryFilesGo(l *lab) {
	const side = 3000
	l.write(l.shared("half.pgm"), append(fmt.Appendf(nil, "P5\n%d %d\n255\n", side, side), bytes.Repeat([]byte{10, 200, 30}, side*side/3)...), 0o644)
	for _, name := range []string{"halorun", "ssh"} {
		job := l.Command("h1", l.exe, "run", "--max-restarts", "0", "--checkpoint", "off", "-x", "HALORUN_KERNELS=go", "--host", "h2", l.shared("half.pgm"), l.shared("out.ppm"),
			"blur:size=1023", "blur:size=1021", "blur:size=1019")
		if err := job.Start(); err != nil {
			l.t.Fatal(err)
		}
		eventually(l.t, "the rank works", func() bool {
			return len(temporaries(l.t, l.Dir)) == 1 && len(l.processes("h2")["halorun rank 0"]) == 1 && l.connected("h1", "h2")
		})
		l.kill("h1", name, syscall.SIGKILL)
		_ = job.Wait()
		l.mustBeClean("h1", "h2")
		eventually(l.t, "no temporary file is left", func() bool { return len(temporaries(l.t, l.Dir)) == 0 })
		if _, err := os.Stat(l.shared("out.ppm")); !os.IsNotExist(err) {
			l.t.Errorf("out.ppm: %v", err)
		}
	}
}

func signalsEndAll(l *lab) {
	for _, s := range []struct {
		signal syscall.Signal
		status int
	}{{syscall.SIGINT, 130}, {syscall.SIGTERM, 143}} {
		job := l.held("h2,h3", 2)
		l.kill("h1", "halorun", s.signal)
		if status := job.end(); status != s.status || strings.Count(job.stderr.String(), "\n") != 1 {
			l.t.Errorf("%v: status %d, %q; want one line", s.signal, status, job.stderr.String())
		}
		l.mustBeClean("h1", "h2", "h3")
	}
}

// A job continues and succeeds after a suspension that is longer than the heartbeat timeout.
func suspensionOutlastsHeartbeats(l *lab) {
	job := l.held("h1,h2,h3", 3, "--report", l.shared("r.json"), "--heartbeat-timeout", "2s")
	all := l.processes("h1", "h2", "h3")
	pids := slices.Concat(all["halorun"], all["halorun rank 0"], all["halorun rank 1"], all["halorun rank 2"])
	l.kill("h1", "halorun", syscall.SIGTSTP)
	allStopped := func() bool {
		running := func(pid int) bool {
			state := stat(pid)
			return len(state) == 0 || state[0] != "T"
		}
		return len(pids) == 4 && !slices.ContainsFunc(pids, running)
	}
	eventually(l.t, "all have stopped", allStopped)
	const suspension = 3 * time.Second // longer than the heartbeat timeout
	if within(suspension, func() bool { return !allStopped() }) {
		l.t.Error("a process has gone on, or is gone")
	}
	l.kill("h1", "halorun", syscall.SIGCONT)
	_ = job.Process.Signal(syscall.SIGCONT) // nsenter stopped, too
	got, err := io.ReadAll(job.output)
	if err != nil {
		l.t.Fatal(err)
	}
	if status := job.end(); status != 0 {
		l.t.Errorf("status %d: %s", status, job.stderr.String())
	}
	l.must("h1", "run", "-n", "1", l.shared("big.pgm"), l.shared("want.pgm"), "invert")
	if !bytes.Equal(got, l.read("h1", l.shared("want.pgm"))) {
		l.t.Error("other bytes after a suspension")
	}
	events := l.report().Events
	if len(events) != 2 || events[0].Kind != roster.JobSuspended || events[1].Kind != roster.JobResumed || events[1].Time.Sub(events[0].Time) < suspension {
		l.t.Errorf("events %+v", events)
	}
}

// If a host fails before its agent runs, the message names the host, the cause and a remedy. The tests of
// launcher/transport have every kind of damage and of compression.
func TestClusterLaunchFailures(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 3)
	l.write(l.shared("in.ppm"), testImage(100, 100, 3), 0o644)
	job := func(host string, flags ...string) []string {
		return append([]string{"run", "--host", host, l.shared("in.ppm"), l.shared("out.png"), "invert"}, flags...)
	}
	cache := "/root/.cache/halorun"
	sum := strings.TrimSpace(l.Run("h2", "ls", cache))

	t.Run("damaged program", func(t *testing.T) {
		l := l.at(t)
		program := cache + "/" + sum + "/halorun"
		type damage struct{ what, how string }
		damages := []damage{
			{"crashes", "truncate -s 100000 "}, {"crashes", "dd if=/dev/zero bs=1000 seek=1000 count=3000 conv=notrunc status=none of="},
			{"no agent", "truncate -s 0 "}, {"no agent", "echo echo hi >"}, {"no agent", "chmod 600 "}, {"no agent", "head -c 1000000 /dev/urandom >"},
		}
		for _, damage := range testsample.Some(t, damages, func(d damage) []string { return []string{d.what} }) {
			l.Run("h2", "sh", "-c", damage.how+program)
			e := l.halorun("h1", job("h2")...)
			if e.status != 0 || strings.Count(e.stderr, "\n") > 1 || e.stderr != "" && !strings.Contains(e.stderr, "h2") {
				t.Errorf("%s: %+v", damage.how, e)
			}
			l.Run("h2", "sh", "-c", "sha256sum "+program+" | grep -q "+sum)
		}
		l.must("h1", job("h2")...)
	})
	t.Run("old programs go", func(t *testing.T) {
		l := l.at(t)
		l.Run("h2", "sh", "-c", `for i in 1 2 3 4 5 6; do d=`+cache+`/$(printf %064d $i); mkdir $d; touch $d/halorun; touch -d "2020-01-0$i" $d; done`)
		l.must("h1", job("h2")...)
		eventually(t, "few are left", func() bool { return len(strings.Fields(l.Run("h2", "ls", cache))) == 4 })
		if left := l.Run("h2", "ls", cache); !strings.Contains(left, sum) || !strings.Contains(left, "6") {
			t.Errorf("left behind: %s", left)
		}
	})
	t.Run("talkative login", func(t *testing.T) {
		l := l.at(t)
		l.Run("h2", "sh", "-c", `echo 'echo Welcome; printf "halorun greets you\nhalorun"; echo oh >&2; yes | head -10000' >/root/.bashrc`)
		l.must("h1", job("h2,h3")...)
		l.Run("h2", "sh", "-c", `echo 'yes | head -100000' >/root/.bashrc`)
		l.fails(exitStart, "h1", job("h2,h3"), "h2", "65536")
		l.Run("h2", "rm", "/root/.bashrc")
	})
	t.Run("full disk", func(t *testing.T) {
		l := l.at(t)
		l.Run("h2", "sh", "-c", "rm -rf /root/.cache; mkdir /root/.cache; mount -n -t tmpfs -o size=3m small /root/.cache")
		l.fails(exitStart, "h1", job("h2,h3"), "h2", "No space left on device") // the system's message
		if left := l.Run("h2", "find", "/root/.cache", "-type", "f"); left != "" {
			t.Errorf("left on the full disk: %s", left)
		}
		l.Run("h2", "umount", "-n", "/root/.cache")
		l.install("h2")
	})
	t.Run("remote path", func(t *testing.T) {
		l := l.at(t)
		l.must("h1", job("h2", "--remote-path", l.exe)...)
		l.fails(exitStart, "h1", job("h2", "--remote-path", "/opt/none"), "h2", "/opt/none")
		build := version.Release + "+"
		l.write(l.shared("other"), bytes.ReplaceAll(l.read("h1", l.exe), []byte(build), []byte("9.9.9+")), 0o755)
		l.fails(exitStart, "h1", job("h2", "--remote-path", l.shared("other")), "h2", l.shared("other"), build, "9.9.9+")
		l.write(l.shared("old"), []byte("#!/bin/sh\nprintf '\\nhalorun control 1\\n'; sleep 100"), 0o755)
		l.fails(exitStart, "h1", job("h2", "--remote-path", l.shared("old")), "h2", `"1"`)
		l.fails(exitStart, "h1", job("h2", "--remote-path", "/bin/false"), "h2", "1")
		l.fails(exitUsage, "h1", job("h2", "--remote-path", "bin/halorun"), "--remote-path")
	})
	t.Run("host key", func(t *testing.T) {
		l := l.at(t)
		l.NewKey("h2")
		l.fails(exitStart, "h1", job("h2,h3"), "ssh-keygen -R h2")
		l.OldKey("h2")
		l.Run("h1", "sh", "-c", "grep -v ^h2 "+l.shared("known_hosts")+" >"+l.shared("less_known"))
		l.fails(exitStart, "h1", job("h2,h3", "--ssh-arg", "-oUserKnownHostsFile="+l.shared("less_known")), "ssh-keyscan h2")
	})
	t.Run("password", func(t *testing.T) {
		l := l.at(t)
		l.SSHD("h2", "PasswordAuthentication yes", "AuthorizedKeysFile none")
		l.fails(exitStart, "h1", job("h2,h3"), "ssh-copy-id h2") // ssh must not wait for a password until the timeout
		l.SSHD("h2")
	})
	t.Run("no answer", func(t *testing.T) {
		l := l.at(t)
		l.Cut("h2")
		const usual = 10 * time.Second // the default of --launch-timeout
		e := l.fails(exitStart, "h1", job("h2,h3", "--launch-timeout", "2s"), "h2")
		if e.took > usual {
			t.Errorf("it took %v", e.took)
		}
		for limit := 2 * time.Second; e.status == exitStart && limit < patience; limit *= 2 { // until h3 logs in quickly enough
			e = l.halorun("h1", job("h2:2,h3:2", "--launch-timeout", limit.String(), "--skip-unreachable", "--report", l.shared("r.json"))...)
		}
		if r := l.report(); e.status != 0 || r.Size != 2 || r.Ranks[1].Host != "h3" || r.Hosts[1].Error == "" {
			t.Errorf("without h2: %+v, %+v", e, r)
		}
		if !strings.Contains(e.stderr, "h2") {
			t.Errorf("without h2: %q", e.stderr)
		}
		l.fails(exitStart, "h1", job("h2", "--launch-timeout", "2s", "--quiet", "--skip-unreachable"))
		l.Heal("h2")
		// A host that accepts connections but never answers.
		pid, _ := strconv.Atoi(strings.TrimSpace(string(l.read("h2", l.shared("h2/sshd.pid")))))
		l.Run("h2", "kill", "-STOP", strconv.Itoa(pid))
		e = l.fails(exitStart, "h1", job("h2,h3", "--launch-timeout", "2s"), "h2")
		if e.took > usual {
			t.Errorf("it took %v", e.took)
		}
		l.Run("h2", "kill", "-CONT", strconv.Itoa(pid))
		// A login that hangs.
		l.Run("h2", "sh", "-c", "echo sleep 1000 >/root/.bashrc")
		l.fails(exitStart, "h1", job("h2,h3", "--launch-timeout", "2s"), "h2", "2s")
		l.Run("h2", "rm", "/root/.bashrc")
	})
	t.Run("names", func(t *testing.T) {
		l := l.at(t)
		l.fails(exitStart, "h1", job("nosuch,h3"), "nosuch", "--host")
		l.write(l.shared("hosts.txt"), []byte("h3 slots=1\nh2 port=99\n"), 0o644)
		l.fails(exitStart, "h1", []string{"run", "--hostfile", l.shared("hosts.txt"), l.shared("in.ppm"), l.shared("out.png"), "invert"},
			"h2", "99", "hosts.txt:2")
		l.fails(exitStart, "h1", job("h2", "--ssh", "nossh"), "nossh", "--ssh")
		l.fails(exitStart, "h1", job("h2", "--wdir", "/nope"), "h2", "/nope")
	})
	t.Run("another processor", func(t *testing.T) {
		l := l.at(t)
		l.write(l.shared("uname"), []byte("#!/bin/sh\necho riscv64\n"), 0o755)
		l.Run("h2", "sh", "-c", "rm -rf /root/.cache; mount -n --bind "+l.shared("uname")+" $(command -v uname)")
		l.fails(exitStart, "h1", job("h2"), "h2", "riscv64")
		l.write(l.shared("uname"), []byte("#!/bin/sh\necho aarch64\n"), 0o755)
		l.fails(exitStart, "h1", job("h2"), "h2", l.exe+"-rank-linux-arm64")
		l.Run("h2", "sh", "-c", "umount -n $(command -v uname)")
	})
	l.mustBeClean("h1", "h2", "h3")
}

func TestClusterOptions(t *testing.T) {
	t.Parallel()
	l := newInstalledLab(t, 4)
	l.write(l.shared("in.ppm"), testImage(300, 200, 3), 0o644)
	job := func(flags ...string) []string {
		return append([]string{"run", l.shared("in.ppm"), l.shared("out.ppm"), "blur"}, flags...)
	}
	t.Run("lines", func(t *testing.T) {
		l := l.at(t)
		print := []string{"--host", "h2:2,h3", "-x", "GODEBUG=inittrace=1"}
		e := l.halorun("h1", job(append(print, "--tag-output")...)...)
		for _, prefix := range []string{"[0@h2] init ", "[1@h2] init ", "[2@h3] init ", "[head@h1] init "} {
			if !strings.Contains(e.stderr, "\n"+prefix) {
				t.Errorf("no line begins with %q", prefix)
			}
		}
		// The history also separates the lines of ranks.
		id := regexp.MustCompile(`(?m)^[0-9a-f]{8}`).FindString(l.Run("h1", l.exe, "jobs"))
		head, one := l.Run("h1", l.exe, "logs", "--rank", "head", id), l.Run("h1", l.exe, "logs", "--rank", "1", id)
		if !strings.Contains(head, "[head@h1] init ") || strings.Contains(head, "@h2] ") || !strings.Contains(one, "[1@h2] init ") || strings.Contains(one, "@h1] ") {
			t.Errorf("of the head: %.300s\nof rank 1: %.300s", head, one)
		}
		for line := range strings.Lines(e.stderr) {
			if !strings.Contains(line, "] init ") || strings.Count(line, " init ") != 1 {
				t.Errorf("no whole line: %q", line)
			}
		}
		e = l.halorun("h1", job(append(print, "--output-dir", "/tmp/lines")...)...)
		if e.status != 0 || strings.TrimSpace(l.Run("h1", "sh", "-c", "ls /tmp/lines; grep -L ' init \\|^init ' /tmp/lines/*")) != "rank-0.log\nrank-1.log\nrank-2.log" {
			t.Errorf("%+v, %s", e, l.Run("h1", "ls", "/tmp/lines"))
		}
	})
	t.Run("tree", func(t *testing.T) {
		l := l.at(t)
		// Each agent sends the program to the next one. On a busy machine, that may take a while.
		job := func(flags ...string) []string {
			return job(append([]string{"--host", "h2,h3,h4", "--heartbeat-timeout", "30s"}, flags...)...)
		}
		for _, fanout := range []string{"1", "2"} {
			e := l.halorun("h1", job("--fanout", fanout)...)
			if e.status != 0 || e.stderr != "" {
				t.Errorf("fan-out %s: %+v", fanout, e)
			}
		}
		// Each host sends the program to the hosts below it in the tree.
		l.Run("h4", "rm", "-rf", "/root/.cache")
		l.must("h1", job("--fanout", "1")...)
		// If hosts may not log in to each other, the head connects to all of them.
		l.Run("h2", "mv", "/root/.ssh/config", "/root/.ssh/away")
		e := l.halorun("h1", job("--fanout", "1")...)
		if e.status != 0 || !strings.Contains(e.stderr, "h3") || !strings.Contains(e.stderr, "h2") {
			t.Errorf("%+v", e)
		}
		l.Run("h2", "mv", "/root/.ssh/away", "/root/.ssh/config")
		// All processes of a tree end together.
		held := l.held("h2,h3,h4", 3, "--fanout", "1", "--heartbeat-timeout", "30s")
		l.kill("h2", "halorun agent", syscall.SIGKILL)
		if status := held.end(); status != exitRanks {
			t.Errorf("status %d: %s", status, held.stderr.String())
		}
		l.mustBeClean("h1", "h2", "h3", "h4")
	})
	t.Run("binding", func(t *testing.T) {
		l := l.at(t)
		l.must("h1", job("--host", "h2:2,h3", "--bind-to", "core", "--report", l.shared("r.json"))...)
		r := l.report()
		if r.BindTo != "core" || len(r.Ranks[0].CPUs) == 0 || len(r.Ranks[2].CPUs) == 0 {
			t.Errorf("%+v", r.Ranks)
		}
	})
	t.Run("slots", func(t *testing.T) {
		l := l.at(t)
		l.fails(exitUsage, "h1", job("--host", "h2:2,h3:2", "-n", "5"), "--np 5", "4", "--oversubscribe")
		l.must("h1", job("--host", "h2:2,h3:2", "-n", "5", "--oversubscribe")...)
		l.fails(exitUsage, "h1", job("--hostfile", l.shared("none")), l.shared("none"))
		l.write(l.shared("bad"), []byte("h2\nh3 slots=x\n"), 0o644)
		l.fails(exitUsage, "h1", job("--hostfile", l.shared("bad")), l.shared("bad")+":2", "slots=x")
	})
	t.Run("ports", func(t *testing.T) {
		l := l.at(t)
		held := l.held("h2:2,h3:2", 4, "--port-range", "20000-20003", "--iface", "10.77.0.0/24")
		ports := make(map[string]bool)
		for line := range strings.Lines(l.Run("h2", "cat", "/proc/net/tcp")) {
			if f := strings.Fields(line); len(f) > 3 && f[3] == "01" {
				_, port, _ := strings.Cut(f[1], ":")
				n, _ := strconv.ParseUint(port, 16, 16)
				_, peer, _ := strings.Cut(f[2], ":")
				m, _ := strconv.ParseUint(peer, 16, 16)
				ports[fmt.Sprint(n >= 20000 && n <= 20003 || m >= 20000 && m <= 20003 || n == 22 || m == 22)] = true
			}
		}
		if ports["false"] || !ports["true"] {
			t.Error("connections use other ports")
		}
		l.kill("h1", "halorun", syscall.SIGTERM)
		held.end()
		l.fails(exitStart, "h1", []string{"run", l.shared("in.ppm"), l.shared("out.ppm"), "blur", "--host", "h2:2,h3", "--port-range", "20000"}, "20000", "h2", "--port-range")
		l.fails(exitStart, "h1", []string{"run", l.shared("in.ppm"), l.shared("out.ppm"), "blur", "--host", "h2,h3", "--iface", "eth7"}, "eth7", "10.77.0.")
	})
	t.Run("a pair without a way", func(t *testing.T) {
		l := l.at(t)
		l.Drop("h2", "h3")
		defer l.Undrop("h2")
		e := l.fails(exitStart, "h1", job("--host", "h2,h3", "--heartbeat-timeout", "2s"), "h2", "h3", "10.77.0.2", "10.77.0.3")
		if e.took > 30*time.Second {
			t.Errorf("it took %v", e.took)
		}
		e = l.halorun("h1", "hosts", "check", "--host", "h1,h2,h3", "--json")
		var c check
		if err := json.Unmarshal([]byte(e.stdout), &c); err != nil || e.status != exitStart || c.OK || len(c.Hosts) != 3 {
			t.Errorf("%v: %+v", err, e)
		}
		if !strings.Contains(strings.Join(c.Remedy, "\n"), "az network nsg rule create") {
			t.Errorf("advice: %q", c.Remedy)
		}
	})
	t.Run("check", func(t *testing.T) {
		l := l.at(t)
		e := l.halorun("h1", "hosts", "check", "--host", "h1,h2,h3", "--json")
		var c check
		if err := json.Unmarshal([]byte(e.stdout), &c); err != nil || e.status != 0 || !c.OK || len(c.Hosts) != 3 || len(c.Pairs) != 6 {
			t.Fatalf("%v: %+v", err, e)
		}
		for _, p := range c.Pairs {
			if p.RoundTripSeconds <= 0 || p.BytesPerSecond <= 0 || p.Error != "" {
				t.Errorf("%+v", p)
			}
		}
		for _, h := range c.Hosts {
			if h.Cores < 1 || h.MemoryBytes == 0 || h.DiskFreeBytes == 0 || h.Local != (h.Host == "h1") || h.Local == (h.SSHSeconds > 0) {
				t.Errorf("%+v", h)
			}
		}
		l.Cut("h3")
		e = l.halorun("h1", "hosts", "check", "--host", "h1,h2,h3", "--launch-timeout", "2s")
		if e.status != exitStart || !strings.Contains(e.stdout, "h3") || strings.Count(e.stderr, "\n") != 1 || !strings.Contains(e.stderr, "1") {
			t.Errorf("%+v", e)
		}
		l.Heal("h3")
	})
}

package harness

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/job"
	"halorun/launcher/testcluster"
	"halorun/ranks/checkpoint/ledger"
)

// Lab is a cluster with the real program at the same path on all hosts. The hosts do not have it in
// their PATH or cache.
type Lab struct {
	*testcluster.Cluster
	T   testing.TB
	Exe string
	// AwaitHosts makes jobs begin only with all hosts. It is for tests that count ranks, or their work.
	AwaitHosts bool
}

// NewLab returns a cluster whose hosts lack the program. Each job that sends it spends a second on compressing it.
func NewLab(t testing.TB, hosts int) *Lab {
	t.Helper()
	l := &Lab{Cluster: testcluster.Up(t, hosts), T: t}
	program := Built(t)
	l.Exe = filepath.Join(l.Dir, "halorun")
	ShareProgram(t, program, l.Exe)
	ShareProgram(t, program+"-rank", l.Exe+"-rank")
	return l
}

// NewInstalledLab returns a cluster whose hosts already have a copy of the program in their cache.
// It is for tests of other features.
func NewInstalledLab(t testing.TB, hosts int) *Lab {
	t.Helper()
	l := NewLab(t, hosts)
	for i := range hosts {
		l.Install(fmt.Sprintf("h%d", i+1))
	}
	return l
}

// Install puts the program into a host's cache, and returns its path there.
func (l *Lab) Install(host string) string {
	l.T.Helper()
	ranks, err := os.ReadFile(Built(l.T) + "-rank")
	if err != nil {
		l.T.Fatal(err)
	}
	dir := fmt.Sprintf("/root/.cache/halorun/%x", sha256.Sum256(ranks))
	if err := os.MkdirAll(l.Path(host, dir), 0o700); err != nil {
		l.T.Fatal(err)
	}
	ShareProgram(l.T, l.Exe+"-rank", l.Path(host, dir+"/halorun"))
	return dir + "/halorun"
}

// At returns the same cluster for a subtest.
func (l *Lab) At(t *testing.T) *Lab { return &Lab{l.Cluster, t, l.Exe, l.AwaitHosts} }

func (l *Lab) Write(path string, b []byte, perm os.FileMode) {
	l.T.Helper()
	if err := os.WriteFile(path, b, perm); err != nil {
		l.T.Fatal(err)
	}
}

// Shared returns the path of a file in the folder that all hosts share.
func (l *Lab) Shared(name string) string { return filepath.Join(l.Dir, name) }

// Ended is the result of a command.
type Ended struct {
	Status         int
	Stdout, Stderr string
	Took           time.Duration
}

// Lenient keeps a job from giving up hosts that are only slow. Flags override it.
var Lenient = []string{"HALORUN_LAUNCH_TIMEOUT=1m", "HALORUN_HEARTBEAT_TIMEOUT=1m"}

// Halorun runs the program on a host.
func (l *Lab) Halorun(host string, args ...string) Ended {
	l.T.Helper()
	return l.HalorunWith(nil, host, args...)
}

func (l *Lab) HalorunWith(env []string, host string, args ...string) Ended {
	l.T.Helper()
	var out, errs bytes.Buffer
	cmd := l.Command(host, "timeout", append([]string{"--foreground", "-k", "1", fmt.Sprint(HangTime.Seconds()), l.Exe}, args...)...)
	if l.AwaitHosts {
		cmd.Env = append(cmd.Env, "HALORUN_TEST_AWAIT_HOSTS=1")
	}
	cmd.Env = slices.Concat(cmd.Env, []string{Unhurried}, env)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &errs, Patience
	began := time.Now()
	err := cmd.Run()
	if _, exited := err.(*exec.ExitError); err != nil && !exited {
		l.T.Fatal(err)
	}
	return Ended{cmd.ProcessState.ExitCode(), out.String(), limitLine.ReplaceAllString(errs.String(), ""), time.Since(began)}
}

// limitLine is printed after long jobs, and any job may be long on a busy machine.
var limitLine = regexp.MustCompile(`(?m)^.*((hosts|ranks) waited \d+% of the time|logging in to the hosts took).*\n`)

// Must runs the program and requires success without messages.
func (l *Lab) Must(host string, args ...string) {
	l.T.Helper()
	if e := l.HalorunWith(Lenient, host, args...); e.Status != 0 || e.Stderr != "" {
		l.T.Fatalf("%v: %+v", args, e)
	}
}

// Fails runs the program and requires the exit status and one line of stderr with all facts.
func (l *Lab) Fails(status int, host string, args []string, facts ...string) Ended {
	l.T.Helper()
	e := l.forgetEarlyWork(host, l.Halorun(host, args...))
	if e.Status != status || strings.Count(e.Stderr, "\n") != 1 {
		l.T.Errorf("%v: %+v; want status %d and one line", args, e, status)
	}
	for _, fact := range facts {
		if !strings.Contains(e.Stderr, fact) {
			l.T.Errorf("%v: %q lacks %q", args, e.Stderr, fact)
		}
	}
	return e
}

var earlyWork = regexp.MustCompile(`halorun: continue this job with 'halorun resume (\w+)' when that host can start.*\n`)

// forgetEarlyWork removes what other hosts have finished before one failed to start, and the line about
// it. Whether there is any depends on the machine's speed.
func (l *Lab) forgetEarlyWork(host string, e Ended) Ended {
	l.T.Helper()
	if m := earlyWork.FindStringSubmatch(e.Stderr); m != nil {
		l.Halorun(host, "jobs", "--remove", m[1])
		e.Stderr = strings.Replace(e.Stderr, m[0], "", 1)
	}
	return e
}

func (l *Lab) Read(host, path string) []byte {
	l.T.Helper()
	b, err := os.ReadFile(l.Path(host, path))
	if err != nil {
		l.T.Fatal(err)
	}
	return b
}

func (l *Lab) Remove(host, path string) {
	l.T.Helper()
	if err := os.Remove(l.Path(host, path)); err != nil {
		l.T.Error(err)
	}
}

// Report returns the report of the last job, which is in r.json.
func (l *Lab) Report() (r job.Report) {
	l.T.Helper()
	if err := json.Unmarshal(l.Read("h1", l.Shared("r.json")), &r); err != nil {
		l.T.Fatal(err)
	}
	return r
}

// Processes returns the IDs and names of the program's processes on some hosts.
func (l *Lab) Processes(hosts ...string) map[string][]int {
	found := make(map[string][]int)
	for _, pid := range l.Pids(hosts...) {
		name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
		if n := strings.TrimSpace(string(name)); strings.HasPrefix(n, "halorun") || n == "ssh" {
			if state := Stat(pid); len(state) > 0 && state[0] != "Z" {
				found[n] = append(found[n], pid)
			}
		}
	}
	return found
}

// MustBeClean waits until no process of the program is left on the hosts.
func (l *Lab) MustBeClean(hosts ...string) {
	l.T.Helper()
	if !Within(Patience, func() bool { return len(l.Processes(hosts...)) == 0 }) {
		l.T.Fatalf("processes are left: %v", l.Processes(hosts...))
	}
}

// Ranks returns the process IDs of the ranks on some hosts.
func (l *Lab) Ranks(hosts ...string) (ranks []int) {
	for name, pids := range l.Processes(hosts...) {
		if strings.HasPrefix(name, "halorun rank") {
			ranks = append(ranks, pids...)
		}
	}
	return ranks
}

func (l *Lab) Kill(host, name string, s syscall.Signal) {
	l.T.Helper()
	pids := l.Processes(host)[name]
	if len(pids) == 0 {
		l.T.Fatalf("no %s on %s: %v", name, host, l.Processes(host))
	}
	if err := syscall.Kill(pids[0], s); err != nil {
		l.T.Fatal(err)
	}
}

// Recorded returns the number of ledger segments with tiles in a folder of the host.
func Recorded(l *Lab, host, folder string) (n int) {
	l.T.Helper()
	segments, err := filepath.Glob(l.Path(host, folder) + "/*/*.seg")
	if err != nil {
		l.T.Fatal(err)
	}
	copied := filepath.Join(l.T.TempDir(), "copy")
	for _, path := range segments {
		b, err := os.ReadFile(path)
		if err != nil || len(b) < 56 || os.WriteFile(copied, b, 0o600) != nil {
			continue
		}
		s, err := ledger.Open(copied, [32]byte(b[16:48])) // the job's ID
		if err != nil {
			l.T.Fatal(err)
		}
		if len(s.Entries()) > 0 {
			n++
		}
		s.Close()
	}
	return n
}

package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/teststack"
)

// hostUsage is what a job takes of its hosts.
type hostUsage struct {
	cpu  []float64 // seconds of all processes, by host
	sent float64   // bytes of the head's network card
}

// addUsage adds to u what the hosts have used so far, times a factor.
func addUsage(l *harness.Lab, u *hostUsage, factor float64) {
	add := func(to *float64, text string, unit float64) {
		n, err := strconv.ParseFloat(text, 64)
		if err != nil {
			l.T.Fatal(err)
		}
		*to += factor * n * unit
	}
	for i := range u.cpu {
		host := fmt.Sprint("h", i+1)
		l.MustBeClean(host)
		for _, pid := range l.Pids(host) {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			if err != nil {
				continue // its parent has its time
			}
			for _, ticks := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')'):]))[12:16] { // utime to cstime
				add(&u.cpu[i], ticks, 0.01)
			}
		}
	}
	_, card, _ := strings.Cut(l.Run("h1", "cat", "/proc/net/dev"), "eth0:")
	add(&u.sent, strings.Fields(card)[8], 1)
}

// usageOf runs a job on the first hosts, with further variables. It leaves out what a tiny job takes.
func usageOf(l *harness.Lab, hosts int, env []string, args ...string) hostUsage {
	names := make([]string, hosts)
	for i := range names {
		names[i] = fmt.Sprint("h", i+1)
	}
	u := hostUsage{cpu: make([]float64, hosts)}
	run := func(factor float64, args ...string) {
		addUsage(l, &u, -factor)
		cmd := l.Command("h1", l.Exe, append([]string{"run", "--quiet", "--threads", "1", "--host", strings.Join(names, ",")}, args...)...)
		cmd.Env = append(cmd.Environ(), env...)
		if out, err := cmd.CombinedOutput(); err != nil {
			l.T.Fatalf("%v: %s", err, out)
		}
		u.cpu[0] += factor * (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		addUsage(l, &u, factor)
	}
	l.Write(l.Shared("tiny.ppm"), harness.Image(64, 64, 3), 0o644)
	run(-1, l.Shared("tiny.ppm"), l.Shared("tiny-out.ppm"), "invert")
	run(1, args...)
	return u
}

// BenchmarkJobHosts runs a job on 8 hosts that share the files. The ceiling is the CPU time of one host, divided by that
// of the busiest one. HALORUN_BENCH_JOB has INPUT, as a name in the folder HALORUN_BENCH_FOLDER, then OUTPUT, flags and
// operations.
func BenchmarkJobHosts(b *testing.B) { jobOnHosts(b, 8) }

// BenchmarkHeadHosts is BenchmarkJobHosts on 4 hosts of which only the head has the files.
func BenchmarkHeadHosts(b *testing.B) { jobOnHosts(b, 4) }

func jobOnHosts(b *testing.B, hosts int) {
	folder, words := os.Getenv("HALORUN_BENCH_FOLDER"), strings.Fields(os.Getenv("HALORUN_BENCH_JOB"))
	if folder == "" {
		b.Skip("only 'make benchmarks' sets HALORUN_BENCH_FOLDER")
	}
	l := harness.NewInstalledLab(b, hosts)
	dir := map[int]string{4: "/tmp", 8: l.Dir}[hosts]
	copied, out := filepath.Join(dir, filepath.Base(folder)), filepath.Join(dir, words[1])
	if err := os.CopyFS(l.Path("h1", copied), os.DirFS(folder)); err != nil {
		b.Fatal(err)
	}
	words[0], words[1] = filepath.Join(copied, words[0]), out
	job := func(hosts int) (hostUsage, []byte) {
		u := usageOf(l, hosts, nil, words...)
		defer l.Run("h1", "rm", "-r", out)
		return u, teststack.Content(b, l.Path("h1", out))
	}
	one, want := job(1)
	all, got := job(hosts)
	if !bytes.Equal(got, want) {
		b.Errorf("%d hosts give other bytes than one", hosts)
	}
	b.Logf("CPU seconds of one host: %.2f; of %d: %.2f", one.cpu, hosts, all.cpu)
	b.ReportMetric(one.cpu[0]/slices.Max(all.cpu), "ceiling")
	b.ReportMetric(all.sent/float64(len(teststack.Content(b, folder))), "sent")
}

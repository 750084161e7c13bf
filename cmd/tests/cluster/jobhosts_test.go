package cluster

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"halorun/bench"
	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/teststack"
)

// addCPU adds the CPU seconds that each host has used so far, times a factor.
func addCPU(l *harness.Lab, cpu []float64, factor float64) {
	for i := range cpu {
		host := fmt.Sprint("h", i+1)
		l.MustBeClean(host)
		for _, pid := range l.Pids(host) {
			stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
			if err != nil {
				continue // its parent has its time
			}
			for _, ticks := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')'):]))[12:16] { // utime to cstime
				n, err := strconv.ParseFloat(ticks, 64)
				if err != nil {
					l.T.Fatal(err)
				}
				cpu[i] += factor * n / 100
			}
		}
	}
}

// cpuOfJob runs a job on the first hosts, with further variables. It leaves out what a tiny job takes.
func cpuOfJob(l *harness.Lab, hosts int, env []string, args ...string) []float64 {
	names := make([]string, hosts)
	for i := range names {
		names[i] = fmt.Sprint("h", i+1)
	}
	cpu := make([]float64, hosts)
	run := func(factor float64, args ...string) {
		addCPU(l, cpu, -factor)
		cmd := l.Command("h1", l.Exe, append([]string{"run", "--quiet", "--threads", "1", "--host", strings.Join(names, ",")}, args...)...)
		cmd.Env = append(cmd.Environ(), env...)
		if out, err := cmd.CombinedOutput(); err != nil {
			l.T.Fatalf("%v: %s", err, out)
		}
		cpu[0] += factor * (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		addCPU(l, cpu, factor)
	}
	l.Write(l.Shared("tiny.ppm"), harness.Image(64, 64, 3), 0o644)
	run(-1, l.Shared("tiny.ppm"), l.Shared("tiny-out.ppm"), "invert")
	run(1, args...)
	return cpu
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
	printCeiling(b, hosts, func(hosts int) ([]float64, []byte) {
		cpu := cpuOfJob(l, hosts, nil, words...)
		defer l.Run("h1", "rm", "-r", out)
		return cpu, teststack.Content(b, l.Path("h1", out))
	})
}

// BenchmarkControlHosts prints the ceiling of independent jobs, which is what the machine allows.
func BenchmarkControlHosts(b *testing.B) {
	l := harness.NewInstalledLab(b, 8)
	input := func(hosts int) string { return l.Shared(fmt.Sprint("in", hosts, ".tif")) }
	for _, hosts := range []int{1, 8} {
		if err := (bench.Size{Width: 16384, Height: scaledRows(49152) / hosts}).PaintTiled(b.Context(), input(hosts)); err != nil {
			b.Fatal(err)
		}
	}
	printCeiling(b, 8, func(hosts int) ([]float64, []byte) {
		cpu := make([]float64, hosts)
		var running sync.WaitGroup
		for i := range cpu {
			running.Go(func() {
				cmd := l.Command(fmt.Sprint("h", i+1), l.Exe, "run", "--threads", "1", "--compression", "deflate", input(hosts), "/tmp/out.tif", "blur", "edges")
				if out, err := cmd.CombinedOutput(); err != nil {
					b.Errorf("%v: %s", err, out)
					return
				}
				cpu[i] = (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
			})
		}
		running.Wait()
		return cpu, []byte("shares are not compared")
	})
}

// printCeiling runs a job on one host and on all, in three rounds. The job returns each host's CPU
// seconds, and its result.
func printCeiling(b *testing.B, hosts int, job func(hosts int) ([]float64, []byte)) {
	var ceilings []float64
	for range 3 {
		one, want := job(1)
		all, got := job(hosts)
		if len(want) == 0 || !bytes.Equal(got, want) {
			b.Errorf("%d hosts give other bytes than one", hosts)
		}
		b.Logf("CPU seconds of one host: %.2f; of %d: %.2f", one, hosts, all)
		ceilings = append(ceilings, one[0]/slices.Max(all))
	}
	fmt.Printf("ceiling: %.2f (%.2f, %.2f)\n", bench.Median(ceilings), slices.Min(ceilings), slices.Max(ceilings))
}

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// slowJob starts a job that would take minutes. It returns the job and the process IDs of its ranks
// when they are running.
func slowJob(t *testing.T, dir string, flags ...string) (job *exec.Cmd, ranks []int) {
	testsample.Linux(t)
	t.Helper()
	const width, height = 6000, 6000
	in := filepath.Join(dir, "in.pgm")
	pixels := bytes.Repeat([]byte{10, 200, 30}, width*height/3)
	if err := os.WriteFile(in, append(fmt.Appendf(nil, "P5\n%d %d\n255\n", width, height), pixels...), 0o666); err != nil {
		t.Fatal(err)
	}
	job = harness.Command(t, append([]string{"run", "-n", "2", "--max-restarts", "0", "--checkpoint", "off", in, filepath.Join(dir, "out.ppm"), "blur:size=1023", "blur:size=1021", "blur:size=1019"}, flags...)...)
	job.Env = append(os.Environ(), "HALORUN_KERNELS=go")
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = job.Process.Kill() })
	harness.Eventually(t, "the ranks work", func() bool {
		ranks = harness.ChildrenOf(job.Process.Pid)
		return len(ranks) == 2 && attached(ranks[0]) && attached(ranks[1]) && len(harness.Temporaries(t, dir)) == 1
	})
	return job, ranks
}

// attached reports whether a rank process knows its rank, which is then part of its name.
func attached(pid int) bool {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	return err == nil && strings.HasPrefix(string(name), "halorun rank")
}

// gone reports whether all processes have ended.
func gone(pids []int) bool {
	for _, pid := range pids {
		if f := harness.Stat(pid); len(f) > 0 && f[0] != "Z" {
			return false
		}
	}
	return true
}

// checkNothingLeft checks that no process, temporary file or output is left.
func checkNothingLeft(t *testing.T, dir string, pids []int) {
	t.Helper()
	harness.Eventually(t, "all processes are gone", func() bool { return gone(pids) })
	harness.Eventually(t, "the temporary file is gone", func() bool { return len(harness.Temporaries(t, dir)) == 0 })
	if _, err := os.Stat(filepath.Join(dir, "out.ppm")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("out.ppm: %v", err)
	}
}

func exitCode(t *testing.T, job *exec.Cmd) int {
	t.Helper()
	err := job.Wait()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return job.ProcessState.ExitCode()
}

func TestSignals(t *testing.T) {
	t.Parallel()
	for sig, want := range map[syscall.Signal]int{syscall.SIGINT: 130, syscall.SIGTERM: 143, syscall.SIGHUP: 129} {
		t.Run(sig.String(), func(t *testing.T) {
			t.Parallel()
			heard := make(chan os.Signal, 1)
			signal.Notify(heard, sig) // otherwise children would ignore the signals that this process ignores, as under nohup
			defer signal.Stop(heard)
			dir := t.TempDir()
			report := filepath.Join(dir, "r.json")
			job, pids := slowJob(t, dir, "--report", report)
			if err := job.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			if got := exitCode(t, job); got != want {
				t.Errorf("exit status %d, want %d", got, want)
			}
			checkNothingLeft(t, dir, pids)
			if b, err := os.ReadFile(report); err != nil || !bytes.Contains(b, []byte(`"interrupted"`)) {
				t.Errorf("report: %s, %v", b, err)
			}
		})
	}
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	if got, _ := f.run("-n", "2", "--timeout", "2s", "--checkpoint", "off", "--heartbeat-timeout", "1h", "--inject", "stop:at=compute"); got != exitTimeout {
		t.Errorf("exit status %d, want %d", got, exitTimeout)
	}
	checkNothingLeft(t, f.dir, f.processes())
}

func TestTimeoutNamesTheRankThatStandsStill(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	for limit := 4 * time.Second; ; limit *= 2 { // a slow machine may still be starting
		_, r := f.run("-n", "2", "--timeout", limit.String(), "--checkpoint", "off", "--heartbeat-timeout", "1h", "--inject", "stop:rank=1,at=compute")
		if strings.Contains(r.Error, "rank 1 on host") {
			return
		}
		if limit > time.Minute {
			t.Fatalf("the error is %q", r.Error)
		}
	}
}

// Ranks on the launcher's machine wait without limit while the launcher is stopped by a debugger or
// scheduler.
func TestStoppedLauncher(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	job, pids := slowJob(t, dir, "--heartbeat-timeout", "300ms")
	if err := job.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if harness.Within(time.Second, func() bool { return gone(pids[:1]) || gone(pids[1:]) || len(harness.Temporaries(t, dir)) == 0 }) {
		t.Error("a rank has given up")
	}
	if err := job.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = job.Wait()
	checkNothingLeft(t, dir, pids)
}

// TestKilled kills one process of a job, also while the others are stopped, and checks that no
// process is left.
func TestKilled(t *testing.T) {
	t.Parallel()
	for name, who := range map[string]int{"launcher": -1, "rank 0": 0, "rank 1": 1} {
		for _, stopped := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/stopped=%t", name, stopped), func(t *testing.T) {
				t.Parallel()
				dir := t.TempDir()
				job, pids := slowJob(t, dir)
				if stopped {
					for _, rank := range pids {
						if err := syscall.Kill(rank, syscall.SIGSTOP); err != nil {
							t.Fatal(err)
						}
					}
				}
				victim := job.Process.Pid
				if who >= 0 {
					victim = pids[who]
				}
				if err := syscall.Kill(victim, syscall.SIGKILL); err != nil {
					t.Fatal(err)
				}
				if got := exitCode(t, job); who >= 0 && got != exitRanks {
					t.Errorf("exit status %d, want %d", got, exitRanks)
				}
				checkNothingLeft(t, dir, pids)
			})
		}
	}
}

package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/sleep"
)

// endlessHead starts a job in the folder of s, as on a machine of its own.
func endlessHead(t *testing.T, s standIn, flags ...string) *harness.Followed {
	cmd := harness.Command(t, append([]string{
		"run", "-n", "2", "--inject", "slow:at=compute", "--tile-rows", "1", "--checkpoint", "all", s.path("a.ppm"), s.path("out.ppm"), "invert",
	}, flags...)...)

	// The path of t.TempDir may be too long for a socket, and the usual TMPDIR has those of other tests.
	sockets, err := os.MkdirTemp("", "head")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(sockets) })
	cmd.Stderr, cmd.Env = nil, append(cmd.Environ(), "XDG_STATE_HOME="+t.TempDir(), "TMPDIR="+sockets)
	return harness.Follow(t, cmd)
}

// A former head leaves the machines to its successor, and 'jobs --stop' ends the standbys, too.
func TestStandbyInheritsMachines(t *testing.T) {
	t.Parallel()
	for signal, status := range map[syscall.Signal]int{syscall.SIGSTOP: exitFailed, syscall.SIGKILL: -1, syscall.SIGTERM: 143} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			s, flags := newStandIn(t)
			harness.WriteProgram(t, s.path("a.ppm"), harness.NoisyImage(8, 200000, 1))
			flags = append(flags, "--standby", "--checkpoint-dir", s.path("jobs"), "--grow", "1:1")
			first := endlessHead(t, s, flags...)
			first.Await("vm1", "joined")
			second := endlessHead(t, s, flags...)
			second.Await("standing by", "")

			_ = first.Process.Signal(signal)
			second.Await("vm1", "joined")
			_ = first.Process.Signal(syscall.SIGCONT)
			first.MustExit(status)
			s.await(t, "1")

			third := endlessHead(t, s, flags...)
			id := strings.Fields(third.Await("standing by", "job"))[7]
			stop := harness.Command(t, "jobs", "--stop", id)
			stop.Env = second.Env
			if err := stop.Run(); err != nil || len(s.read("have")) > 0 {
				t.Errorf("jobs --stop: %v, with the machines %q", err, s.read("have"))
			}
			second.MustExit(130)
			third.MustExit(130)
		})
	}
}

func TestStandbyNamesItsHead(t *testing.T) {
	t.Parallel()
	s, _ := newStandIn(t)
	harness.WriteProgram(t, s.path("a.ppm"), harness.NoisyImage(8, 200000, 1))
	flags := []string{"--standby", "--checkpoint-dir", s.path("jobs")}
	first := endlessHead(t, s, flags...)
	first.Await("no checkpoint", "")
	second := endlessHead(t, s, flags...)
	job := strings.Fields(second.Await("standing by", "job"))[7]

	onSecond := func(args ...string) string {
		cmd := harness.Command(t, args...)
		cmd.Env, cmd.Stderr = second.Env, nil
		said, _ := cmd.CombinedOutput() // the text shows a failure

		return strings.Join(strings.Fields(string(said)), " ") // tables wrap their lines
	}
	var listed string
	harness.Eventually(t, "the list has the standby", func() bool {
		listed = onSecond("jobs")
		return strings.Contains(listed, "standby of job "+job)
	})
	host, _ := os.Hostname()
	_, row, _ := strings.Cut(listed, "OPERATIONS ")
	cells := strings.Fields(row)
	if cells[4] != "standby" || !strings.Contains(row, host) {
		t.Fatalf("the list is %s", listed)
	}
	if said := onSecond("jobs", "--stop", job); !strings.Contains(said, "standby") || !strings.Contains(said, host) {
		t.Errorf("--stop with the job's ID says %q", said)
	}
	if said := onSecond("jobs", "--stop", cells[0]); !strings.Contains(said, "standby of job "+job) || !strings.Contains(said, host) {
		t.Errorf("--stop says %q", said)
	}
	second.MustExit(130)
}

func TestJobSaysThatAnotherHasRemovedItsDraft(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	in, out := filepath.Join(dir, "a.ppm"), filepath.Join(dir, "out.ppm")
	harness.WriteProgram(t, in, harness.NoisyImage(64, 64, 1))
	cmd := harness.Command(t, "run", "--resume", "-n", "2", "--heartbeat-timeout", "1h", "--inject", "stop:rank=1,at=finish", in, out, "invert")
	cmd.Stderr = nil
	job := harness.Follow(t, cmd)

	harness.Eventually(t, "the draft is removed", func() bool {
		drafts, _ := filepath.Glob(filepath.Join(dir, ".out.ppm*")) // the pattern is valid
		return len(harness.ChildrenOf(job.Process.Pid)) >= 2 && len(drafts) > 0 && os.Remove(drafts[0]) == nil
	})
	go func() {
		for sleep.For(t.Context(), 10*time.Millisecond) { // the rank may not have stopped yet
			for _, pid := range harness.ChildrenOf(job.Process.Pid) {
				_ = syscall.Kill(pid, syscall.SIGCONT)
			}
		}
	}()
	job.Await("another process has removed", out)
	job.MustExit(exitFailed)
}

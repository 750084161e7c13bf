package main

import (
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
)

// endlessHead starts a job in the folder of s, as on a machine of its own.
func endlessHead(t *testing.T, s standIn, flags ...string) *harness.Followed {
	cmd := harness.Command(t, append([]string{
		"run", "-n", "2", "--inject", "slow:at=compute", "--tile-rows", "1", "--checkpoint", "all", s.path("a.ppm"), s.path("out.ppm"), "invert",
	}, flags...)...)
	cmd.Stderr, cmd.Env = nil, append(cmd.Environ(), "XDG_STATE_HOME="+t.TempDir())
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

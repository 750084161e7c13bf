package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
)

// A signal ends a job whose code would take an hour, and that code.
func TestKilledJobEndsCode(t *testing.T) {
	t.Parallel()
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "in.pgm"), harness.Image(8, 8, 1), 0o666); err != nil {
			t.Fatal(err)
		}
		job := harness.Command(t, "run", "-n", "1", "--checkpoint", "off", "in.pgm", "out.ppm", "exec:command=sleep 3600 & echo $! > pid; wait")
		job.Dir = dir
		if err := job.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = job.Process.Kill() })
		var pid int
		harness.Eventually(t, "the code runs", func() bool {
			text, _ := os.ReadFile(filepath.Join(dir, "pid"))
			pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
			return pid > 0
		})
		_ = job.Process.Signal(s) // the checks below fail otherwise
		if status := exitCode(t, job); s == syscall.SIGINT && status != 130 {
			t.Errorf("exit status %d", status)
		}
		checkNothingLeft(t, dir, []int{pid})
	}
}

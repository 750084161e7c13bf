package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// TestBenchComm runs an odd number of ranks beside a peer that fails, and one rank beside Open MPI.
func TestBenchComm(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	run := func(t *testing.T, ranks, path string) (rows []commRow) {
		c := harness.Command(t, "bench", "comm", "-n", ranks, "--duration", "1us", "--launch-timeout", "3m", "--json")
		c.Env = append(os.Environ(), "PATH="+path)
		out, err := c.Output()
		if err == nil {
			err = json.Unmarshal(out, &rows)
		}
		if err != nil || len(rows) == 0 {
			t.Fatalf("%v: %s", err, out)
		}
		t.Log(c.Stderr)
		return rows
	}
	t.Run("failing peer", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		if err := os.Symlink("/bin/false", filepath.Join(dir, "mpirun")); err != nil {
			t.Fatal(err)
		}
		tests := make(map[string]bool)
		for _, r := range run(t, "3", dir) {
			tests[r.Test] = true
			if r.Ranks != 3 || r.Transport != "tcp" || r.MedianUS <= 0 || r.Peer != "" || r.PeerMedianUS != nil {
				t.Errorf("%+v", r)
			}
		}
		if len(tests) != 7 {
			t.Errorf("tests: %v", tests)
		}
	})
	t.Run("Open MPI", func(t *testing.T) {
		t.Parallel()
		testsample.Need(t, "mpirun.openmpi", "cc")
		for _, r := range run(t, "1", os.Getenv("PATH")) {
			if r.Peer == "" || r.PeerMedianUS == nil {
				t.Errorf("%+v", r)
			}
		}
	})
}

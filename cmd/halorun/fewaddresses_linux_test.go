package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// Under 'ulimit -v', an image that needs more memory gets one line, not the output of Go's runtime.
func TestFewAddresses(t *testing.T) {
	testsample.Slow(t)
	if testsample.Racing() {
		testsample.Skip(t, "the race detector needs terabytes of addresses")
	}
	t.Parallel()
	dir := t.TempDir()
	in := filepath.Join(dir, "in")
	wide, small := filepath.Join(in, "wide.zarr"), filepath.Join(in, "small.pgm")
	const array = `{"zarr_format": 2, "shape": [2, 2147483647], "chunks": [1, 1048576], "dtype": "<u2", "fill_value": 0, "order": "C"}`
	err := errors.Join(os.MkdirAll(wide, 0o777), os.WriteFile(wide+"/.zarray", []byte(array), 0o666), os.WriteFile(small, []byte("P5 2 1 255\nab"), 0o666))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args          []string
		status, lines int
	}{
		{[]string{small, dir + "/small.png"}, exitDone, 0},
		{[]string{wide, dir + "/wide.zarr"}, exitUsage, 1},
		{[]string{"-n", "2", "--memory", "1TiB", wide, dir + "/wide.zarr"}, exitUsage, 1},
		{[]string{"--scale", "auto", wide, dir + "/wide.zarr"}, exitUsage, 1},
		{[]string{"-n", "1", in, dir + "/out"}, exitFailed, 2},
	} {
		args := append([]string{"--as=3000000000", harness.Program(t), "run", "--no-history", "--checkpoint", "off"}, c.args...)
		cmd := harness.Command(t, append(args, "flip")...) // which needs whole rows
		var stderr strings.Builder
		cmd.Path, cmd.Stderr = "/usr/bin/prlimit", &stderr
		err := cmd.Run()
		if cmd.ProcessState.ExitCode() != c.status || strings.Count(stderr.String(), "\n") != c.lines || c.lines > 0 && !strings.Contains(stderr.String(), "ulimit -v") {
			t.Errorf("%q: %v: %s", c.args, err, stderr.String())
		}
	}
}

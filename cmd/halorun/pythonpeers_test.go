//go:build services

package main

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// zarr-python, ome-zarr and TensorStore read every level of both versions as Halorun does.
func TestServiceZarr(t *testing.T) { runPeers(t, "testdata/zarrpeers.py") }

// pyarrow reads the same from Parquet as from CSV.
func TestServiceParquet(t *testing.T) { runPeers(t, "testdata/tablepeers.py") }

func runPeers(t *testing.T, script string) {
	t.Parallel()
	script, err := filepath.Abs(script)
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), cmp.Or(os.Getenv("HALORUN_TEST_PYTHON"), "python3"), script, testedProgram(t))
	c.Dir = t.TempDir()
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

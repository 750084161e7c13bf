package peers

import (
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// Each fact that GDAL or tifffile writes into a file is in OUTPUT when they read that, or a notice names it.
func TestFacts(t *testing.T) { checkFacts(t) }

func checkFacts(t *testing.T, args ...string) {
	testsample.Need(t, "python:osgeo", "python:tifffile")
	t.Parallel()
	script, err := filepath.Abs("testdata/facts.py")
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), "/usr/bin/python3", append([]string{script, harness.Program(t)}, args...)...)
	c.Dir = t.TempDir()
	out, err := c.CombinedOutput()
	t.Logf("\n%s", out)
	if err != nil {
		t.Fatal(err)
	}
}

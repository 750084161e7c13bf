package peers

import (
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// Each fact that GDAL, tifffile, nibabel or PyAV writes into a file is in OUTPUT when they read that, or a notice names it.
func TestFacts(t *testing.T) { checkFacts(t) }

// The same holds for what differs between the files of a stack, and for samples beside alpha or a palette.
func TestFactsOfParts(t *testing.T) { checkScript(t, "testdata/factsparts.py") }

func checkFacts(t *testing.T, args ...string) { checkScript(t, "testdata/facts.py", args...) }

func checkScript(t *testing.T, name string, args ...string) {
	testsample.Need(t, "python:osgeo", "python:tifffile", "python:nibabel", "python:av")
	t.Parallel()
	script, err := filepath.Abs(name)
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

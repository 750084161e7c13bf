package peers

import (
	"cmp"
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// The reader dicom sorts, places and rescales slices, names all that is odd, and names no patient.
func TestDICOM(t *testing.T) {
	testsample.Need(t, "python:numpy", "python:pydicom", "python:PIL")
	runWith(t, "/usr/bin/python3", "testdata/dicomseries.py")
}

func runWith(t *testing.T, python, script string) {
	t.Parallel()
	script, err := filepath.Abs(script)
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), cmp.Or(python, "python3"), script, harness.Program(t))
	c.Dir = t.TempDir()
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

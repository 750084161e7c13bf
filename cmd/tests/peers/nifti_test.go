package peers

import (
	"fmt"
	"os/exec"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// nibabel finds the voxels and the affine that it computes itself, after operations and with partners.
func TestNIfTI(t *testing.T) {
	testsample.Need(t, "python:nibabel")
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/nifti.py", harness.Program(t)).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// Typed numbers, labels, fills and positions keep their meaning, or a notice says that they do not.
func TestValues(t *testing.T) {
	testsample.Need(t, "python:nibabel")
	t.Parallel()
	script := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/values.py", harness.Program(t), fmt.Sprint(testsample.Seed(t)))
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// A notice about fills, classes or missing samples appears if and only if the written file calls for it, and its remedy works.
func TestWrittenValues(t *testing.T) {
	testsample.Need(t, "python:nibabel", "python:tifffile")
	t.Parallel()
	script := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/written.py", harness.Program(t), fmt.Sprint(testsample.Seed(t)))
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

package worker_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/internal/testutil/testsample"
)

func TestFlawsOfRecordings(t *testing.T) {
	testsample.Need(t, "ffmpeg", "python:av", "python:numpy")
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/usr/bin/python3", "-B", filepath.Join(here, "testdata", "flaws.py"))
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "OPENBLAS_NUM_THREADS=1", "PYTHONPATH="+filepath.Join(here, "readers"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

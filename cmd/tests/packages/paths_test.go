package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

func TestPythonPathsAfterALink(t *testing.T) {
	testsample.Need(t, "python:numpy", "python:cloudpickle")
	c := exec.CommandContext(t.Context(), "/usr/bin/python3", "-B", harness.Root+"/cmd/tests/packages/testdata/paths.py")
	c.Dir = t.TempDir()
	c.Env = append(c.Environ(), "PYTHONPATH="+harness.Root+"/packaging/python", "XDG_STATE_HOME="+t.TempDir(),
		"PATH="+filepath.Dir(harness.Built(t))+":"+os.Getenv("PATH"))
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

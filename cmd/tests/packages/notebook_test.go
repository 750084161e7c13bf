//go:build services

package packages

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"halorun/cmd/tests/harness"
)

// pip installs the wheel, and a Jupyter kernel then runs the example and the cells of testdata/notebook.py.
func TestServiceNotebook(t *testing.T) {
	t.Parallel()
	dir, source := t.TempDir(), harness.Root
	python := cmp.Or(os.Getenv("HALORUN_TEST_JUPYTER_PYTHON"), "python3")
	for _, args := range [][]string{
		{"make", "-C", source, "-o", "build", "wheel", "BIN=" + builtWithNotices(t), "PACKAGES=" + dir, "ARCHS=" + runtime.GOARCH},
		{python, filepath.Join(source, "cmd/tests/packages/testdata/notebook.py"), filepath.Join(source, "packaging/python/example.ipynb")},
	} {
		c := exec.CommandContext(t.Context(), args[0], args[1:]...)
		c.Dir = dir
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
}

//go:build services

package packages

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
)

// pip builds and installs the wheel, and a Jupyter kernel then runs the example and the cells of testdata/notebook.py.
func TestServiceNotebook(t *testing.T) {
	t.Parallel()
	dir, source := t.TempDir(), harness.Root
	python := cmp.Or(os.Getenv("HALORUN_TEST_JUPYTER_PYTHON"), "python3")

	// This make packs the programs under test, since linking them again takes long.
	script := fmt.Sprintf("#!/bin/sh\nPATH=${PATH#*:} exec make -o build \"$@\" BIN=%q\n", builtWithNotices(t))
	if err := os.WriteFile(filepath.Join(dir, "make"), []byte(script), 0o777); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{python, "-m", "pip", "wheel", "--no-index", "--no-deps", "--no-cache-dir", filepath.Join(source, "packaging/python")},
		{python, filepath.Join(source, "cmd/tests/packages/testdata/notebook.py"), filepath.Join(source, "packaging/python/example.ipynb")},
	} {
		c := exec.CommandContext(t.Context(), args[0], args[1:]...)
		c.Dir = dir
		c.Env = append(c.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args[0], err, out)
		}
	}
}

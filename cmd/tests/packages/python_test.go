//go:build services

package packages

import (
	"cmp"
	"os"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/job"
)

// To format this error, Python 3.15 imports the broken package again.
func TestServiceBrokenPackageIsNamed(t *testing.T) {
	t.Parallel()
	python := cmp.Or(os.Getenv("HALORUN_TEST_JUPYTER_PYTHON"), "python3")
	l := harness.NewFolder(t, 0)
	l.Draw("a.ppm", 0)
	l.Check(os.Mkdir(l.Path("broken"), 0o777))
	l.Write("broken/__init__.py", []byte("import broken.extension\n"))
	l.Write("model.py", []byte("import broken\ndef same(block): return block\n"))

	said := l.Run(job.StatusStart, "convert --python "+python+" a.ppm b.ppm python:file=@model.py")
	if first, _, _ := strings.Cut(said, "\n"); !strings.HasPrefix(first, "halorun: ") || !strings.Contains(first, "broken.extension") {
		t.Errorf("the first line does not name the missing module:\n%s", said)
	}
}

package cluster

import (
	"bytes"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/control"
)

// Hosts read their own parts with a reader. One that lacks the file gets a copy. One that lacks the
// library is named.
func TestClusterReader(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	const load = "import numpy\ndef load(name): return numpy.memmap(name, 'u1', 'r')[-30000:].reshape(300, 100)\n"
	input := harness.Image(100, 100, 3)
	l.Write(l.Shared("in.bin"), input, 0o644)
	l.Write(l.Path("h1", "/tmp/in.bin"), input, 0o644)
	l.Write(l.Path("h1", "/tmp/r.py"), []byte(load), 0o644)
	l.Write(l.Path("h1", "/tmp/needy.py"), []byte("import only_here\n"+load), 0o644)
	l.Write(l.Path("h1", "/tmp/only_here.py"), nil, 0o644)
	run := func(reader, input string) []string {
		return []string{"run", "--host", "h1,h2", "--python", "/usr/bin/python3", "--reader", reader, input, l.Shared("out.npy")}
	}
	e := l.Halorun("h1", run("@/tmp/needy.py", l.Shared("in.bin"))...)
	if e.Status != control.StatusStart || !strings.Contains(e.Stderr, "on h2: ModuleNotFoundError: No module named 'only_here'") {
		t.Errorf("without the library: %+v", e)
	}
	l.AwaitHosts = true // the rank on h2 must get rows
	e = l.Halorun("h1", run("@/tmp/r.py", "/tmp/in.bin")...)
	if e.Status != 0 || !strings.Contains(e.Stderr, "reader @r.py names no files") {
		t.Errorf("with a file that only the head has: %+v", e)
	}
	if !bytes.HasSuffix(l.Read("h1", l.Shared("out.npy")), input[len(input)-30000:]) {
		t.Error("the result has other samples than the file")
	}
	l.MustBeClean("h1", "h2")
}

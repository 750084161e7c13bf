package cluster

import (
	"bytes"
	"os"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/control"
)

// The file of a function travels from the head. A host that joins but cannot load it is refused alone.
func TestClusterFunction(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	in := harness.Image(40, 40, 3)
	l.Write(l.Path("h1", "/tmp/in.ppm"), in, 0o644)
	l.Write(l.Path("h2", "/tmp/model"), nil, 0o644)
	l.Write(l.Path("h1", "/tmp/f.py"), []byte(`import os, time
open("/tmp/model")
def f(block):
    open("/tmp/called", "w")
    while block.shape[0] < 16 and not os.path.exists("/tmp/go"):
        time.sleep(0.01)  # the last row of blocks waits for the test
    return 255 - block
`), 0o644)
	j := beginJob(l, "--python", "/usr/bin/python3", "--host", "h2", "/tmp/in.ppm", "/tmp/out.ppm", "python:file=@/tmp/f.py,function=f,block=16")
	harness.Eventually(t, "the function runs", func() bool {
		_, err := os.Stat(l.Path("h2", "/tmp/called"))
		return err == nil
	})
	l.Fails(control.StatusStart, "h1", []string{"hosts", "add", j.id, "h3"}, "h3", "/tmp/model")
	l.Write(l.Path("h2", "/tmp/go"), nil, 0o644)
	if r := j.end(); r.Restarts != 0 || !bytes.Equal(l.Read("h1", "/tmp/out.ppm"), harness.ResultOf(t, in, "ppm", "invert")) {
		t.Errorf("other bytes, or a rank was replaced: %+v", r)
	}
}

package cluster

import (
	"bytes"
	"encoding/json"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/job"
)

// A large file that only the head has crosses the network once.
func TestClusterLarge(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	content := harness.Image(1000, 1000, 3)
	l.Run("h1", "mkdir", "/tmp/in")
	l.Write(l.Path("h1", "/tmp/in/a.ppm"), content, 0o644)
	l.Must("h1", "run", "/tmp/in/a.ppm", "/tmp/want.ppm", "edges")
	l.Must("h1", "run", "--host", "h2", "--checkpoint", "60", "--split-pixels", "1", "--report", "/tmp/r.json", "/tmp/in", "/tmp/out", "edges")
	var r job.Report
	if err := json.Unmarshal(l.Read("h1", "/tmp/r.json"), &r); err != nil {
		t.Fatal(err)
	}
	if got := r.Ranks[0].BytesReceived; got > int64(len(content))*3/2 {
		t.Errorf("the rank received %d bytes of %d", got, len(content))
	}
	if !bytes.Equal(l.Read("h1", "/tmp/out/a.ppm"), l.Read("h1", "/tmp/want.ppm")) {
		t.Error("other bytes than alone")
	}
	l.MustBeClean("h1", "h2")
}

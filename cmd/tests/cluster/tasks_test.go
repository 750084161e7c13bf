package cluster

import (
	"bytes"
	"fmt"
	"testing"

	"halorun/cmd/tests/harness"
)

// A stand-in for PBS: a file of nodes, which are reached over ssh.
func TestClusterPBS(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	in, nodes := l.Shared("in.ppm"), l.Shared("nodes")
	l.Write(in, harness.Image(64, 400, 3), 0o666)
	l.Write(nodes, []byte("h1\nh2\nh2\n"), 0o666)
	l.Must("h1", "run", in, "/tmp/want.ppm", "blur")
	l.Run("h1", "env", "PBS_NODEFILE="+nodes, l.Exe, "run", "--cluster", "auto", "--report", l.Shared("r.json"), in, "/tmp/out.ppm", "blur")
	var hosts []string
	for _, r := range l.Report().Ranks {
		hosts = append(hosts, r.Host)
	}
	if same := bytes.Equal(l.Read("h1", "/tmp/out.ppm"), l.Read("h1", "/tmp/want.ppm")); !same || fmt.Sprint(hosts) != "[h1 h2 h2]" {
		t.Errorf("same bytes: %v; hosts %v", same, hosts)
	}
}

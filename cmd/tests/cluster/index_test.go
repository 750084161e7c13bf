package cluster

import (
	"bytes"
	"fmt"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testscene"
)

func TestClusterIndex(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	for n := range 4 {
		l.Write(l.Path("h1", fmt.Sprintf("/tmp/%d.ppm", n)), testscene.New(n, n).PPM(), 0o644)
	}
	l.Must("h1", "index", "--quiet", "-n", "1", "/tmp/*.ppm", "/tmp/x")
	l.Must("h1", "index", "--quiet", "--host", "h2:2", "/tmp/*.ppm", "/tmp/y")
	if !bytes.Equal(l.Read("h1", "/tmp/x"), l.Read("h1", "/tmp/y")) {
		t.Error("another host gives other bytes")
	}
}

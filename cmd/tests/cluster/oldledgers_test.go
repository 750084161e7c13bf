package cluster

import (
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// A job removes old ledgers on other hosts, and names them and the host.
func TestClusterOldLedgers(t *testing.T) {
	t.Parallel()
	const old = "/root/.local/state/halorun/jobs/0123abcd"
	l := harness.NewInstalledLab(t, 2)
	l.Write(l.Shared("in.pgm"), harness.Image(10, 10, 1), 0o644)
	l.Run("h2", "sh", "-c", "mkdir -p $0 && touch -d 2020-01-01 $0/a.seg $0", old)
	e := l.HalorunWith(harness.Lenient, "h1", "run", "--host", "h2", l.Shared("in.pgm"), l.Shared("out.pgm"), "invert")
	if e.Status != 0 || strings.Count(e.Stderr, "\n") != 1 || !strings.Contains(e.Stderr, "0123abcd") || !strings.Contains(e.Stderr, "h2") {
		t.Errorf("%+v", e)
	}
	l.Run("h2", "test", "!", "-e", old)
}

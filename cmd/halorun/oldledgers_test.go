package main

import (
	"strings"
	"testing"
)

// A job removes old ledgers on other hosts, and names them and the host.
func TestClusterOldLedgers(t *testing.T) {
	t.Parallel()
	const old = "/root/.local/state/halorun/jobs/0123abcd"
	l := newInstalledLab(t, 2)
	l.write(l.shared("in.pgm"), testImage(10, 10, 1), 0o644)
	l.Run("h2", "sh", "-c", "mkdir -p $0 && touch -d 2020-01-01 $0/a.seg $0", old)
	e := l.halorunWith(lenient, "h1", "run", "--host", "h2", l.shared("in.pgm"), l.shared("out.pgm"), "invert")
	if e.status != 0 || strings.Count(e.stderr, "\n") != 1 || !strings.Contains(e.stderr, "0123abcd") || !strings.Contains(e.stderr, "h2") {
		t.Errorf("%+v", e)
	}
	l.Run("h2", "test", "!", "-e", old)
}

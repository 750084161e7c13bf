package cluster

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"halorun/cmd/tests/harness"
)

// Images avoid ssh while ports are open, and give the same bytes through it.
func TestClusterFolderAvoidsSSH(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 2)
	const images = 16
	want := harness.Image(700, 500, 3)
	l.Run("h1", "mkdir", "/tmp/in")
	for i := range images {
		l.Write(l.Path("h1", fmt.Sprintf("/tmp/in/%d.ppm", i)), want, 0o600)
	}
	l.Run("h2", "nft", "table inet count { counter to22 {}; chain in { type filter hook input priority 0; tcp dport 22 counter name to22; }; }")
	for _, closed := range []bool{false, true} {
		if closed {
			l.Drop("h2", "h1")
		}
		out := fmt.Sprintf("/tmp/%v/", closed)
		l.Must("h1", "run", "--quiet", "-H", "h2:1", "--port-range", "20000", "/tmp/in", out, "invert", "invert")
		for i := range images {
			if !bytes.Equal(l.Read("h1", fmt.Sprintf("%s%d.ppm", out, i)), want) {
				t.Errorf("closed %v: picture %d differs", closed, i)
			}
		}
		counter := l.Run("h2", "nft", "reset counter inet count to22")
		n, _ := strconv.Atoi(regexp.MustCompile(`bytes (\d+)`).FindStringSubmatch(counter)[1])
		if (n > images*len(want)/2) != closed {
			t.Errorf("closed %v: %d bytes passed ssh", closed, n)
		}
	}
}

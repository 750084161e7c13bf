package cluster

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/launcher/control"
)

// buildProgram builds a user of launcher/spmd in a folder, and returns its path.
func buildProgram(t *testing.T, dir, source string) string {
	path := filepath.Join(dir, filepath.Base(source))
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", path, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

func TestHeatIsTheSameOnAnyRanks(t *testing.T) {
	t.Parallel()
	heat := buildProgram(t, t.TempDir(), "halorun/launcher/spmd/heat")
	var want []byte
	for _, ranks := range []string{"1", "3", "19"} {
		harness.Follow(t, exec.Command(heat, "-n", ranks, "-size", "40", "-steps", "30", "-out", heat+ranks)).MustExit(0)
		got, err := os.ReadFile(heat + ranks)
		if err != nil || (want != nil && !bytes.Equal(got, want)) {
			t.Errorf("%s ranks give another picture: %v", ranks, err)
		}
		want = got
	}

	unwritable := exec.Command("sh", "-c", `"$0" -n 1 -size 9 -steps 1 -out "$0.png" 1</dev/null`, heat)
	harness.Follow(t, unwritable).MustExit(control.StatusFailed)

	linked, err := exec.Command("go", "list", "-deps", "halorun/launcher/spmd").Output()
	heavy := regexp.MustCompile(`.*(codec|kernels|Azure|aws|minio).*`).Find(linked)
	if err != nil || heavy != nil {
		t.Errorf("spmd links %q: %v", heavy, err)
	}
}

func TestOwnProgram(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	counter := buildProgram(t, l.Dir, "./testdata/counter")
	start := func(line string) *harness.Followed {
		return harness.Follow(t, l.Command("h1", counter, strings.Fields(line)...))
	}

	for _, c := range []struct {
		line, says string
		status     int
	}{
		{"--host h1,h2 -fault error", "rank 1 on host h2: no luck", control.StatusFailed},
		{"--host h1:2 -fault panic", "rank 1 on host h1: panic: no luck", control.StatusFailed},
		{"-n 2 -fault return", "the peer has said goodbye", control.StatusFailed},
		{"-n 2 -fault order", "save steps in ascending order", control.StatusFailed},
		{"-n 2 -fault exit", "replaced 3 times", control.StatusRanks},
		{"-n 1 \xff", "use valid UTF-8", control.StatusUsage},
		{"-n 3 --host h1,h2", "on 2 hosts; add slots", control.StatusUsage},
	} {
		job := start(c.line)
		line := job.Await("counter: ", c.says)
		if !strings.HasSuffix(line, c.says) {
			t.Errorf("%s: %q advises more than the program can do", c.line, line)
		}
		job.MustExit(c.status)
	}

	job := start("--host h2,h3:2 -fault wait")
	job.Await("waiting", "step 4")
	l.Kill("h2", "halorun rank 0", syscall.SIGKILL)
	job.Await("waiting", "step 8")
	l.Cut("h3")
	for rank := range 3 {
		job.Await(fmt.Sprintf("rank %d of 3", rank), "30 from step 8")
	}
	job.MustExit(0)
	l.MustBeClean("h1", "h2", "h3")
}

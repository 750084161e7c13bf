package cluster

import (
	"bytes"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// startSlowJob starts a job on h1 that takes one rank 8 s.
// finish checks that it had no failure.
func startSlowJob(t *testing.T, l *harness.Lab, flags ...string) (job *harness.Followed, finish func()) {
	in := l.Shared("in.ppm")
	l.Write(in, harness.Image(64, 1600, 3), 0o666)
	l.Must("h1", "run", in, "/tmp/want.ppm", "blur")
	args := []string{"run", "--inject", "slow:at=compute", "--tile-rows", "4", "--max-restarts", "0", "--report", l.Shared("r.json"), in, "/tmp/out.ppm", "blur"}
	job = harness.Follow(t, l.Command("h1", l.Exe, append(args, flags...)...))
	return job, func() {
		t.Helper()
		job.MustExit(0)
		if same := bytes.Equal(l.Read("h1", "/tmp/out.ppm"), l.Read("h1", "/tmp/want.ppm")); !same || harness.Redone(l.Report()) > 0 {
			t.Errorf("same bytes: %v; %+v", same, l.Report())
		}
	}
}

// Two machines with the same unresolvable name join a job that began with a local rank.
func TestClusterJoin(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	key := l.Shared("key")
	l.Write(key, []byte("0123456789abcdef"), 0o600)
	job, finish := startSlowJob(t, l, "-n", "1", "--join-listen", l.Address("h1")+":0", "--key-file", key)
	words := strings.Fields(job.Await("join", l.Address("h1")))
	var hosts []*harness.Followed
	for _, h := range []string{"h2", "h3"} {
		l.Run(h, "hostname", "twin")
		hosts = append(hosts, harness.Follow(t, l.Command(h, l.Exe, "join", words[len(words)-1], "--key-file", key, "--slots", "2")))
	}
	job.Await("twin ", "joined")
	job.Await("twin-2", "joined")
	finish()
	for _, h := range hosts {
		h.MustExit(0)
	}
}

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/roster"
)

// A job follows its hostfile. It can be resumed whatever has become of the file, and with other hosts.
func TestWatchHostfile(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	j := newOrderedJob(t)
	if got := exitCode(t, j.begin(endlessJob+" --watch-hostfile")); got != exitUsage {
		t.Errorf("exit status %d without a hostfile", got)
	}
	stop := func() {
		_ = j.cmd.Process.Signal(os.Interrupt)
		_ = j.cmd.Wait()
	}
	j.write("hosts", "u@a:2\n")
	j.start(endlessJob + " -n 2 --hostfile hosts --watch-hostfile --checkpoint all")
	j.write("hosts", "u@b\n")
	harness.Eventually(t, "the first host has left", func() bool {
		out, _ := j.command("top --json").Output()
		return regexp.MustCompile(`: ?"` + string(roster.HostLeft) + `"`).Match(out)
	})
	j.order("add", "u@b", exitUsage)
	stop()
	for _, c := range []struct{ text, flags, works string }{{"u@c\n", "", "u@c"}, {"", "", "u@c"}, {"", "--host u@d", "u@d"}} {
		j.write("hosts", c.text)
		j.cmd = j.begin("resume --inject slow:at=compute " + j.id + " " + c.flags)
		harness.Eventually(t, "the job takes orders", func() bool {
			found, _ := filepath.Glob(j.dir + "/halorun/run/*/*.orders")
			return len(found) > 0
		})
		j.order("add", "u@new", exitDone)
		j.order("remove", c.works, exitDone)
		stop()
	}
}

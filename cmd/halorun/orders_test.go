package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// pretendedSSH starts hosts on this machine. The host "down" cannot be reached, and "mute" never answers.
const pretendedSSH = `#!/bin/sh
for a; do h=$last last=$a; done; case $h in *down) exit 255;; *mute) exec cat 3>&1 >asked;; esac; exec sh -c "$last"`

// orderedJob is a job or a server with its own state folder and pretendedSSH.
type orderedJob struct {
	t       *testing.T
	dir, id string
	cmd     *exec.Cmd
}

func newOrderedJob(t *testing.T) *orderedJob {
	j := &orderedJob{t: t, dir: t.TempDir()}
	j.write("ssh", pretendedSSH)
	j.write("in.ppm", string(harness.NoisyImage(4, 20000, 1)))
	return j
}

func (j *orderedJob) write(name, text string) {
	if err := os.WriteFile(filepath.Join(j.dir, name), []byte(text), 0o666); err != nil {
		j.t.Fatal(err)
	}
}

func (j *orderedJob) command(line string) *exec.Cmd {
	c := harness.Command(j.t, strings.Fields(line)...)
	c.Dir = j.dir
	c.Env = append(os.Environ(), "XDG_STATE_HOME="+j.dir, "TMPDIR="+j.dir, "HALORUN_SSH=sh ssh", "HALORUN_REMOTE_PATH="+c.Path)
	return c
}

func (j *orderedJob) begin(line string) *exec.Cmd {
	c := j.command(line)
	if err := c.Start(); err != nil {
		j.t.Fatal(err)
	}
	j.t.Cleanup(func() { _, _ = c.Process.Kill(), c.Wait() })
	return c
}

// start starts the job and reads its ID from the list of jobs.
func (j *orderedJob) start(line string) {
	j.cmd = j.begin(line)
	var rows []struct{ Job string }
	harness.Eventually(j.t, "the job is listed", func() bool {
		out, _ := j.command("jobs --json --state running").Output()
		return json.Unmarshal(out, &rows) == nil && len(rows) == 1
	})
	j.id = rows[0].Job
}

func (j *orderedJob) order(verb, hosts string, want int) {
	j.t.Helper()
	if got := exitCode(j.t, j.begin("hosts "+verb+" "+j.id+" "+hosts)); got != want {
		j.t.Fatalf("hosts %s %s: exit status %d, want %d", verb, hosts, got, want)
	}
}

const endlessJob = "run in.ppm out.ppm invert --tile-rows 1 --inject slow:at=compute"

func TestOrders(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	for name, line := range map[string]string{
		"run": endlessJob + " --no-history --checkpoint off", "serve": "serve --listen 127.0.0.1:0 --data-dir data",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := newOrderedJob(t)
			j.start(line + " --host u@a")
			if out, _ := j.command("complete hosts add " + j.id[:1]).Output(); !strings.Contains(string(out), j.id) {
				t.Errorf("completion offers %q", out)
			}
			j.order("remove", "u@a", exitUsage)
			j.order("add", "u@b[1-2] localhost", exitDone)
			j.order("add", "u@b1", exitUsage)
			j.order("add", "u@down,u@c", exitStart)
			j.order("remove", "u@a,u@c u@b[1-2]", exitDone)
			j.order("remove", "localhost", exitUsage)
			j.order("add", "u@d:x", exitUsage)
			waiting := j.begin("hosts add " + j.id + " u@mute")
			harness.Eventually(t, "the host is being connected to", func() bool {
				_, err := os.Stat(filepath.Join(j.dir, "asked"))
				return err == nil
			})
			j.order("add", "u@also-mute --timeout 50ms", exitTimeout)
			_ = j.cmd.Process.Signal(map[string]os.Signal{"run": os.Kill, "serve": os.Interrupt}[name])
			if got := exitCode(t, waiting); got != exitFailed {
				t.Errorf("exit status %d after the end of the job", got)
			}
			_ = j.cmd.Wait()
			j.order("add", "u@d", exitUsage)
			if left, _ := filepath.Glob(j.dir + "/halorun/run/*/*.orders"); len(left) > 0 {
				t.Errorf("left: %q", left)
			}
		})
	}
}

package cluster

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/job"
)

// Hosts that lack the files, or have stale ones, compute with the sent content. The head sends one copy.
func TestClusterSendsFiles(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 4)
	put := func(host, name, content string) {
		path := l.Path(host, "/tmp/work/"+name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		l.Write(path, []byte(content), 0o755)
	}
	in := harness.Image(40, 40, 3)
	put("h1", "in.ppm", string(in))
	put("h1", "pkg/sub.py", "part = 200")
	put("h1", "models/w.txt", "50")
	put("h1", "tool", "#!/bin/sh\necho 5")
	put("h3", "pkg/sub.py", "part = 100")
	put("h3", "models/w.txt", "10")
	put("h1", "f.py", `import os, pathlib, pkg.sub
weight = int(open("models/w.txt").read())
assert weight == int((pathlib.Path(__file__).resolve().parent / "models/w.txt").read_text())
white = pkg.sub.part + weight + int(os.popen("$HALORUN_SEND_DIR/tool").read())
def f(block):
    return white - block
`)
	// receivers runs a job, and counts the hosts that got files from the head and from others.
	receivers := func(args ...string) (fromHead, fromOthers int) {
		args = append([]string{"-c", `cd /tmp/work && exec "$@"`, "sh", l.Exe, "run", "--no-history", "--report", l.Shared("r.json"), "--host", "h2,h3,h4",
			"--launch-timeout", "5m", "--heartbeat-timeout", "5m", "--port-range", "20000", "--send", "."}, args...)
		l.Run("h1", "sh", args...)
		var report struct{ Hosts []job.HostReport }
		if err := json.Unmarshal(l.Read("h1", l.Shared("r.json")), &report); err != nil {
			t.Fatal(err)
		}
		for _, h := range report.Hosts {
			if h.FilesFrom != "" {
				fromOthers++
			} else if h.FileBytes > 0 {
				fromHead++
			}
		}
		return fromHead, fromOthers
	}
	head, others := receivers("--python", "/usr/bin/python3", "in.ppm", "out.ppm", "python:file=@f.py,block=8")
	if head != 1 || others != 2 || !bytes.Equal(l.Read("h1", "/tmp/work/out.ppm"), harness.ResultOf(t, in, "ppm", "invert")) {
		t.Errorf("%d copies from the head and %d from others, or other bytes", head, others)
	}
	if head, others = receivers("in.ppm", "out.ppm", "exec:command=./tool >/dev/null && cat,block=8"); head+others > 0 {
		t.Errorf("%d hosts got the files again", head+others)
	}
}

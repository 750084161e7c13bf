package cluster

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/job"
	"halorun/launcher/roster"
)

// Spares are checked while the job runs. The one that can run the function takes over, although its module differs.
func TestClusterSparesAndEnvironments(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := harness.NewInstalledLab(t, 5)
	in := harness.Image(40, 40, 3)
	l.Write(l.Path("h1", "/tmp/in.ppm"), in, 0o644)
	// h3 lacks model, and h4 lacks late.
	for host, version := range map[string]string{"h2": "2.0", "h4": "2.0", "h5": "3.0"} {
		l.Write(l.Path(host, "/tmp/model.py"), []byte("__version__ = '"+version+"'"), 0o644)
	}
	for _, host := range []string{"h2", "h3", "h5"} {
		l.Write(l.Path(host, "/tmp/late.py"), nil, 0o644)
	}
	l.Write(l.Path("h5", "/tmp/go"), nil, 0o644)
	l.Write(l.Path("h1", "/tmp/f.py"), []byte(`import os, time, model
def f(block):
    import late
    open("`+l.Shared("called")+`", "w").close()
    while block.shape[0] < 16 and not os.path.exists("/tmp/go"):
        time.sleep(0.01)  # the last row of blocks waits for the test
    return 255 - block
`), 0o644)
	// h3 is too slow for the job's start.
	l.Write(l.Shared("ssh"), []byte(`#!/bin/sh
case " $* " in *" h3 "*) until [ -e `+l.Shared("called")+` ]; do sleep 0.05; done; esac
exec ssh "$@"
`), 0o755)
	j := beginJob(l, "--python", "/usr/bin/python3", "--ssh", l.Shared("ssh"), "--launch-timeout", "5m", "--host", "h2", "--spare", "h3,h4,h5",
		"--log-file", l.Shared("log"), "/tmp/in.ppm", "/tmp/out.ppm", "python:file=@/tmp/f.py,block=16")
	harness.Eventually(t, "all spares are named", func() bool {
		log, _ := os.ReadFile(l.Shared("log"))
		return !slices.ContainsFunc([]string{"ModuleNotFoundError", "late", "3.0"}, func(fact string) bool { return !bytes.Contains(log, []byte(fact)) })
	})
	l.PowerOff("h2")
	r := j.end()
	var refused []string
	for _, e := range r.Events {
		if e.Kind == roster.HostRefused {
			refused = append(refused, e.Host)
		}
	}
	slices.Sort(refused)
	if !slices.Equal(refused, []string{"h3", "h4"}) || r.Ranks[0].Host != "h5" || strings.Count(j.stderr.String(), "3.0") != 1 {
		t.Errorf("refused: %v; rank 0 on %s: %s", refused, r.Ranks[0].Host, &j.stderr)
	}
	var full struct{ Environments []job.EnvironmentReport }
	if err := json.Unmarshal(l.Read("h1", l.Shared("r.json")), &full); err != nil || len(full.Environments) != 2 || full.Environments[1].Modules["model"] != "3.0" {
		t.Errorf("%v: %+v", err, full)
	}
	if !bytes.Equal(l.Read("h1", "/tmp/out.ppm"), harness.ResultOf(t, in, "ppm", "invert")) {
		t.Error("other bytes")
	}
}

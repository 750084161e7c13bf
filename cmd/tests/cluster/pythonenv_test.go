//go:build services

package cluster

import (
	"cmp"
	"os"
	"os/exec"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// The manual's slide job runs with a real archive of conda-pack, on hosts without Python.
func TestServicePythonEnv(t *testing.T) {
	archive := os.Getenv("HALORUN_TEST_PYTHON_ENV")
	testsample.Need(t, cmp.Or(archive, "HALORUN_TEST_PYTHON_ENV"))
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	removePython(l, "h1", "h2", "h3")
	harness.ShareProgram(t, archive, l.Path("h1", "/tmp/env.tar.gz"))

	var s session
	for _, step := range whole(sessions(t, "../../../docs/jobs/microscopy.md")).steps {
		slide := strings.Contains(step.command, "--table nuclei.csv biopsy.tif")
		if slide {
			step.command += " --quiet --host h2,h3 --launch-timeout 1m --heartbeat-timeout 1m --python-env /tmp/env.tar.gz"
		}
		if slide || step.file == "nuclei.py" || strings.Contains(step.command, "biopsy.tif tissue.png") || strings.HasPrefix(step.command, "tail -n +2 nuclei.csv") {
			s.steps = append(s.steps, step)
		}
	}
	if len(s.steps) != 4 {
		t.Fatalf("the page has changed: %+v", s.steps)
	}
	follow(t, l, s, fixtures(t))

	if _, err := os.Stat(l.Path("h1", "/root/.cache/halorun/sent/python")); err == nil {
		t.Error("a head without ranks has unpacked the archive")
	}
}

// Hosts that see no index get the versions that uv chooses on the head.
func TestServicePythonEnvAuto(t *testing.T) {
	testsample.Need(t, "uv", "/usr/bin/python3")
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	uv, _ := exec.LookPath("uv")
	l.Run("h1", "mkdir", "-p", "/tmp/index", "/root/.local/bin")
	harness.ShareProgram(t, uv, l.Path("h1", "/root/.local/bin/uv"))
	l.Write(l.Path("h1", "/tmp/uv.toml"), []byte("no-index = true\nfind-links = ['/tmp/index']"), 0o644)
	l.Write(l.Shared("in.pgm"), []byte("P5 1 1 255 a"), 0o644)
	script := "# /// script\n# dependencies = ['toy']\n# ///\nimport toy\ndef f(block): return block * 0 + toy.value"
	l.Write(l.Shared("f.py"), []byte(script), 0o644)

	publish := func(args ...string) {
		command := exec.Command("/usr/bin/python3", append([]string{"testdata/publish.py", l.Path("h1", "/tmp/index")}, args...)...)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v", out, err)
		}
	}
	expect := func(version string, value byte, notice string) {
		t.Helper()
		e := l.HalorunWith(append([]string{"UV_CONFIG_FILE=/tmp/uv.toml"}, harness.Lenient...), "h1", "run", "--host", "h2,h3",
			"--python", "/usr/bin/python3", "--python-env", "auto", "--report", l.Shared("r.json"),
			l.Shared("in.pgm"), l.Shared("out.raw"), "python:file=@"+l.Shared("f.py"))
		if e.Status != 0 || !strings.Contains(e.Stderr, notice) {
			t.Fatalf("%+v", e)
		}
		if got := l.Read("h1", l.Shared("out.raw")); got[0] != value || l.Report().Packages["toy"] != version {
			t.Errorf("%v from %v, want %d from %s", got, l.Report().Packages, value, version)
		}
	}
	publish("numpy.pth", "1", "/usr/lib/python3/dist-packages")
	publish("toy.py", "1", "value = 1")
	l.Run("h1", "/root/.local/bin/uv", "lock", "--config-file", "/tmp/uv.toml", "--python", "/usr/bin/python3", "--script", l.Shared("f.py"))
	publish("pure.tar.gz", "1", "value = 2")
	publish("toy.py", "2", "from pure import value", "pure")
	publish("broken.tar.gz", "1", "exit(1)")
	publish("toy.py", "3", "value = 3", "broken")
	expect("1", 1, "")

	l.Remove("h1", l.Shared("f.py.lock"))
	expect("2", 2, "toy 2 instead of 3")
	publish("toy.py", "2", "value = 22", "pure")
	expect("2", 22, "")
}

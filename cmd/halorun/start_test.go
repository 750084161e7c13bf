package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// lateLogin is an ssh for hosts on this machine. Hosts that begin with "late" wait until the file
// "worked" exists. Only the head has the key. Names with a user are not looked up.
// Host cutN is cut off while it receives the program, until N logins have failed.
const lateLogin = `#!/bin/sh
while [ "$1" != -- ]; do shift; done
[ -z "$HOST" ] || { echo >>refused; echo "me@$2: Permission denied (publickey)." >&2; exit 255; }
case $2 in late*) until [ -e worked ]; do sleep 0.1; done ;; esac
[ "$2" != latedead ] || exit 255
case $2 in cut*)
	[ $# = 3 ] || exit 255
	[ -e failed ] || { : >failed; printf '\nhalorun login\n\nhalorun staging %s/%s cat receive\n' $(uname -sm); read -r _; exit 255; }
	[ $(wc -l <failed) -ge ${2#cut} ] || { echo "ssh: connect to host $2 port 22: No route to host" | tee -a failed >&2; exit 255; }
esac
HOST=$2 exec sh -c "$3"
`

const notingFunction = `import os
if os.environ["HOST"] == "latebare":
    import missing_module
def same(block):
    open("worked", "w").close()
    return block
`

// startJob runs a command with lateLogin in a new folder, which has in.pgm and an old out.pgm.
func startJob(t *testing.T, status int, line string, env ...string) (dir, said string) {
	t.Helper()
	dir = t.TempDir()
	harness.WriteProgram(t, dir+"/login", []byte(lateLogin))
	for name, content := range map[string][]byte{"in.pgm": harness.Image(64, 64, 1), "out.pgm": []byte("old"), "f.py": []byte(notingFunction)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	cmd := harness.Command(t, strings.Fields(line)...)
	cmd.Dir, cmd.Stderr = dir, nil
	cmd.Env = slices.Concat(cmd.Environ(), harness.Lenient, []string{"HOST=", "HALORUN_SSH=./login", "HALORUN_REMOTE_PATH=" + harness.Program(t)}, env)
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status {
		t.Errorf("%s: %v: %s", line, cmd.ProcessState, out)
	}
	return dir, string(out)
}

func TestLateHostDecidesAboutOutput(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	for host, status := range map[string]int{"late": 0, "latedead": exitStart, "latebare": exitStart} {
		dir, said := startJob(t, status, "run --overwrite --host me@"+host+",me@early in.pgm out.pgm python:file=@f.py", "HALORUN_PYTHON=/usr/bin/python3")
		out, _ := os.ReadFile(dir + "/out.pgm")
		if isOld := string(out) == "old"; isOld != (status != 0) {
			t.Errorf("%s: OUTPUT has %d bytes: %s", host, len(out), said)
		}
		// The draft stays if the early host has finished some of it.
		if left := harness.Temporaries(t, dir); (len(left) > 0) != strings.Contains(said, "halorun resume") {
			t.Errorf("%s: %v is left: %s", host, left, said)
		}
	}
}

func TestOutageWhileAHostReceivesTheProgram(t *testing.T) {
	t.Parallel()
	const job = " --overwrite in.pgm out.pgm invert"
	if _, said := startJob(t, 0, "run --host me@cut2:1"+job, "HALORUN_REMOTE_PATH=", "XDG_CACHE_HOME="+t.TempDir()); said != "" {
		t.Errorf("after a short outage: %s", said)
	}
	dir, said := startJob(t, exitStart, "run --launch-timeout 2s --host me@cut1000:1"+job, "HALORUN_REMOTE_PATH=")
	if out, _ := os.ReadFile(dir + "/out.pgm"); string(out) != "old" {
		t.Errorf("after a long outage, OUTPUT has %d bytes: %s", len(out), said)
	}
}

func TestKeyOnlyOnTheHead(t *testing.T) {
	t.Parallel()
	dir, said := startJob(t, 0, "run --overwrite --fanout 2 --host me@vm[1-8] in.pgm out.pgm invert")
	if refused, _ := os.ReadFile(dir + "/refused"); len(refused) > 4 || strings.Count(said, "\n") > 1 {
		t.Errorf("%d logins were refused: %s", len(refused), said)
	}
}

func TestIdleCoresAreNamed(t *testing.T) {
	t.Parallel()
	const job = " --overwrite in.pgm out.pgm invert"
	for line, advice := range map[string]string{
		"run --host me@vm" + job:             "vm:8",
		"run --host me@vm --threads 2" + job: "vm:4",
		"run --host me@vm --threads 4" + job: "",
		"run --host me@vm:1" + job:           "",
		"hosts check --host me@vm":           "vm:8",
	} {
		_, said := startJob(t, 0, line, coresVariable+"=8")
		if !strings.Contains(said, advice) || (advice == "" && said != "") {
			t.Errorf("%s: want %q in %q", line, advice, said)
		}
	}
}

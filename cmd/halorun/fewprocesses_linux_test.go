package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// If the user may start only a few processes, the error is one line, not the output of Go's runtime.
func TestFewProcesses(t *testing.T) {
	testsample.Need(t, "/usr/bin/prlimit")
	// A user without other processes: another one if that is allowed, or else one of a namespace.
	const user = 4713
	as := &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: user, Gid: user}}
	if trial := (&exec.Cmd{Path: "/bin/sh", Dir: "/", SysProcAttr: as}); trial.Run() != nil {
		as = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER, UidMappings: []syscall.SysProcIDMap{{ContainerID: user, HostID: os.Getuid(), Size: 1}}}
	}
	dir := t.TempDir()
	program := harness.Static(t) // otherwise the C library starts the threads
	for _, folder := range []string{dir, filepath.Dir(dir), filepath.Dir(filepath.Dir(program))} {
		if err := os.Chmod(folder, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	for _, ranks := range []string{"1", "8"} {
		c := harness.Command(t, "--nproc=12", program, "run", "--no-history", "--checkpoint", "off", "-n", ranks, "-", filepath.Join(dir, "out.pgm"), "invert")
		c.Path, c.Env = "/usr/bin/prlimit", append(os.Environ(), "TMPDIR="+dir)
		c.Stdin = strings.NewReader("P5 2 1 255\nab")
		c.SysProcAttr = as
		var stderr bytes.Buffer
		c.Stderr = &stderr
		err := c.Run()
		if c.Process == nil {
			testsample.Skip(t, "no user namespaces: ", err)
		}
		if c.ProcessState.ExitCode() != exitStart || strings.Count(stderr.String(), "\n") != 1 || !strings.Contains(stderr.String(), "ulimit -u") {
			t.Errorf("%s ranks: %v: %s", ranks, err, stderr.String())
		}
	}
}

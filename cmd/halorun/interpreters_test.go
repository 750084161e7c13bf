package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/testutil/testsample"
)

// A signal ends a job whose code would take an hour, and that code.
func TestKilledJobEndsCode(t *testing.T) {
	t.Parallel()
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGKILL} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "in.pgm"), testImage(8, 8, 1), 0o666); err != nil {
			t.Fatal(err)
		}
		job := halorun(t, "run", "-n", "1", "--checkpoint", "off", "in.pgm", "out.ppm", "exec:command=sleep 3600 & echo $! > pid; wait")
		job.Dir = dir
		if err := job.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = job.Process.Kill() })
		var pid int
		eventually(t, "the code runs", func() bool {
			text, _ := os.ReadFile(filepath.Join(dir, "pid"))
			pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
			return pid > 0
		})
		_ = job.Process.Signal(s) // the checks below fail otherwise
		if status := exitCode(t, job); s == syscall.SIGINT && status != 130 {
			t.Errorf("exit status %d", status)
		}
		checkNothingLeft(t, dir, []int{pid})
	}
}

// The file of a function travels from the head. A host that joins but cannot load it is refused alone.
func TestClusterFunction(t *testing.T) {
	testsample.Need(t, "python:numpy")
	t.Parallel()
	l := newInstalledLab(t, 3)
	in := testImage(40, 40, 3)
	l.write(l.Path("h1", "/tmp/in.ppm"), in, 0o644)
	l.write(l.Path("h2", "/tmp/model"), nil, 0o644)
	l.write(l.Path("h1", "/tmp/f.py"), []byte(`import os, time
open("/tmp/model")
def f(block):
    open("/tmp/called", "w")
    while block.shape[0] < 16 and not os.path.exists("/tmp/go"):
        time.sleep(0.01)  # the last row of blocks waits for the test
    return 255 - block
`), 0o644)
	j := l.begin("--python", "/usr/bin/python3", "--host", "h2", "/tmp/in.ppm", "/tmp/out.ppm", "python:file=@/tmp/f.py,function=f,block=16")
	eventually(t, "the function runs", func() bool {
		_, err := os.Stat(l.Path("h2", "/tmp/called"))
		return err == nil
	})
	l.fails(exitStart, "h1", []string{"hosts", "add", j.id, "h3"}, "h3", "/tmp/model")
	l.write(l.Path("h2", "/tmp/go"), nil, 0o644)
	if r := j.end(); r.Restarts != 0 || !bytes.Equal(l.read("h1", "/tmp/out.ppm"), runs(t, in, "ppm", "invert")) {
		t.Errorf("other bytes, or a rank was replaced: %+v", r)
	}
}

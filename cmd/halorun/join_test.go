package main

import (
	"bufio"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// followed is a running command whose messages a test reads.
type followed struct {
	*exec.Cmd
	t     *testing.T
	lines *bufio.Scanner
	said  []string
}

func followCommand(t *testing.T, cmd *exec.Cmd) *followed {
	t.Helper()
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	hangs := time.AfterFunc(hangTime, func() { _, _ = cmd.Process.Kill(), stderr.Close() })
	t.Cleanup(func() { _, _, _ = hangs.Stop(), cmd.Process.Kill(), cmd.Wait() })
	return &followed{Cmd: cmd, t: t, lines: bufio.NewScanner(stderr)}
}

func (f *followed) scan() bool {
	more := f.lines.Scan()
	f.said = append(f.said, f.lines.Text())
	return more
}

// await returns the first line that has both facts.
func (f *followed) await(one, other string) string {
	f.t.Helper()
	for i := 0; i < len(f.said) || f.scan(); i++ {
		if strings.Contains(f.said[i], one) && strings.Contains(f.said[i], other) {
			return f.said[i]
		}
	}
	f.t.Fatalf("no line with %q and %q: %q", one, other, f.said)
	return ""
}

func (f *followed) mustExit(status int) {
	f.t.Helper()
	for f.scan() {
	}
	f.t.Log(strings.Join(f.said, "\n"))
	err := f.Wait()
	if f.ProcessState.ExitCode() != status {
		f.t.Fatalf("%v: %v, want status %d", f.Args, err, status)
	}
}

// startSlowJob starts a job on h1 that takes one rank 8 s.
// finish checks that it had no failure.
func startSlowJob(t *testing.T, l *lab, flags ...string) (job *followed, finish func()) {
	in := l.shared("in.ppm")
	l.write(in, testImage(64, 1600, 3), 0o666)
	l.must("h1", "run", in, "/tmp/want.ppm", "blur")
	args := []string{"run", "--inject", "slow:at=compute", "--tile-rows", "4", "--max-restarts", "0", "--report", l.shared("r.json"), in, "/tmp/out.ppm", "blur"}
	job = followCommand(t, l.Command("h1", l.exe, append(args, flags...)...))
	return job, func() {
		t.Helper()
		job.mustExit(0)
		if same := bytes.Equal(l.read("h1", "/tmp/out.ppm"), l.read("h1", "/tmp/want.ppm")); !same || redone(l.report()) > 0 {
			t.Errorf("same bytes: %v; %+v", same, l.report())
		}
	}
}

// Two machines with the same unresolvable name join a job that began with a local rank.
func TestClusterJoin(t *testing.T) {
	t.Parallel()
	l := newLab(t, 3)
	key := l.shared("key")
	l.write(key, []byte("0123456789abcdef"), 0o600)
	job, finish := startSlowJob(t, l, "-n", "1", "--join-listen", l.Address("h1")+":0", "--key-file", key)
	words := strings.Fields(job.await("join", l.Address("h1")))
	var hosts []*followed
	for _, h := range []string{"h2", "h3"} {
		l.Run(h, "hostname", "twin")
		hosts = append(hosts, followCommand(t, l.Command(h, l.exe, "join", words[len(words)-1], "--key-file", key, "--slots", "2")))
	}
	job.await("twin ", "joined")
	job.await("twin-2", "joined")
	finish()
	for _, h := range hosts {
		h.mustExit(0)
	}
}

func TestJoinServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, key := range map[string]string{"key": "0123456789abcdef", "same": "0123456789abcdef\r\n", "wrong": "0123456789abcdeg", "short": "a\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := followCommand(t, launchServer(t, t.TempDir(), "-n", "1", "--join-listen", "127.0.0.1:0", "--key-file", filepath.Join(dir, "key")).cmd)
	words := strings.Fields(server.await("join", "127.0.0.1:"))
	join := func(key, slots string) *followed {
		return followCommand(t, exec.Command(server.Path, "join", words[len(words)-1], "--key-file", filepath.Join(dir, key), "--slots", slots))
	}
	join("short", "1").mustExit(exitUsage)
	join("wrong", "1").mustExit(exitStart)
	server.await("127.0.0.1", "--key-file")
	join("key", "4096").mustExit(exitStart)
	leaves := join("same", "1")
	server.await("-2", "joined")
	stays := join("key", "1")
	server.await("-3", "joined")
	_ = leaves.Process.Signal(syscall.SIGTERM)
	leaves.mustExit(0)
	server.await("-2", "left")
	_ = server.Process.Signal(syscall.SIGTERM)
	server.mustExit(0)
	stays.mustExit(0)
}

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
)

func TestJoinServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, key := range map[string]string{"key": "0123456789abcdef", "same": "0123456789abcdef\r\n", "wrong": "0123456789abcdeg", "short": "a\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := harness.Follow(t, harness.NewServer(t, t.TempDir(), "-n", "1", "--join-listen", "127.0.0.1:0", "--key-file", filepath.Join(dir, "key")).Cmd)
	words := strings.Fields(server.Await("join", "127.0.0.1:"))
	join := func(key, slots string) *harness.Followed {
		return harness.Follow(t, exec.Command(server.Path, "join", words[len(words)-1], "--key-file", filepath.Join(dir, key), "--slots", slots))
	}
	join("short", "1").MustExit(exitUsage)
	join("wrong", "1").MustExit(exitStart)
	server.Await("127.0.0.1", "--key-file")
	join("key", "4096").MustExit(exitStart)
	leaves := join("same", "1")
	server.Await("-2", "joined")
	stays := join("key", "1")
	server.Await("-3", "joined")
	_ = leaves.Process.Signal(syscall.SIGTERM)
	leaves.MustExit(0)
	server.Await("-2", "left")
	_ = server.Process.Signal(syscall.SIGTERM)
	server.MustExit(0)
	stays.MustExit(0)
}

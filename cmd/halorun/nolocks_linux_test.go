package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

const (
	bpfLoad, bpfEquals = unix.BPF_LD | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_JEQ
	callAt, commandAt  = 0, 24 // offsets in struct seccomp_data
)

// refuseLocks makes file locks fail in this goroutine and in the processes that it starts.
func refuseLocks(t *testing.T, reason unix.Errno) {
	refuseCalls(t, reason, []unix.SockFilter{
		{Code: bpfLoad, K: callAt},
		{Code: bpfEquals, K: unix.SYS_FCNTL, Jf: 3},
		{Code: bpfLoad, K: commandAt},
		{Code: bpfEquals, K: unix.F_SETLK, Jt: 2},
		{Code: bpfEquals, K: unix.F_OFD_SETLK, Jt: 1},
	})
}

// refuseCalls makes the system calls fail for which a filter jumps one instruction beyond its end.
func refuseCalls(t *testing.T, reason unix.Errno, filter []unix.SockFilter) {
	runtime.LockOSThread() // the thread and its filter end with the goroutine
	filter = append(filter,
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(reason)})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, err := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program))); err != 0 {
		testsample.Skip(t, "seccomp is unavailable: ", err)
	}
}

func TestHomeWithoutLocks(t *testing.T) {
	t.Parallel()
	for _, reason := range []unix.Errno{unix.ENOSYS, unix.ENOLCK, unix.EOPNOTSUPP} {
		t.Run(unix.ErrnoName(reason), func(t *testing.T) {
			dir, program := t.TempDir(), harness.Program(t)
			if err := os.WriteFile(filepath.Join(dir, "in.pgm"), []byte("P5 2 2 255 abcd"), 0o666); err != nil {
				t.Fatal(err)
			}
			run := func(line string, status int, fact string) {
				cmd := exec.Command(program, strings.Fields(line)...)
				cmd.Dir, cmd.Env = dir, append(os.Environ(), "XDG_STATE_HOME="+dir)
				out, err := cmd.CombinedOutput()
				if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), fact) || strings.Contains(string(out), reason.Error()) {
					t.Errorf("%s: %v, want status %d and %q: %s", line, err, status, fact, out)
				}
			}
			if reason == unix.ENOLCK {
				run("jobs", 0, "") // the history is from a time with locks
			}
			refuseLocks(t, reason)
			run("run -n 1 --checkpoint all --inject kill:at=rename in.pgm out.pgm invert", -1, "")
			run("jobs --state killed", 0, "out.pgm")
			run("run -n 1 --resume in.pgm out.pgm invert", 0, "locks")
			run("jobs --state done", 0, "out.pgm")
			run("run -n 1 --update --checkpoint off *.pgm all invert", 0, "locks")
		})
	}
}

func TestSandboxWithoutFilesInMemory(t *testing.T) {
	t.Parallel()
	dir, program := t.TempDir(), harness.Program(t)
	if err := os.WriteFile(filepath.Join(dir, "in.pgm"), []byte("P5 2 2 255 abcd"), 0o666); err != nil {
		t.Fatal(err)
	}
	refuseCalls(t, unix.EPERM, []unix.SockFilter{{Code: bpfLoad, K: callAt}, {Code: bpfEquals, K: unix.SYS_MEMFD_CREATE, Jt: 1}})

	cmd := exec.Command(program, "run", "-n", "1", "in.pgm", "out.pgm", `exec:command=test -s "$HALORUN_INFO" && cat`)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "XDG_STATE_HOME="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

package grow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"halorun/hostfiles"
	"halorun/internal/lazy"
	"halorun/internal/secret"
)

const (
	maxOutput  = 1 << 20
	finishTime = 3 * time.Second // for a call that runs when the job ends
	termTime   = 2 * time.Second // between SIGTERM and SIGKILL
)

// Script is the user's program that creates and deletes machines.
type Script struct {
	Path    string        `json:"path"`    // absolute
	Dir     string        `json:"dir"`     // in which it runs
	Timeout time.Duration `json:"timeout"` // for a call, and for a printed host to join
}

var hostLine = lazy.Regexp(`(?m)^\s*[^#\s]`)

// call runs the script and returns the hosts that it prints. running gets its process group, and 0
// when it has ended.
func (s Script) call(ctx context.Context, wanted int, remove []string, running func(group int)) (hosts []hostfiles.Host, err error) {
	out, err := s.output(ctx, append([]string{strconv.Itoa(wanted)}, remove...), running)
	if err == nil && hostLine().Match(out) {
		hosts, err = hostfiles.Parse(bytes.NewReader(out), "stdout")
	}
	if err != nil {
		return nil, fmt.Errorf("provider '%s %d' failed: %w", s.Path, wanted, err)
	}
	return hosts, nil
}

func (s Script) output(ctx context.Context, args []string, running func(group int)) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	var stdout, stderr tail
	cmd := exec.CommandContext(limited, s.Path, args...)
	if _, err := os.Stat(s.Dir); err == nil { // machines must be given back even if the folder is gone
		cmd.Dir = s.Dir
	}
	cmd.Stdout, cmd.Stderr, cmd.Env = &stdout, &stderr, secret.CommandEnviron()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // ^C must not cut a request short
	cmd.WaitDelay = checkEvery                           // a child in the background may keep the pipes open
	cmd.Cancel = func() error {
		if ctx.Err() != nil {
			awaitGroup(cmd.Process.Pid, finishTime)
		}
		endGroup(cmd.Process.Pid)
		return nil
	}
	if err := cmd.Start(); errors.Is(err, syscall.ENOEXEC) {
		return nil, errors.New("it is not a program; begin a script with a line such as #!/bin/sh")
	} else if err != nil {
		return nil, err
	}
	running(cmd.Process.Pid)
	defer running(0)
	switch err := cmd.Wait(); {
	case stdout.cut:
		return nil, fmt.Errorf("it printed more than %d bytes", maxOutput)
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return stdout.kept, nil
	case limited.Err() != nil:
		return nil, fmt.Errorf("timed out after %v (--provider-timeout)", s.Timeout)
	case len(stderr.kept) > 0:
		const shown = 300
		return nil, fmt.Errorf("%w: %q", err, strings.TrimSpace(string(stderr.kept[max(0, len(stderr.kept)-shown):])))
	default:
		return nil, err
	}
}

// awaitGroup reports whether all processes of a group end within the limit. It polls, because the
// kernel reports no end of a group.
func awaitGroup(group int, limit time.Duration) bool {
	for end := time.Now().Add(limit); syscall.Kill(-group, 0) == nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
	}
	return true
}

func endGroup(group int) {
	if syscall.Kill(-group, syscall.SIGTERM) == nil && !awaitGroup(group, termTime) {
		_ = syscall.Kill(-group, syscall.SIGKILL)
	}
}

// tail keeps the last maxOutput bytes that are written to it.
type tail struct {
	kept []byte
	cut  bool
}

func (t *tail) Write(b []byte) (int, error) {
	if t.kept = append(t.kept, b...); len(t.kept) > maxOutput {
		t.kept, t.cut = t.kept[len(t.kept)-maxOutput:], true
	}
	return len(b), nil
}

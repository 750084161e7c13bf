package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/platform"
	"halorun/internal/secret"
	"halorun/launcher/signals"
)

const defaultOnEndTimeout = time.Minute

// onEnd holds the values of --on-end and its timeout.
type onEnd struct {
	command string
	timeout time.Duration
}

func parseOnEnd(c *cli.Context) onEnd {
	e := onEnd{c.String("on-end"), c.Duration("on-end-timeout")}
	if e.timeout <= 0 { // invalid, but the command must still run to report that mistake
		e.timeout = defaultOnEndTimeout
	}
	return e
}

// run runs the command, if there is one. All its output goes to stderr, since stdout may be OUTPUT.
func (e onEnd) run(report []byte, s *reporter) error {
	if e.command == "" {
		return nil
	}
	s.closeDisplay()
	ctx, cancel := context.WithTimeoutCause(context.Background(), e.timeout, fmt.Errorf("timed out after %v (--on-end-timeout)", e.timeout))
	defer cancel()
	ctx, stop := signal.NotifyContext(ctx, signals.Ending()...)
	defer stop()

	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", e.command)
	cmd.Stdin = bytes.NewReader(slices.Concat(report, []byte("\n")))
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	if s.stream != nil || s.format == logJSON {
		lines := &lineLogger{log: s.notices}
		defer lines.flush()
		cmd.Stdout, cmd.Stderr = lines, lines
	}
	// A job that the command starts must not run the command again, or replace this job's metrics.
	cmd.Env = slices.DeleteFunc(secret.CommandEnviron(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == cmdline.Variable("on-end") || name == cmdline.Variable("metrics-file")
	})
	// In a session of its own, the command can be killed together with its children.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // a child in the background may keep the pipes open
	child := platform.Child{Cmd: cmd, ParentDeath: syscall.SIGKILL}
	switch err := child.Run(); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("the command of --on-end was killed: %w", context.Cause(ctx))
	default:
		return fmt.Errorf("the command of --on-end failed: %w", err)
	}
}

// maxLoggedLine is the number of bytes after which a lineLogger splits a line.
const maxLoggedLine = 1 << 20

// lineLogger turns each line into a message, so that stderr holds only JSON.
type lineLogger struct {
	log  *slog.Logger
	line []byte
}

func (l *lineLogger) Write(b []byte) (int, error) {
	for part := range bytes.Lines(b) {
		text, complete := bytes.CutSuffix(part, []byte("\n"))
		if l.line = append(l.line, text...); complete || len(l.line) >= maxLoggedLine {
			l.flush()
		}
	}
	return len(b), nil
}

func (l *lineLogger) flush() {
	if len(l.line) > 0 {
		l.log.Info("--on-end: " + string(l.line))
		l.line = l.line[:0]
	}
}

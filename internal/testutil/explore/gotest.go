package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// variables and flags decide what a trial finds. Its run and the command that repeats it share
// them.
func (t trial) variables() []string {
	variables := []string{fmt.Sprint("HALORUN_TEST_SEED=", t.seed), fmt.Sprint("RAPID_SEED=", t.seed)}
	if t.method == race {
		variables = append(variables, "CGO_ENABLED=1")
	}
	return variables
}

func (t trial) flags() []string {
	if t.method == race {
		return []string{"-count=1", "-race"}
	}
	return []string{"-count=1"}
}

func (t trial) pattern() string { return "^(" + strings.Join(t.tests, "|") + ")$" }

// repeat returns the shell command that repeats a trial. A fuzz function runs its saved inputs.
func (t trial) repeat() string {
	return fmt.Sprintf("%s go test %s %s -run '%s'", strings.Join(t.variables(), " "), strings.Join(t.flags(), " "), t.folder, t.pattern())
}

// goTest runs a trial. At the end of ctx, it kills the trial's processes and removes their files.
func goTest(ctx context.Context, t trial) (output string, err error) {
	temporary, err := os.MkdirTemp("/tmp", "") // short enough for the paths of sockets
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(temporary)
	if err := os.Chmod(temporary, os.ModeSticky|0o777); err != nil { // some tests change their user
		return "", err
	}

	args := append([]string{"test", "-vet=off", "-ldflags=-s -w", "-timeout=30m"}, t.flags()...)
	if t.method == fuzz {
		// By default, Go spends up to a minute on shrinking each input that reaches new code.
		args = append(args, "-run=^$", "-fuzz", t.pattern(), "-fuzztime", t.fuzzTime.String(), "-fuzzminimizetime=20x")
	} else {
		args = append(args, "-run", t.pattern())
	}

	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = t.folder // without a list of packages, go prints each failure at once
	cmd.Env = append(cmd.Environ(), append(t.variables(), "TMPDIR="+temporary, "GORACE=atexit_sleep_ms=0")...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

var (
	failure    = regexp.MustCompile(`(?m)^--- FAIL: (\w+)`)
	progress   = regexp.MustCompile(`(?m)^fuzz: .*\n`)
	executions = regexp.MustCompile(`(?s).*, execs: (\d+)`)
	// Go sometimes reports the end of -fuzztime as a failure, without an input.
	endOfFuzzTime = regexp.MustCompile(`--- FAIL: Fuzz.*\n +context deadline exceeded\nFAIL\n`)
)

func failedTests(output string) []string { return captures(failure, output) }

func inputsTried(output string) string {
	if last := executions.FindStringSubmatch(output); last != nil {
		return ", " + last[1] + " inputs"
	}
	return ""
}

package transport

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/notice"
)

// AgentEnded says that an agent ended before it sent its Hello.
type AgentEnded struct {
	how    string
	status int
	stderr []string
	sent   bool // the program is one that a launcher has sent
}

// Exit statuses of a shell that cannot execute or find a file.
const notExecutable, notFound = 126, 127

func (e *AgentEnded) Error() string { return e.Words().String() }

func (e *AgentEnded) Words() notice.Text {
	err := WithReason(errors.New("the agent "+e.how), e.stderr)
	if e.lacksLibrary() {
		return notice.Textf("%v; the program needs a C library (such as glibc) that this host lacks; "+
			"build it with CGO_ENABLED=0, as Halorun's 'make build' does", err)
	}
	if !e.damaged() {
		return notice.Textf("%v; if no program may run there (mounted with noexec), %s", err, elsewhere)
	}
	return notice.TextOf(err)
}

// lacksLibrary reports whether the dynamic loader has refused the program, or is missing itself. A shell
// then says that it cannot find the program, although that was sent.
func (e *AgentEnded) lacksLibrary() bool {
	text := strings.Join(e.stderr, "\n")
	return e.sent && (e.status == notFound || e.status == notExecutable && strings.Contains(text, "No such file")) ||
		strings.Contains(text, "GLIBC_") || strings.Contains(text, "loading shared librar")
}

// damaged reports whether the program there may be damaged. A shell exits with the same status for a damaged
// program and for one that it may not execute.
func (e *AgentEnded) damaged() bool {
	return e.status != notExecutable || !strings.Contains(strings.ToLower(strings.Join(e.stderr, "\n")), "permission denied")
}

// elsewhere says what to do about a folder that cannot hold the program.
const elsewhere notice.Text = "set XDG_CACHE_HOME on the host to another folder, or install Halorun there and use option remote-path"

// errCache says that the program cannot be written.
var errCache = &stagingError{errors.New("cannot write to the cache folder")}

// stagingError says that the program could not be sent to a host.
type stagingError struct{ err error }

func (e *stagingError) Error() string { return "sending the program: " + e.err.Error() }

func (e *stagingError) Unwrap() error { return e.err }

// OtherBuild says that the program for a host has another version or commit than the launcher.
type OtherBuild struct {
	path         string
	here         bool // this machine has sent it
	theirs, ours string
}

func (e *OtherBuild) Error() string { return e.Words().String() }

func (e *OtherBuild) Words() notice.Text {
	if e.here {
		return notice.Textf("%s on this machine has version %s, but the launcher has version %s; build both from the same commit (make dist)", e.path, e.theirs, e.ours)
	}
	return notice.Textf("%s has version %s there, but the launcher has version %s; install the same version on all hosts, or omit option remote-path", e.path, e.theirs, e.ours)
}

// NotRun says that ssh or srun has failed before the script ran on the host.
type NotRun struct{ Stderr []string }

func (e *NotRun) Error() string {
	return WithReason(errors.New("nothing was started there"), e.Stderr).Error()
}

// ErrHeldBack says that an agent has started, but that messages do not pass when they are sent.
var ErrHeldBack = notice.Errorf("the agent started, but its answers do not arrive; " +
	"the program that connects (option ssh) must not hold back output, as srun does without --unbuffered")

// WithReason appends to err the line of stderr that says most: the agent's own error, or else the
// last line that is not about the end of a step.
func WithReason(err error, stderr []string) error {
	for _, fits := range []func(string) bool{
		func(line string) bool { return strings.HasPrefix(line, "halorun: ") },
		func(line string) bool { return line != "" && !isEpilogue(line) },
		isEpilogue,
	} {
		for _, line := range slices.Backward(stderr) {
			if fits(line) {
				return fmt.Errorf("%w: %s", err, strings.TrimPrefix(line, "halorun: "))
			}
		}
	}
	return err
}

package launcher

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// AgentRank stands for an agent, or for no rank, in errors and events.
	AgentRank = -1
	// HeadRank stands for the process that reads INPUT and writes OUTPUT, if that is not a rank.
	HeadRank = -2
)

// Exit statuses that a rank may ask for.
const (
	StatusFailed = 1 // I/O errors, disk full, output not writable
	StatusInput  = 3 // unreadable, not a picture, damaged, beyond the limits
	StatusStart  = 4 // a host or rank could not be started
	StatusRanks  = 5 // ranks failed too often
)

// RankName returns the name of a rank, an agent or the head, as users see it.
func RankName(rank int) string {
	switch rank {
	case AgentRank:
		return "agent"
	case HeadRank:
		return "head"
	}
	return strconv.Itoa(rank)
}

// Cause says why something was lost, as one word for programs.
type Cause string

const (
	Killed      Cause = "killed"       // by a signal
	OutOfMemory Cause = "memory"       // by the kernel
	Exited      Cause = "exited"       // before its work was done
	Silent      Cause = "silent"       // for longer than Config.Heartbeat
	Unconnected Cause = "disconnected" // the connection to its agent ended
	Isolated    Cause = "isolated"     // it cannot exchange data with other ranks
	Nonsense    Cause = "protocol"     // its agent sent an invalid message
	NotStarted  Cause = "start"        // it did not start, or its host was not reached
	Failed      Cause = "failed"       // it reported an error
)

// causeOf returns the cause of an error of this package.
func causeOf(err error) Cause {
	var died *RankDied
	var failed *RankFailed
	switch {
	case errors.As(err, &died):
		return died.Cause
	case errors.As(err, &failed):
		return Failed
	}
	return NotStarted
}

// StartError says that a rank or an agent did not start, or did not answer in time.
type StartError struct {
	Rank int // or AgentRank, or HeadRank
	Host string
	Err  error
}

func (e *StartError) Error() string {
	return fmt.Sprintf("start %s: %v", process(e.Rank, e.Host), e.Err)
}

func (e *StartError) Unwrap() error { return e.Err }

// ErrByHand is the error of Agent and Attach in a process that this package did not start.
var ErrByHand = errors.New("only Halorun itself can run this command")

// NoAnswer says that a process did not answer in time.
type NoAnswer struct{ Limit time.Duration }

func (e *NoAnswer) Error() string { return fmt.Sprintf("no answer within %v", e.Limit) }

// RankFailed is an error that a rank reported.
type RankFailed struct {
	Rank    int
	Host    string
	Status  int // the exit status that it asks for; never 0
	Message string
}

func (e *RankFailed) Error() string {
	who := process(e.Rank, e.Host) + ": "
	return who + strings.TrimPrefix(e.Message, who) // the message may already begin with it
}

// RankDied says that a rank or an agent ended before its work was done.
type RankDied struct {
	Rank  int // or AgentRank, or HeadRank
	Host  string
	Cause Cause
	How   string // the rest of the sentence, such as "was killed by SIGSEGV"
}

func (e *RankDied) Error() string {
	if e.Rank == AgentRank {
		return "host " + e.Host + " " + e.How
	}
	return process(e.Rank, e.Host) + " " + e.How
}

// tooOften says that a rank was lost after it had used up its restarts.
type tooOften struct {
	err      error
	rank     int
	restarts int
}

func (e *tooOften) Error() string {
	return fmt.Sprintf("%v; %s had already been replaced %d times (option max-restarts)", e.err, rankLabel(e.rank), e.restarts)
}

func (e *tooOften) Unwrap() error { return e.err }

// howOf tells the other ranks how a rank was lost.
func howOf(err error) string {
	var died *RankDied
	if errors.As(err, &died) {
		if died.Rank == AgentRank {
			return fmt.Sprintf("ran on host %s, which %s", died.Host, died.How)
		}
		return died.How
	}
	return err.Error()
}

// HostError says that a host could not be reached, or that its agent did not start.
type HostError struct {
	Host string
	Err  error
}

func (e *HostError) Error() string { return fmt.Sprintf("host %s: %v", e.Host, e.Err) }

func (e *HostError) Unwrap() error { return e.Err }

// agentEnded says that an agent ended before it sent its Hello.
type agentEnded struct {
	how    string
	status int
	stderr []string
	sent   bool // the program is one that a launcher has sent
}

// Exit statuses of a shell that cannot execute or find a file.
const notExecutable, notFound = 126, 127

func (e *agentEnded) Error() string {
	err := withLast(errors.New("the agent "+e.how), e.stderr)
	if e.lacksLibrary() {
		return fmt.Sprintf("%v; the program needs a C library (glibc) that this host lacks; 'make build' makes static programs", err)
	}
	if !e.damaged() {
		return fmt.Sprintf("%v; if no program may run there (mounted with noexec), %s", err, elsewhere)
	}
	return err.Error()
}

// lacksLibrary reports whether the dynamic loader has refused the program, or is missing itself. A shell
// then says that it cannot find the program, although that was sent.
func (e *agentEnded) lacksLibrary() bool {
	text := strings.Join(e.stderr, "\n")
	return e.sent && (e.status == notFound || e.status == notExecutable && strings.Contains(text, "No such file")) ||
		strings.Contains(text, "GLIBC_") || strings.Contains(text, "loading shared librar")
}

// damaged reports whether the program there may be damaged. A shell exits with the same status for a damaged
// program and for one that it may not execute.
func (e *agentEnded) damaged() bool {
	return e.status != notExecutable || !strings.Contains(strings.ToLower(strings.Join(e.stderr, "\n")), "permission denied")
}

// elsewhere says what to do about a folder that cannot hold the program.
const elsewhere = "set XDG_CACHE_HOME on the host to another folder, or install Halorun there and use option remote-path"

// errCache says that the program cannot be written.
var errCache = &stagingError{errors.New("cannot write to the cache folder")}

// stagingError says that the program could not be sent to a host.
type stagingError struct{ err error }

func (e *stagingError) Error() string { return "sending the program: " + e.err.Error() }

func (e *stagingError) Unwrap() error { return e.err }

// otherBuild says that the program for a host has another version or commit than the launcher.
type otherBuild struct {
	path         string
	here         bool // this machine has sent it
	theirs, ours string
}

func (e *otherBuild) Error() string {
	if e.here {
		return fmt.Sprintf("%s on this machine has version %s, but the launcher has version %s; build both from the same commit (make dist)", e.path, e.theirs, e.ours)
	}
	return fmt.Sprintf("%s has version %s there, but the launcher has version %s; install the same version on all hosts, or omit option remote-path", e.path, e.theirs, e.ours)
}

// withLast appends the last line of stderr to an error.
func withLast(err error, stderr []string) error {
	if len(stderr) == 0 {
		return err
	}
	return fmt.Errorf("%w: %s", err, stderr[len(stderr)-1])
}

func process(rank int, host string) string {
	if rank == AgentRank {
		return "the agent on host " + host
	}
	return rankLabel(rank) + " on host " + host
}

// rankLabel names a rank or the head in a message.
func rankLabel(rank int) string {
	if rank == HeadRank {
		return "the process for INPUT and OUTPUT"
	}
	return fmt.Sprintf("rank %d", rank)
}

// causeOfEnd returns why a process ended before its work was done.
func causeOfEnd(signal syscall.Signal) Cause {
	if signal != 0 {
		return Killed
	}
	return Exited
}

// howEnded describes how a process ended.
func howEnded(status int, signal syscall.Signal) string {
	switch {
	case signal == syscall.SIGKILL:
		return "was killed by SIGKILL (by a user, or by the kernel when memory ran out)"
	case signal != 0:
		return "was killed by " + unix.SignalName(signal)
	case status == 0:
		return "exited before its work was done"
	}
	return fmt.Sprintf("exited with status %d", status)
}

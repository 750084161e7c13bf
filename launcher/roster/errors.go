package roster

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
)

const (
	// AgentRank stands for an agent, or for no rank, in errors and events.
	AgentRank = -1
	// HeadRank stands for the process that reads INPUT and writes OUTPUT, if that is not a rank.
	HeadRank = -2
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
	Silent      Cause = "silent"       // for longer than the heartbeat allows
	Unconnected Cause = "disconnected" // the connection to its agent ended
	Isolated    Cause = "isolated"     // it cannot exchange data with other ranks
	CutOff      Cause = "store"        // its host cannot reach a store, although the head can
	Slow        Cause = "slow"         // its host held up the others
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

// isBlameless reports whether a rank was lost for a reason that its work cannot have caused.
func isBlameless(err error) bool {
	var died *RankDied
	if !errors.As(err, &died) {
		return false
	}
	return died.Cause == CutOff || died.Cause == Isolated || died.Cause == Slow || (died.Cause == Unconnected && !died.IsOfHost())
}

// StartError says that a rank or an agent did not start, or did not answer in time.
type StartError struct {
	Rank int // or AgentRank, or HeadRank
	Host string
	Err  error
}

func (e *StartError) Error() string { return e.Words().String() }

func (e *StartError) Words() notice.Text {
	text := notice.Textf("start %s: %v", process(e.Rank, e.Host), e.Err)
	if e.Rank != AgentRank && errors.As(e.Err, new(*control.NoAnswer)) {
		text += "; on a busy host, raise option launch-timeout"
	}
	return text
}

func (e *StartError) Unwrap() error { return e.Err }

// RankFailed is an error that a rank reported.
type RankFailed struct {
	Rank    int
	Host    string
	Status  int // the exit status that it asks for; never 0
	Message notice.Text
	notice.Blame
	Spoiled bool // the job's checkpoints cannot be trusted

	UserCode  bool   // python or exec has failed; Message names the host
	Traceback string // of UserCode; several lines, or ""
}

func (e *RankFailed) Error() string { return e.Words().String() }

func (e *RankFailed) Words() notice.Text {
	if e.UserCode {
		return e.Message
	}
	who := process(e.Rank, e.Host) + ": "
	return notice.Quote(who) + e.Message.Without(who) // the message may already begin with it
}

// RankDied says that a rank or an agent ended before its work was done.
type RankDied struct {
	Rank  int // or AgentRank, or HeadRank
	Host  string
	Cause Cause
	How   notice.Text // the rest of the sentence, such as "was killed by SIGSEGV"
}

func (e *RankDied) Error() string { return e.Words().String() }

func (e *RankDied) Words() notice.Text {
	if e.Rank == AgentRank {
		return notice.Textf("host %s %s", e.Host, e.How)
	}
	return notice.Textf("%s %s", process(e.Rank, e.Host), e.How)
}

// IsOfHost reports whether the connection to a whole host has ended or fallen silent.
func (e *RankDied) IsOfHost() bool {
	return e.Rank == AgentRank && (e.Cause == Silent || e.Cause == Unconnected)
}

// tooOften says that a rank was lost after it had used up its restarts.
type tooOften struct {
	err      error
	rank     int
	restarts int
}

func (e *tooOften) Error() string { return e.Words().String() }

func (e *tooOften) Words() notice.Text {
	return notice.Textf("%v; %s had already been replaced %d times; option max-restarts allows more", e.err, RankLabel(e.rank), e.restarts)
}

func (e *tooOften) Unwrap() error { return e.err }

// howOf tells the other ranks how a rank was lost.
func howOf(err error) string {
	if died, ok := errors.AsType[*RankDied](err); ok {
		if died.Rank == AgentRank {
			return fmt.Sprintf("ran on host %s, which %s", died.Host, died.How)
		}
		return died.How.String()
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

func process(rank int, host string) string {
	if rank == AgentRank {
		return "the agent on host " + host
	}
	return RankLabel(rank) + " on host " + host
}

// RankLabel names a rank or the head in a message.
func RankLabel(rank int) string {
	if rank == HeadRank {
		return "the process for INPUT and OUTPUT"
	}
	return fmt.Sprintf("rank %d", rank)
}

// OfHost returns err with the name of the host, or nil for nil.
func OfHost(h hostfiles.Host, err error) error {
	if _, named := err.(*HostError); named || err == nil {
		return err
	}
	if died, ok := err.(*RankDied); ok && died.Rank == AgentRank {
		err = notice.Text("it " + strings.TrimSuffix(string(died.How), ".")).Err()
	}
	return &HostError{Host: h.Name, Err: err}
}

// ExitStatus returns the status for an error that names its own, or for an error of this package.
func ExitStatus(err error, otherwise int) int {
	var own interface{ ExitStatus() int }
	var failed *RankFailed
	switch {
	case errors.As(err, &own):
		return own.ExitStatus()
	case errors.As(err, &failed):
		return failed.Status
	case errors.As(err, new(*RankDied)):
		return control.StatusRanks
	case errors.As(err, new(*StartError)), errors.As(err, new(*HostError)):
		return control.StatusStart
	}
	return otherwise
}

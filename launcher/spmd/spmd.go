// Package spmd runs one function of a Go program on many ranks, on this machine or on hosts that
// have only sshd. docs/hosts/spmd.md has a whole example.
//
//	func main() {
//		spmd.Main(func(ctx context.Context, world *comm.World) error { … })
//	}
//
//	./program -n 8 --hostfile hosts.txt
//
// The program plays three roles:
//
//	launcher (launch.go) ──ssh──► agent ──fork──► rank (rank.go), which calls the function
//	    ▲                                          │
//	    └──── Save and Restore (package program) ──┘
//
// Importing the package adds -n, -host, -hostfile and -ssh to the flags of package flag.
package spmd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"halorun/comm"
	"halorun/internal/notice"
	"halorun/internal/version"
	"halorun/launcher/agent"
	"halorun/launcher/control"
	"halorun/launcher/observe/messages"
	"halorun/launcher/roster"
	"halorun/launcher/spmd/program"
)

const (
	agentArgument = "--halorun-agent"
	rankVariable  = "HALORUN_SPMD_RANK" // marks a rank, whose arguments are the user's
)

// An agent never reaches the program's main function, which may print to stdout or demand flags.
func init() {
	if len(os.Args) == 2 && os.Args[1] == agentArgument {
		exit(agent.Run(context.Background(), version.Build()))
	}
}

// Main parses the flags, unless the program has done so, calls run on all ranks, and ends the
// process. What the program does before Main, it does in the launcher and in every rank.
//
// If a rank or a host is lost, ctx ends and the calls of world fail. When run has returned, it is
// called again on all ranks, with a new World of the same size. That includes ranks that had
// finished. Any other error or panic of run ends the job with status 1.
func Main(run func(ctx context.Context, world *comm.World) error) {
	if !flag.Parsed() {
		flag.Parse()
	}
	if os.Getenv(rankVariable) == "" {
		exit(launch())
	}
	os.Unsetenv(rankVariable) // the rank may start other such programs
	exit(runRank(run))
}

// Save stores this rank's data at a step, and returns when the launcher has a copy. It does not
// wait for other ranks. All ranks must save the same steps, in ascending order. The launcher keeps
// in its memory the newest step that all have saved, and the later ones of ranks that are ahead.
//
// ctx must be derived from the context that Main has given to the function.
func Save(ctx context.Context, step int, data []byte) error { return program.Save(ctx, step, data) }

// Restore returns the newest step that all ranks have saved, and this rank's data at that step. If
// there is none, it returns 0 and nil. Before their first Save in a call of the function, all ranks
// get the same step.
func Restore(ctx context.Context) (step int, data []byte, err error) { return program.Restore(ctx) }

func exit(err error) {
	if err == nil {
		os.Exit(0)
	}
	if !errors.Is(err, errUnread) {
		say(notice.TextOf(err).In(asFlag))
	}
	if failed, ok := errors.AsType[*roster.RankFailed](err); ok && failed.Traceback != "" {
		fmt.Fprintln(os.Stderr, failed.Traceback)
	}
	os.Exit(roster.ExitStatus(err, control.StatusFailed))
}

// missingFlag stands for a flag that only the command halorun has.
const missingFlag = "\uffff"

// These match the end of a clause, or else the whole clause, that advises such a flag.
var (
	missingAdvice = regexp.MustCompile(`( \(|,? or [^;]*)` + missingFlag + `[^;]*`)
	missingClause = regexp.MustCompile(`; [^;]*` + missingFlag + `[^;]*`)
)

// asFlag is the notice.Wording of these programs.
func asFlag(name string, hasValue bool) string {
	typed, known := map[string]string{"np": "-n", "host": "--host", "hostfile": "--hostfile", "ssh": "--ssh"}[name]
	switch {
	case !known:
		return missingFlag
	case hasValue:
		return typed + " "
	}
	return typed
}

// say prints a message in that wording.
func say(text string) {
	text = missingClause.ReplaceAllString(missingAdvice.ReplaceAllString(text, ""), "")
	fmt.Fprintf(os.Stderr, "%s: %s\n", filepath.Base(os.Args[0]), messages.OneLine(text))
}

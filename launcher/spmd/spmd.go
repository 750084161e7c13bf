// Package spmd runs one function of a Go program on many ranks, on this machine or on hosts that
// have only sshd. The folders filter and heat have whole programs; see docs/hosts/spmd.md.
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
// Importing the package adds -n, -host, -hostfile and -ssh to the flags of package flag. Main adds
// -cluster, -port-range, -iface, -oversubscribe, -x and -heartbeat-timeout, where their names are free.
package spmd

import (
	"context"
	"flag"
	"os"

	"halorun/comm"
	"halorun/internal/version"
	"halorun/launcher/agent"
	"halorun/launcher/spmd/program"
)

const (
	agentArgument = "--halorun-agent"
	rankVariable  = "HALORUN_SPMD_RANK" // marks a rank, whose arguments are the user's
)

// An agent never reaches the program's main function, which may print to stdout or demand flags.
func init() {
	if len(os.Args) == 2 && os.Args[1] == agentArgument {
		os.Exit(newProcess().status(agent.Run(context.Background(), version.Build())))
	}
}

// Main parses the flags, unless the program has done so, calls run on all ranks, and ends the
// process. What the program does before Main, it does in the launcher and in every rank.
//
// If a rank or a host is lost, ctx ends and the calls of world fail. When run has returned, it is
// called again on all ranks, with a new World of the same size. That includes ranks that had
// finished. Any other error or panic of run ends the job with status 1, and so does a deadlock.
func Main(run func(ctx context.Context, world *comm.World) error) {
	p := newProcess()
	if !flag.Parsed() {
		flag.Parse()
	}
	if os.Getenv(rankVariable) == "" {
		os.Exit(p.launch())
	}
	os.Unsetenv(rankVariable) // the rank may start other such programs
	os.Exit(p.status(runRank(run)))
}

// Save stores this rank's data at a step, and returns when the launcher has a copy. It does not
// wait for other ranks. All ranks must save the same steps, in ascending order. The launcher keeps
// the newest step that all have saved, and the later ones of ranks that are ahead: 128 MiB in
// memory, and the rest in a scratch file.
//
// ctx must be derived from the context that Main has given to the function.
func Save(ctx context.Context, step int, data []byte) error { return program.Save(ctx, step, data) }

// Restore returns the newest step that all ranks have saved, and this rank's data at that step. If
// there is none, it returns 0 and nil. Before their first Save in a call of the function, all ranks
// get the same step.
func Restore(ctx context.Context) (step int, data []byte, err error) { return program.Restore(ctx) }

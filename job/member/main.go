// Package member contains the processes that the launcher starts for a job: agents, ranks, the
// probes of 'halorun hosts check', the checks of spares, and the ranks of 'halorun bench comm'.
//
// An epoch is a period in which the job's ranks stay the same. The next one begins after a rank is
// lost, or is planned when hosts join or leave. A member is one rank process; its ID stays the same
// in all epochs, while its rank number may change.
//
// An agent starts and watches the ranks of one host, and carries their messages to the launcher.
// The head is the member on the launcher's host that has INPUT and OUTPUT. Throughout this package,
// self is this process's connection to its agent, and self.Membership is the process's first epoch.
package member

import (
	"context"
	"time"

	"halorun/internal/machine"
	"halorun/internal/version"
	"halorun/launcher/agent"
)

// The arguments that select one of these processes.
const (
	AgentName   = "agent"
	RankName    = "rank"
	ProbeName   = "probe"
	SpareName   = "spare"
	TrafficName = "traffic"
	guardName   = "guard"
)

// Main returns the function for a process of a job, or nil for any other command line.
func Main(args []string) func(context.Context) error {
	if len(args) != 2 {
		return nil
	}
	switch args[1] {
	case AgentName:
		machine.FitQuota()
		return func(ctx context.Context) error { return agent.Run(ctx, version.Build()) }
	case RankName:
		machine.FitQuota()
		return func(ctx context.Context) error { return rankMain(ctx, time.Now()) }
	case ProbeName:
		return probeMain
	case SpareName:
		return spareMain
	case guardName:
		return guardMain
	case TrafficName:
		return trafficMain
	}
	return nil
}

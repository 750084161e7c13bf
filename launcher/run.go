package launcher

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/agent"
	"halorun/launcher/process"
	"halorun/launcher/roster"
	"halorun/launcher/transport"
)

// Result says how the job ended, as far as that is known.
type Result struct {
	roster.Summary
	Hosts  []HostResult // the hosts with ranks, and this machine
	Events []roster.Event
}

// HostResult says how an attempt to reach a host ended.
type HostResult struct {
	hostfiles.Host
	Local     bool          // this machine, which needs no connection
	Err       error         // why the host has no agent
	Connected time.Duration // how long it took until the agent ran
	Sent      int           // bytes of the program that this machine sent to the host
	Fetched   bool          // the program came from another host instead
	Name      string        // the host's own name
	Arch      string        // its GOARCH
	Machine   string        // the same for all names of one machine
	Cores     int
	Version   string        // of the program on the host
	ClockSkew time.Duration // the host's clock minus ours
	Files     transport.Delivered
}

// newHostResult describes an attempt to reach a host. a may be nil.
func newHostResult(h hostfiles.Host, a *agentProcess, err error) HostResult {
	r := HostResult{Host: h, Err: err}
	if a != nil {
		r.Connected, r.Sent, r.Name, r.Arch, r.Version = a.Connected, a.Sent, a.Machine.Name, a.Machine.Arch, a.Machine.Version
		r.Machine, r.Cores = a.Machine.ID, a.Machine.Cores
		r.Fetched, r.Files = a.Fetched, a.delivered
	}
	return r
}

const (
	// stopTime is how long agents may take to end their ranks and themselves before they are
	// killed.
	stopTime = agent.StopGrace + process.KillTime + 150*time.Millisecond
	// lastTime is how long killed agents and connections may take to end.
	lastTime = 500 * time.Millisecond
)

// Run starts the ranks and returns when all have finished or when one has failed. The error is a
// *HostError, *StartError, *RankFailed or *RankDied, or the context's cause. When Run returns, all
// processes on this machine have ended. Processes on other hosts have been told to end or have lost
// their connection, which also ends them. The result is never nil.
func Run(ctx context.Context, c Config) (*Result, error) {
	ranks, err := Compute(ctx, c)
	return ranks.release(err)
}

// Ranks are the processes of a job, after they have finished or one has failed.
type Ranks struct {
	job *job // nil if none was started
	ctx context.Context
}

// Compute is the first half of Run. It returns while the ranks still wait, so that they remove Config.Remove if this
// process dies during its commit. The caller must call Release, also after an error.
func Compute(ctx context.Context, c Config) (Ranks, error) {
	c.setDefaults()
	name, err := os.Hostname()
	if len(c.Hosts) == 0 {
		c.Hosts, c.Placement = []hostfiles.Host{{Name: name}}, make([]int, max(0, c.Size))
	}
	if err == nil && len(c.Placement) == 0 {
		err = errors.New("no ranks to start")
	}
	if err != nil {
		return Ranks{}, &roster.StartError{Rank: roster.AgentRank, Host: name, Err: err}
	}

	c.Fleet.restore(ctx, &c)
	j, err := newLaunch(ctx, &c).start(ctx, cmp.Or(c.Name, name))
	if err == nil {
		j.checkSpares(j.working)
		err = j.follow(j.step(j.working, roster.Begin{}))
	}
	return Ranks{j, ctx}, err
}

// Release is the second half of Run. failure is the error of Compute or of the commit. If it is nil, the ranks remove
// their checkpoints before they end, and the context can no longer fail the job.
func (r Ranks) Release(failure error) (*Result, error) {
	if failure == nil {
		r.job.committed = true
	}
	return r.release(failure)
}

func (r Ranks) release(failure error) (*Result, error) {
	j := r.job
	if j == nil {
		return &Result{}, failure
	}
	defer j.setup.Spawner.Close()

	if failure == nil {
		j.noticeSilentHosts(r.ctx)
		j.roster.Committed(time.Now())
		failure = j.follow(j.do(j.working, j.afterCommit))
	}
	j.stopWorking()
	j.finish(r.ctx)
	return j.result, failure
}

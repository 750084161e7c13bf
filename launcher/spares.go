package launcher

import (
	"context"

	"halorun/launcher/process"
	"halorun/launcher/roster"
)

// SpareCheck finds out in the background whether spare hosts can do the job's work.
type SpareCheck struct {
	Args  []string                 // with which Executable runs the check on a host
	Input func(host string) []byte // its stdin
	// Judge gets the stdout of a check that has succeeded, in its own goroutine. After an error, the host gets
	// no ranks. ctx ends with the job, or when the host gets ranks.
	Judge func(ctx context.Context, host string, output []byte) error
}

// checkSpares starts Config.SpareCheck once on each spare host that has an agent.
func (j *job) checkSpares(ctx context.Context) {
	check := j.config.SpareCheck
	if check == nil {
		return
	}
	for id, h := range j.roster.Spares() {
		a := j.agents[id]
		if a == nil || j.checks[id] != nil {
			continue
		}
		checking, stop := context.WithCancel(ctx)
		j.checks[id] = stop
		j.ending.Go(func() {
			if err := check.run(checking, h.Name, a); err != nil {
				j.badSpares <- roster.BadSpare{Host: id, Err: err}
			}
		})
	}
}

// run returns the error of Judge. A check that fails says nothing about the work, and a lost host is
// reported elsewhere.
func (c *SpareCheck) run(ctx context.Context, host string, a *agentProcess) error {
	const ranksProgram = "" // only the agent knows its path
	p, err := a.relayed.start(a.Conn, append([]string{ranksProgram}, c.Args...), false)
	if err != nil {
		return nil
	}
	output, _, exit := process.Output(ctx, p, c.Input(host))
	if exit != (process.Exit{}) {
		return nil
	}
	return c.Judge(ctx, host, output)
}

// Package program runs the function of an SPMD program on its ranks, and keeps their saved steps.
// Package spmd adds what belongs to a process: flags, signals, streams and the exit status.
package program

import "halorun/launcher"

// maxRestarts limits the restarts of one rank, without a newly saved step between them.
const maxRestarts = 3

// Configure makes the launcher serve c.Size ranks that call Run.
func Configure(c *launcher.Config) {
	saved := &steps{ranks: c.Size}
	c.Serve, c.Measure = saved.serve, saved.measure
	c.MaxRestarts, c.RestartsInRow = maxRestarts, true
	c.FixedSize = true
	c.OutageWait = launcher.OutageWait
}

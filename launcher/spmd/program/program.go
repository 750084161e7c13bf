// Package program runs the function of an SPMD program on its ranks, and keeps their saved steps.
// Package spmd adds what belongs to a process: flags, signals, streams and the exit status.
package program

import (
	"context"

	"halorun/internal/notice"
	"halorun/launcher"
	"halorun/launcher/control"
)

// maxRestarts limits the restarts of one rank, without a newly saved step between them.
const maxRestarts = 3

// Launch starts c.Size ranks that call Run, and serves them until they have ended. c.Notices must
// be safe for concurrent use.
func Launch(ctx context.Context, c launcher.Config) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	saved := newSteps(c.Size, c.Notices)
	defer saved.store.Close()

	c.Serve = func(_ uint32, link *control.Link) {
		if err := saved.serve(link); err != nil {
			fail(notice.Errorf("spmd.Restore: %w", err))
		}
	}
	c.Measure = saved.measure
	c.MaxRestarts, c.RestartsInRow = maxRestarts, true
	c.FixedSize = true
	c.OutageWait = launcher.OutageWait

	_, err := launcher.Run(ctx, c)
	if err == nil {
		saved.finish()
	}
	return err
}

package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"halorun/launcher/hostwatch"
)

// parseWatchHostfile makes the hosts follow the hostfile.
func parseWatchHostfile(c *cli.Context, o *runOptions) (fleetStarter, error) {
	path := c.String("hostfile")
	switch {
	case !c.Bool("watch-hostfile") || c.Bool("print-job"):
		return nil, nil
	case canReadAgain(path) || jobWithKeptHosts(c.Context) != nil: // a resumed job's hostfile may come back
	case fromVariable(c, "watch-hostfile") || c.IsSet("resume-job"): // the flag was meant for other hosts
		return nil, nil
	case path == "":
		return nil, wrongFlag("watch-hostfile", " needs --hostfile")
	default:
		return nil, wrongFlag("watch-hostfile", ": %s cannot be read again; use a regular file", path)
	}
	return func(ctx context.Context, owner *fleetOwner) (stop func(), err error) {
		// stop does not wait, because reading from a lost file server cannot be interrupted.
		ctx, stop = context.WithCancel(ctx)
		go hostwatch.Watch(ctx, owner.fleet, path, o.hosts, func(text string) {
			if ctx.Err() == nil {
				owner.log.Warn(oneLine(text))
			}
		})
		return stop, nil
	}, nil
}

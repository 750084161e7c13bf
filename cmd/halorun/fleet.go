package main

import (
	"context"
	"log/slog"
	"slices"

	"github.com/urfave/cli/v2"

	"halorun/cmd/internal/orders"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/progress"
)

// fleetParts are the ways in which hosts join and leave a job or a server.
var fleetParts = []fleetPart{
	parseGrow, // stops last, since that may take minutes
	parseJoinListen,
	parseNotice,
	admitTasks,
	func(*cli.Context, *runOptions) (fleetStarter, error) { return takeOrders, nil },
	parseWatchHostfile,
}

// fleetPart returns nil if the flags do not ask for this part. It may change o.Launch.
type fleetPart func(c *cli.Context, o *runOptions) (fleetStarter, error)

// fleetStarter starts a part before the ranks start. stop is called after they have ended.
type fleetStarter func(ctx context.Context, owner *fleetOwner) (stop func(), err error)

// fleetOwner is the job or the server whose hosts change.
type fleetOwner struct {
	about func() orders.About
	fleet *launcher.Fleet
	log   *slog.Logger
	head  *jobs.Head // nil if no other machine can take over

	pixels  func() (done, waiting float64)
	failure error // of a job, when its parts are stopped
}

// parseFleet parses the flags for hosts that come and go, after the other flags about hosts.
func (o *runOptions) parseFleet(c *cli.Context) error {
	o.Launch.Fleet = launcher.NewFleet()
	for _, part := range fleetParts {
		start, err := part(c, o)
		if err != nil {
			return err
		}
		if start != nil {
			o.fleetStarters = append(o.fleetStarters, start)
		}
	}
	return nil
}

// start starts the parts. stop must be called, also after an error.
func (owner *fleetOwner) start(ctx context.Context, starters []fleetStarter) (stop func(), err error) {
	var stops []func()
	stop = func() {
		owner.fleet.Close()
		for _, stop := range slices.Backward(stops) {
			stop()
		}
	}
	for _, start := range starters {
		stopOne, err := start(ctx, owner)
		if err != nil {
			return stop, err
		}
		stops = append(stops, stopOne)
	}
	return stop, nil
}

func (o *runOptions) about() orders.About { return orders.About{Job: o.Board.Snapshot().Job} }

// runWithFleet runs the job while its hosts may change. If it does not start, its report stays that
// of a job that has not begun.
func (o *runOptions) runWithFleet(ctx context.Context, role job.Role, report *job.Report) (*job.Report, error) {
	owner := &fleetOwner{
		about: o.about,
		fleet: o.Launch.Fleet,
		log:   o.Log,
		head:  role.Head,

		pixels: func() (done, waiting float64) { return progress.Pixels(o.Board) },
	}
	stop, err := owner.start(ctx, o.fleetStarters)
	defer func() {
		stop()
		o.Launch.Fleet = launcher.NewFleet() // for another attempt
	}()
	if err != nil {
		return report, err
	}
	report, owner.failure = role.Run(ctx, o.Request)
	return report, owner.failure
}

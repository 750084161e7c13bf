package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"halorun/cmd/internal/orders"
	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/launcher/observe"
	"halorun/ranks/checkpoint"
)

// asHead calls run while this process is the head of its job. A standby may instead get the outcome from another head,
// and then notes the job in idle, the report of a job that has not begun.
func (o *runOptions) asHead(ctx context.Context, idle *job.Report, run func(context.Context, job.Role) (*job.Report, error)) error {
	c := &o.Checkpoint
	isStream := files.IsStream(o.Input) || files.IsStream(o.Output) || o.Input == "@-"
	if isStream && c.Standby {
		return wrongFlag("standby", ": INPUT and OUTPUT must be files, because another head cannot continue a stream")
	}
	election := job.Election{Request: &o.Request, Attempt: run, StandBy: o.standBy, Grows: o.grows}
	mayHaveStandby := c.Resume || (c.Shared && !o.InProcess)
	if isStream || c.Mode == checkpoint.Off || !mayHaveStandby {
		return election.RunAlone(ctx, func() bool { return !o.Store.IsRemote(c.Root) && diskOf(c.Root).Incoherent })
	}

	if root := c.Root; c.Standby && !o.Store.IsRemote(root) && !diskOf(root).Remote {
		o.Log.Warn(oneLine(fmt.Sprintf("the checkpoints in %s are on this machine's own disk; unless it shares them, "+
			"no other machine can take over: set --checkpoint-dir to a store or a shared folder", root)))
	}

	before, _ := os.Stat(o.report)
	outcome, err := election.Run(ctx)
	if outcome == nil {
		return asUsageError(err)
	}
	idle.Job = outcome.Job
	if now, err := files.Stat(o.report); err == nil && now.Mode().IsRegular() && !os.SameFile(before, now) {
		o.report = "" // the head has written its own, which says more
	}
	if outcome.Status != exitDone {
		return endedElsewhere{outcome}
	}
	o.Log.Info(oneLine(fmt.Sprintf("job %s is done; its head was %s", outcome.Job, outcome.Host)))
	return nil
}

// standBy implements job.Election.StandBy.
func (o *runOptions) standBy(waiting string) (sees func(job, host string), done func()) {
	var head atomic.Pointer[observe.Head]
	head.Store(new(observe.Head))
	about := func() orders.About {
		a := o.about()
		a.StandbyOf = head.Load()
		return a
	}
	stop, _ := takeOrders(context.Background(), &fleetOwner{about: about, log: o.Log}) // it never fails
	o.Board.ForgetAttempt()
	o.Board.Waiting(waiting)

	sees = func(job, host string) {
		head.Store(&observe.Head{Job: job, Host: host})
		o.Log.Info(oneLine(fmt.Sprintf("standing by: the head of job %s is %s", job, host)))
	}
	return sees, func() {
		o.Board.Waiting("")
		stop()
	}
}

// diskOf describes the disk on which a folder is, or would be.
func diskOf(dir string) platform.Disk {
	disk, err := platform.DiskAt(dir)
	if err != nil && dir != filepath.Dir(dir) {
		return diskOf(filepath.Dir(dir))
	}
	return disk
}

// endedElsewhere is the error of a standby whose head has failed, or was stopped.
type endedElsewhere struct{ outcome *jobs.Outcome }

func (e endedElsewhere) Error() string {
	return oneLine(fmt.Sprintf("job %s has ended on %s: %s", e.outcome.Job, e.outcome.Host, e.outcome.Error))
}

func (e endedElsewhere) ExitStatus() int { return e.outcome.Status }

func (e endedElsewhere) State() string { return e.outcome.State }

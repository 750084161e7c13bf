package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/job"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
)

// asHead calls run while this process is the head of its job. A standby may instead get the outcome from another head,
// and then notes the job in idle, the report of a job that has not begun.
func (o *runOptions) asHead(ctx context.Context, idle *job.Report, run func(context.Context) (*job.Report, error)) error {
	ctx, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	before, _ := os.Stat(o.report)
	lost := func() { lose(&job.TakenOver{What: "job " + o.about().ID}) }
	head, outcome, err := o.elect(ctx, lost)
	if err != nil {
		return err
	}
	if outcome != nil {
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

	o.Checkpoint.Head = head
	o.Checkpoint.Lead = func() *jobs.Head {
		if !o.mayHaveStandby() && !o.Store.IsRemote(o.Checkpoint.Root) && head == nil && diskOf(o.Checkpoint.Root).Incoherent {
			head, _ = o.candidate(ctx, lost).Lead(ctx) // the job's record meets the error, too
		}
		return head
	}
	report, err := run(ctx)
	if head != nil {
		head.Leave(outcomeOf(report, err))
	}
	return err
}

// elect returns nothing for a job that runs without the head's lease.
func (o *runOptions) elect(ctx context.Context, lost func()) (*jobs.Head, *jobs.Outcome, error) {
	c := &o.Checkpoint
	isStream := files.IsStream(o.Input) || files.IsStream(o.Output) || o.Input == "@-"
	if isStream && c.Standby {
		return nil, nil, wrongFlag("standby", ": INPUT and OUTPUT must be files, because another head cannot continue a stream")
	}
	if isStream || c.Mode == checkpoint.Off || !o.mayHaveStandby() {
		return nil, nil, nil
	}

	self := o.candidate(ctx, lost)
	if c.Standby {
		return o.standBy(ctx, self)
	}
	head, err := self.Lead(ctx)
	if isA[*jobs.RunningError](err) && c.Resume {
		return nil, nil, usageError{err}
	}
	return head, nil, nil // the job's record meets other errors, too
}

func (o *runOptions) mayHaveStandby() bool {
	return o.Checkpoint.Resume || o.Checkpoint.Shared && !o.InProcess
}

func (o *runOptions) candidate(ctx context.Context, lost func()) jobs.Candidate {
	c := &o.Checkpoint
	return jobs.Candidate{
		Place: job.Place(c.Root, o.Store), Key: job.HeadKey(ctx, &o.Request), Lost: lost, Run: o.ID, Job: cmp.Or(c.ID, o.ID), Grows: o.grows,
	}
}

func (o *runOptions) standBy(ctx context.Context, self jobs.Candidate) (*jobs.Head, *jobs.Outcome, error) {
	if root := o.Checkpoint.Root; !o.Store.IsRemote(root) && !diskOf(root).Remote {
		o.Log.Warn(oneLine(fmt.Sprintf("the checkpoints in %s are on this machine's own disk; unless it shares them, "+
			"no other machine can take over: set --checkpoint-dir to a store or a shared folder", root)))
	}
	stop, _ := takeOrders(ctx, &fleetOwner{about: o.about, log: o.Log}) // it never fails
	defer stop()
	o.Board.Waiting("waiting as a standby")
	defer o.Board.Waiting("")

	head, outcome, err := self.StandBy(ctx, func(level slog.Level, text string) { o.Log.Log(ctx, level, oneLine(text)) })
	if err != nil {
		return nil, nil, fmt.Errorf("--checkpoint-dir: %w", err)
	}
	if head != nil && head.Waited {
		o.Log.Info("the head is gone; taking over")
		o.Launch.SkipUnreachable = true
	}
	return head, outcome, nil
}

// diskOf describes the disk on which a folder is, or would be.
func diskOf(dir string) platform.Disk {
	disk, err := platform.DiskAt(dir)
	if err != nil && dir != filepath.Dir(dir) {
		return diskOf(filepath.Dir(dir))
	}
	return disk
}

// outcomeOf returns nil if a standby should continue the job.
func outcomeOf(report *job.Report, err error) *jobs.Outcome {
	if job.HandsOver(err) {
		return nil
	}
	report.End(err)
	outcome := &jobs.Outcome{Job: report.Job, Status: job.Status(err), State: report.Ended().State}
	outcome.Host, _ = os.Hostname()
	if err != nil {
		line, _, _ := strings.Cut(err.Error(), "\n") // a traceback may follow
		outcome.Error = fmt.Sprintf("%.2000s", line)
	}
	return outcome
}

// endedElsewhere is the error of a standby whose head has failed, or was stopped.
type endedElsewhere struct{ outcome *jobs.Outcome }

func (e endedElsewhere) Error() string {
	return oneLine(fmt.Sprintf("job %s has ended on %s: %s", e.outcome.Job, e.outcome.Host, e.outcome.Error))
}

func (e endedElsewhere) ExitStatus() int { return e.outcome.Status }

func (e endedElsewhere) State() string { return e.outcome.State }

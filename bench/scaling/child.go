package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/job"
	"halorun/launcher"
	"halorun/launcher/roster"
)

// JobError is the error of a job that failed.
type JobError struct {
	Ranks int // 0 if the number of ranks does not matter
	Err   error
}

func (e *JobError) Error() string { return e.Words().String() }

func (e *JobError) Words() notice.Text {
	if e.Ranks == 0 {
		return job.Message(e.Err)
	}
	return notice.Textf("with %s: %s", readable.Count(e.Ranks, "rank"), job.Message(e.Err))
}

func (e *JobError) Unwrap() error { return e.Err }

// tooLarge returns the error about an image that exceeds the limits.
func tooLarge(ranks int, format string, args ...any) error {
	return &JobError{ranks, &job.OptionError{Err: fmt.Errorf(format+" is too large", args...)}}
}

// Runner runs jobs.
type Runner struct {
	// for all jobs, except INPUT and the placement of ranks. They write beside its OUTPUT.
	Options job.Request
	Launch  func(ranks int) launcher.Setup // hosts of the ranks, and how to reach them
	Flags   []string                       // the options as text, for the results
	Run     func(context.Context, job.Request) (*job.Report, error)
}

// options returns the options of a job. The user's options for reading INPUT do not apply to
// images that were created here.
func (r *Runner) options(ranks int, in input) job.Request {
	o := r.Options
	o.Input, o.Launch = in.name, r.Launch(ranks)
	if in.own {
		o.Read = raster.Options{MaxPixels: o.Read.MaxPixels, Strip: o.Read.Strip}
	}
	return o
}

// diverted calls do with a job that writes into folders of its own, and then removes these.
func (w *workFolder) diverted(ctx context.Context, o job.Request, do func(job.Request, outputs) error) error {
	folders, err := o.Divert(ctx, w.outputsName)
	written := outputs{o.Store, folders}
	if err == nil {
		err = do(o, written)
	}
	return cmp.Or(err, written.remove(ctx))
}

// timed runs a job and returns its report. It repeats a job that was suspended, whose time is
// meaningless.
func (r *Runner) timed(ctx context.Context, w *workFolder, ranks int, in input) (run Run, report *job.Report, err error) {
	err = w.diverted(ctx, r.options(ranks, in), func(o job.Request, written outputs) error {
		report, err = r.Run(ctx, o)
		if report.Resumable { // it will not be resumed
			_ = job.Place(o.Checkpoint.Root, o.Store).Remove(context.WithoutCancel(ctx), report.Job)
		}
		if failed, ok := errors.AsType[*job.ImagesFailed](err); ok { // their list is about to be removed
			failed.List, failed.Table = "the lines above", ""
		}
		if err != nil {
			return cmp.Or[error](context.Cause(ctx), &JobError{ranks, err})
		}

		run = runOf(report)
		run.Checksum, run.fileBytes, err = written.checksum(ctx)
		run.fileBytes += report.BytesBefore
		return err
	})
	if err == nil && slices.ContainsFunc(report.Events, func(e roster.Event) bool { return e.Kind == roster.JobSuspended }) {
		return r.timed(ctx, w, ranks, in)
	}
	return run, report, err
}

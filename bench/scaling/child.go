package scaling

import (
	"context"
	"fmt"
	"os"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/launcher"
	"halorun/launcher/job"
	"halorun/launcher/jobs"
	"halorun/launcher/roster"
)

// JobError is the error of a job that failed.
type JobError struct {
	Ranks int // 0 if the number of ranks does not matter
	Err   error
}

func (e *JobError) Error() string {
	if e.Ranks == 0 {
		return job.Message(e.Err)
	}
	return fmt.Sprintf("with %s: %s", readable.Count(e.Ranks, "rank"), job.Message(e.Err))
}

func (e *JobError) Unwrap() error { return e.Err }

// tooLarge returns the error about an image that exceeds the limits.
func tooLarge(ranks int, format string, args ...any) error {
	return &JobError{ranks, &job.OptionError{Err: fmt.Errorf(format+" is too large", args...)}}
}

// Runner runs jobs.
type Runner struct {
	// for all jobs, except INPUT, OUTPUT and the placement of ranks
	Options job.Options
	Launch  func(ranks int) launcher.Config // hosts of the ranks, and how to reach them
	Flags   []string                        // the options as text, for the results
	Run     func(context.Context, job.Options) (*job.Report, error)
}

// options returns the options of a job. The user's options for reading INPUT do not apply to
// images that were created here.
func (r *Runner) options(ranks int, in input, out string) job.Options {
	o := r.Options
	o.Input, o.Output, o.Launch = in.name, out, r.Launch(ranks)
	if in.own {
		o.Read = raster.Options{Request: raster.Request{MaxPixels: o.Read.MaxPixels}, Strip: o.Read.Strip}
	}
	return o
}

// timed runs a job and returns its report. It replaces the output by its checksum, and repeats jobs
// that were suspended.
func (r *Runner) timed(ctx context.Context, ranks int, in input, out string) (Run, *job.Report, error) {
	for {
		report, err := r.Run(ctx, r.options(ranks, in, out))
		if report.Resumable {
			_ = jobs.Remove(r.Options.Checkpoint.Root, report.Job) // it will not be resumed
		}
		switch {
		case err != nil && ctx.Err() != nil:
			return Run{}, nil, err
		case err != nil:
			return Run{}, nil, &JobError{ranks, err}
		case slices.ContainsFunc(report.Events, func(e roster.Event) bool { return e.Kind == roster.JobSuspended }):
			continue // its time is meaningless
		}
		run := runOf(report)
		run.fileBytes = fileBytes(in.name, out)
		if report.Serial() {
			run.rawBytes = imageOf(report.Input).bytes() - float64(fileBytes(in.name))
		}
		if run.Checksum, err = checksum(ctx, out); err != nil {
			return Run{}, nil, err
		}
		return run, report, os.Remove(out)
	}
}

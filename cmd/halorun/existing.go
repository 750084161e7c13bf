package main

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/job/history"
	"halorun/job/originals"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
)

var errOutputExists = errors.New("OUTPUT exists")

// outputExists returns the usage error for an OUTPUT that is in the way.
func outputExists(format string, a ...any) error {
	return usageError{notice.Because(errOutputExists, format, a...)}
}

// unlessFinished returns err, unless err says that OUTPUT exists and the job has --resume. OUTPUT
// may then be the result of an earlier run of this job. So err goes into o.Existing, and the job
// decides whether to report it.
func (o *runOptions) unlessFinished(err error) error {
	readsReceipts := o.Checkpoint.Resume && o.Checkpoint.Mode != checkpoint.Off && !o.dryRun
	if !readsReceipts || !errors.Is(err, errOutputExists) {
		return err
	}
	o.Existing = err
	return nil
}

// repeatNeedsOverwrite reports whether the same command will be refused once it has written OUTPUT.
func (o *runOptions) repeatNeedsOverwrite() bool {
	if o.Overwrite || o.dryRun {
		return false
	}
	if o.Many != nil {
		return o.FolderFormat() != "" && !o.Many.Update
	}
	if o.FolderFormat() != "" {
		return !o.Checkpoint.Resume
	}
	return len(o.Ops) == 0 && o.Output != "-" && !files.IsRedirected(o.Output) && isFileOrMissing(o.Output)
}

// historyTime limits how long a job waits to learn whether OUTPUT is a result.
const historyTime = 10 * time.Second

// knownResults returns what the history knows of the files that a job may replace.
func (o *runOptions) knownResults(ctx context.Context) (known originals.History) {
	if o.history.off || o.history.err != nil {
		return known
	}
	if root, err := jobs.Root(); err == nil {
		known.Folder = filepath.Join(filepath.Dir(root), "results")
	}
	// Most jobs replace nothing, and then do not ask the database.
	ask := sync.OnceValue(func() func(string) files.Stamp {
		ctx, cancel := context.WithTimeout(ctx, historyTime)
		defer cancel()
		written := func(string) files.Stamp { return files.Stamp{} }
		warn := func(text string) { o.Log.Warn(oneLine(text)) }
		_ = history.Use(ctx, o.history.target, warn, func(h *history.History) (err error) { // no file is known then
			written, err = h.Results(ctx, o.Output)
			return err
		})
		return written
	})
	known.Older = func(path string) files.Stamp { return ask()(path) }
	return known
}

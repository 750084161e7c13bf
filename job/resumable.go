package job

import (
	"context"
	"errors"
	"slices"
	"time"

	"halorun/launcher/roster"
	"halorun/ranks"
)

// storeTimeout limits what a failed job asks of stores in order to decide whether it can be
// resumed.
const storeTimeout = 10 * time.Second

// canResume reports whether a job that has failed with err is worth keeping. The answer depends on the error only for
// a changed INPUT, because users may remove all other causes.
func (rec *jobRecord) canResume(err error) bool {
	failed, ofRank := errors.AsType[*roster.RankFailed](err)
	if ofRank && failed.Spoiled || errors.Is(err, ranks.ErrTwoVersions) {
		return false // even if INPUT is restored, since nothing says which tiles come from which content
	}
	rec.mu.Lock()
	hasResults, drafts := rec.hasResults, rec.drafts
	rec.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	// Ranks notice a change when they read, except in the files that only a Python reader opens.
	if rec.checkInput != nil && (Status(err) == StatusInput || rec.Read.Reader != nil) && errors.Is(rec.checkInput(ctx), ranks.ErrInputChanged) {
		return false
	}
	return hasResults || rec.found || isA[interrupted](err) || slices.ContainsFunc(drafts, func(d string) bool { return rec.Store.HasParts(ctx, d) })
}

// warnKept says why a job that cannot be resumed is still listed.
func (rec *jobRecord) warnKept(why error) {
	rec.warnf("job %s %v; remove it later with '%s'", rec.job.ID, why, rec.removeCommand(rec.job.ID))
}

// mustKeepDrafts reports, after end, whether this process must not remove the job's drafts,
// although it cannot resume the job: they may be those of a successor, or their store has just
// refused. rec may be nil.
func (rec *jobRecord) mustKeepDrafts() bool { return rec != nil && rec.left }

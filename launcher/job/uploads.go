package job

import (
	"context"
	"errors"
	"slices"
	"time"

	"halorun/launcher/roster"
	"halorun/ranks"
)

// askTime limits what a failed job asks of stores in order to decide whether it can be resumed.
const askTime = 10 * time.Second

// canResume reports whether a job that has failed with err is worth keeping. The answer depends on the error only for
// a changed INPUT, because users may remove all other causes.
func (k *jobRecord) canResume(err error) bool {
	failed, ofRank := errors.AsType[*roster.RankFailed](err)
	if ofRank && failed.Spoiled || errors.Is(err, ranks.ErrTwoVersions) {
		return false // even if INPUT is restored, since nothing says which tiles come from which content
	}
	k.mu.Lock()
	hasResults, drafts := k.hasResults, k.drafts
	k.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	// Ranks notice a change when they read, except in the files that only a Python reader opens.
	if k.checkInput != nil && (Status(err) == StatusInput || k.Read.Reader != nil) && errors.Is(k.checkInput(ctx), ranks.ErrInputChanged) {
		return false
	}
	return hasResults || k.found || isA[interrupted](err) || slices.ContainsFunc(drafts, func(d string) bool { return k.Store.HasParts(ctx, d) })
}

// warnKept says why a job that cannot be resumed is still listed.
func (k *jobRecord) warnKept(why error) {
	k.warnf("job %s %v; remove it later with '%s'", k.job.ID, why, k.removeCommand(k.job.ID))
}

// leavesDrafts reports, after end, whether this process must not remove the job's drafts, although it cannot resume
// the job: they may be those of a successor, or their store has just refused. k may be nil.
func (k *jobRecord) leavesDrafts() bool { return k != nil && k.left }

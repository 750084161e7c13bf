package job

import (
	"context"
	"fmt"
	"slices"

	"halorun/internal/storage"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
)

// removeAttempts follows the commit of OUTPUT. Engines repeat a stopped command without option resume, so the same job may have
// left drafts under other IDs. Those of other jobs, and of attempts that still run, stay with a warning.
func removeAttempts(ctx context.Context, r *run, own *jobs.Job) {
	if r.Checkpoint.Root == "" {
		return
	}
	r.awaitPruning(ctx)
	rec := &jobRecord{Request: r.Request, job: own}
	all, _ := r.place().List(ctx) // OUTPUT is done, and old jobs are pruned in any case
	for _, old := range all {
		if old.ID == r.report.Job || old.Output != own.Output || old.Foreign {
			continue
		}
		rec.upgrade(ctx, old)
		isSame := isSameJob(own, old) && len(changes(old.Settings, r.Settings())) == 0
		if isSame && r.place().Remove(ctx, old.ID) == nil {
			continue
		}
		// Many jobs may write to one folder.
		if i := slices.IndexFunc(old.Remove, hasDraft); i >= 0 && (isSame || r.Many == nil) {
			r.Log.Warn(messages.OneLine(fmt.Sprintf("job %s also writes %s, and its unfinished %s stays; "+
				"if that job is over, remove it with '%s'",
				old.ID, storage.Public(r.Output), old.Remove[i], rec.removeCommand(old.ID))))
		}
	}
}

package job

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/launcher/jobs"
)

// wantedOrphans returns the mark of what a lost head may have left, or "" if the job does not look for that. rec may be nil.
func (rec *jobRecord) wantedOrphans() jobs.Mark {
	if rec == nil || !rec.Checkpoint.Resume {
		return ""
	}
	return rec.mark
}

// signedDraft returns a path for a draft that differs from draft only in its signed ID. It also looks for what a lost
// head has left beside it, and on this machine. draft is "" in a store. rec may be nil.
func (rec *jobRecord) signedDraft(ctx context.Context, draft string) string {
	if rec == nil {
		return draft
	}
	prefix := draft[:strings.LastIndex(draft, "-")+1]
	if draft != "" {
		draft = prefix + rec.mark.Sign(draft[len(prefix):])
	}
	if rec.wantedOrphans() == "" {
		return draft
	}

	rec.orphans = rec.mark.Checkpoints(rec.job.ID)
	if draft != "" {
		maps.Copy(rec.orphans, rec.mark.Drafts(prefix))
	}
	if len(rec.orphans) > 0 {
		own, _ := jobs.List(jobs.HostRoot())
		shared, _ := rec.place().List(ctx) // resuming has reported errors
		for _, j := range slices.Concat(own, shared) {
			maps.DeleteFunc(rec.orphans, func(path string, _ time.Time) bool { return slices.Contains(j.Remove, path) })
		}
	}
	if len(rec.orphans) > 0 {
		rec.warnOrphans()
	}
	return draft
}

func (rec *jobRecord) warnOrphans() {
	if rec.found || rec.owner.head.HasSeized() { // then a head was lost before it had saved anything
		return
	}
	rec.warnedOrphans.Do(func() {
		rec.Log.Warn(rec.Words(notice.Textf("an earlier run has left work that this one cannot use without its head's record; " +
			"it is removed when the job is done; to resume on any machine, give all runs the same shared option checkpoint-dir")))
	})
}

// checkDraft explains the failure of a job whose draft on a disk is gone, and otherwise returns nil. Another machine
// cannot tell the draft of a suspended job from an orphan.
func checkDraft(ctx context.Context, output, draft string) error {
	if draft == "" || storage.IsAddress(draft) || ctx.Err() != nil {
		return nil
	}
	if _, missing := files.Lstat(draft); !errors.Is(missing, fs.ErrNotExist) {
		return nil
	}
	return notice.Errorf("another process has removed the unfinished %s, as the same job with option resume does "+
		"when it finishes on another machine; check whether %[1]s is complete", output)
}

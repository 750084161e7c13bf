package job

import (
	"context"
	"slices"
	"time"

	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks/checkpoint"
)

// startPruning removes old jobs other than this one in the background.
func (r *run) startPruning(ctx context.Context) {
	if r.Checkpoint.Root == "" || r.Checkpoint.Mode == checkpoint.Off {
		return
	}
	id := r.report.Job
	places := slices.CompactFunc([]jobs.Place{r.place(), r.place().OnHost()}, func(a, b jobs.Place) bool { return a.Root == b.Root })
	tell := func(line string) { r.Log.Warn(messages.OneLine(line)) }
	r.pruned = make(chan struct{})
	go func() {
		defer close(r.pruned)
		for _, place := range places {
			for _, line := range place.Prune(ctx, id, time.Now(), tell) {
				if ctx.Err() == nil {
					tell(line)
				}
			}
		}
		if r.receipt != nil {
			for _, place := range r.receipt.places() {
				place.PruneReceipts(ctx, time.Now())
			}
		}
	}()
}

// awaitPruning lets a short job remove old ones, too. The next job removes what is left.
func (r *run) awaitPruning(ctx context.Context) {
	if r.pruned == nil {
		return
	}
	select {
	case <-r.pruned:
	case <-ctx.Done():
	case <-time.After(stepTimeout):
	}
}

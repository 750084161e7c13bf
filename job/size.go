package job

import (
	"context"
	"slices"

	"halorun/ranks/folder"
)

// shrink lowers the number of ranks to what the work can use, unless the user has chosen it. User code
// may take any time, so it gets all. usable gets the present number.
func (r *run) shrink(usable func(ranks int) int) {
	const cheapRanks = 4 // these start so quickly that no estimate is worth its risk
	size := len(r.placement)
	if !r.InProcess || r.code != nil || size <= cheapRanks {
		return
	}
	size = min(max(cheapRanks, usable(size)), size)
	r.placement, r.report.Size = r.placement[:size], size
	r.Board.Resize(size)
}

// usableRanks leaves each rank more work than its start.
func (img *image) usableRanks(ranks int) int {
	const rankWork = smallWork / 64
	if img.limited || img.Output.IsVideo() {
		return ranks
	}
	return int((img.Work() + img.codingWork()) / rankWork)
}

// usableRanks leaves each rank an image, if the list is complete and has no large one.
func (q *queue) usableRanks(ctx context.Context, job folder.Job, ranks int) int {
	isLarge := func(e *folder.Entry) bool { return !job.HasOneRank(ctx, e) }
	if !q.tally.complete.Load() || q.queued >= ranks || slices.ContainsFunc(q.first, isLarge) {
		return ranks
	}
	return q.queued
}

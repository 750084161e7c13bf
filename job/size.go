package job

import (
	"context"
	"slices"

	"halorun/ranks/folder"
)

// Unless the user has chosen the ranks, a job starts no more than its work can use. User code may
// take any time, so it gets all.

// cheapRanks start so quickly that no estimate is worth its risk.
const cheapRanks = 4

func (r *run) mayShrink() bool {
	return r.InProcess && r.code == nil && len(r.Launch.Placement) > cheapRanks
}

// shrink lowers the number of ranks, and returns it.
func (r *run) shrink(usable int) int {
	size := min(max(cheapRanks, usable), len(r.Launch.Placement))
	r.Launch.Placement, r.report.Size = r.Launch.Placement[:size], size
	r.Board.Resize(size)
	return size
}

// fitRanks leaves each rank more work than its start.
func (j *imageJob) fitRanks() {
	const rankWork = smallWork / 64
	if img := j.img; j.mayShrink() && !img.limited && !img.Output.IsVideo() {
		img.ranks = j.shrink(int((img.Work() + img.codingWork()) / rankWork))
	}
}

// fitRanks leaves each rank an image, if the list is complete and has no large one.
func (b *batch) fitRanks(ctx context.Context) {
	if !b.mayShrink() || !b.tally.complete.Load() || b.queue.queued >= len(b.Launch.Placement) {
		return
	}
	job := b.ranksJob()
	if !slices.ContainsFunc(b.queue.first, func(e *folder.Entry) bool { return !job.HasOneRank(ctx, e) }) {
		b.shrink(b.queue.queued)
	}
}

package ranks

import (
	"context"
	"time"

	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/sleep"
)

// Processes that share a core take turns of a few milliseconds, and each turn begins with cold caches. An
// encoder's hash table then costs up to a third more CPU time. Linux 6.12 and later grant longer, rarer
// turns; older kernels ignore the request.
const (
	usageInterval = 200 * time.Millisecond // also about the longest wait for a turn, far below any timeout
	leastSlice    = 5 * time.Millisecond
	// maxLongSliceThreads is the most threads of a job with long turns. More could delay heartbeats, if all share a core.
	maxLongSliceThreads = 24
)

// timeSlice returns the turn for a process with this usage, or 0 for the default. On cores of its own it
// keeps the default, so that its messages do not wait for its threads.
func timeSlice(u rankstats.Usage, threads int) time.Duration {
	share := u.CPUSeconds / u.AgeSeconds / float64(threads)
	if slice := time.Duration(share * float64(usageInterval)); share < 0.5 && u.QueuedSeconds > u.CPUSeconds && slice >= leastSlice {
		return slice
	}
	return 0
}

// lengthenTimeSlices gives this process longer turns once its cores are crowded, until ctx ends.
func lengthenTimeSlices(ctx context.Context, threads int) {
	before := OwnUsage()
	var slice time.Duration
	for wait := usageInterval; sleep.For(ctx, wait); wait *= 3 {
		slice = timeSlice(OwnUsage().Minus(before), threads)
		platform.SetTimeSlice(slice)
	}
	if slice > 0 {
		platform.SetTimeSlice(0)
	}
}

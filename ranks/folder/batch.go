package folder

import (
	"sync/atomic"
	"time"
)

// Small images are dealt out and reported in batches, since a message takes as long as computing
// 100,000 pixels.
const (
	batchImages = 64
	batchBytes  = 1 << 20
	batchTime   = time.Second
	// unreportedCPU bounds the finished work that a thread loses with its rank.
	unreportedCPU = 50 * time.Millisecond
	// serverTime replaces batchTime in a server, where a new client waits for the batches at work. It also
	// does so for the user's code, which may be much slower for the next images.
	serverTime = 10 * time.Millisecond
)

// batchTime is how long a thread should take for a batch, and how long a finished image may wait to
// be reported together with others.
func (j *Job) batchTime() time.Duration {
	if j.Serves || j.code != nil {
		return serverTime
	}
	return batchTime
}

// recordTimes updates the thread's moving means after an image. computing is the time for computing
// the image, and took also includes opening it.
func (th *thread) recordTimes(computing, took time.Duration) {
	th.meter.busy.Add(int64(computing))
	th.meter.worked()
	average(&th.meanTime, took)
	average(&th.computing, computing)
}

// average adds a time to a moving mean.
func average(mean *atomic.Int64, took time.Duration) {
	if before := time.Duration(mean.Load()); before > 0 {
		took = (7*before + took) / 8
	}
	mean.Store(int64(took))
}

// batchSize returns how many images like its last ones the thread computes in the time of a batch.
func (th *thread) batchSize() int {
	const roundTrips = 8 // a batch waits for two, which the work on one image may not cover
	meanTime, computing := time.Duration(th.meanTime.Load()), time.Duration(th.computing.Load())
	if meanTime == 0 || th.job.images > 0 {
		return 1
	}
	size := th.job.batchTime() / meanTime
	if computing > 0 && !th.job.Serves {
		roundTrip := min(th.answerTimes[0], th.answerTimes[1]) // the Dispatcher may also hold an answer back
		size = max(size, min(roundTrips*roundTrip, batchTime)/computing)
	}
	return int(size)
}

// takeBatch removes the next image and up to batchSize-1 more. Batches shrink with the queue, so that
// all threads end together.
func (q *queue) takeBatch(batchSize, threads int) []*ticket {
	most := min(batchSize, batchImages, (q.count-q.reserved)/(2*max(1, threads)))
	batch := []*ticket{q.take()}
	if q.images > 0 {
		return q.completeWindow(batch)
	}
	for bytes := batch[0].Size; len(batch) < most; {
		// In a server, each image may have other operations, so that its size says little.
		bytes += q.first().Size
		if bytes > batchBytes || q.serves && q.count < batchImages*threads {
			break
		}
		batch = append(batch, q.take())
	}
	return batch
}

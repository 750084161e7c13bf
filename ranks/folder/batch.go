package folder

import (
	"sync/atomic"
	"time"
)

// Small pictures are dealt out and reported in batches, since a message takes as long as computing
// 100,000 pixels.
const (
	batchPictures = 64
	batchBytes    = 1 << 20
	batchTime     = time.Second
	// unreportedCPU bounds the finished work that a lane loses with its rank.
	unreportedCPU = 50 * time.Millisecond
	// serverTime replaces batchTime in a server, where a new client waits for the batches at work. It also
	// does so for the user's code, which may be much slower for the next pictures.
	serverTime = 10 * time.Millisecond
)

// batchTime is how long a lane should take for a batch, and how long a finished picture may wait to
// be reported together with others.
func (j *Job) batchTime() time.Duration {
	if j.Serves || j.code != nil {
		return serverTime
	}
	return batchTime
}

// timed notes how long the lane took to compute a picture, and with opening it.
func (l *lane) timed(computing, took time.Duration) {
	l.meter.busy.Add(int64(computing))
	average(&l.pace, took)
	average(&l.computing, computing)
}

// average adds a time to a moving mean.
func average(mean *atomic.Int64, took time.Duration) {
	if before := time.Duration(mean.Load()); before > 0 {
		took = (7*before + took) / 8
	}
	mean.Store(int64(took))
}

// batchSize returns how many pictures like its last ones the lane computes in the time of a batch.
func (l *lane) batchSize() int {
	if pace := time.Duration(l.pace.Load()); pace > 0 {
		return int(l.job.batchTime() / pace)
	}
	return 1
}

// takeBatch removes the next picture and up to batchSize-1 more. Batches shrink with the queue, so that
// all lanes end together.
func (q *queue) takeBatch(batchSize, lanes int) []*ticket {
	most := min(batchSize, batchPictures, q.count/(2*max(1, lanes)))
	batch := []*ticket{q.take()}
	for bytes := batch[0].Size; len(batch) < most; {
		// In a server, each picture may have other operations, so that its size says little.
		bytes += q.first().Size
		if bytes > batchBytes || q.serves && q.count < batchPictures*lanes {
			break
		}
		batch = append(batch, q.take())
	}
	return batch
}

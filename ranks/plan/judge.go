package plan

import (
	"cmp"
	"time"

	"halorun/kernels"
)

// Verdict is the answer of a Judge.
type Verdict int

const (
	GoOn   Verdict = iota // no decision yet
	Finish                // all ranks have finished their rows
	Again                 // a new plan is worth its cost
)

// Judge decides whether idle threads should take over rows of a stage. It serves one plan.
type Judge struct {
	Plan  Plan
	Stage int
	Of    kernels.Stage
	Head  int
	// Spread means that the members are on several hosts.
	Spread bool
	// Planning is how long the last plan took to make.
	Planning time.Duration
	// Least, unless 0, replaces the time that a new plan must save. If it is negative, any idle thread causes one.
	Least time.Duration
	// RemoteBytes is the size of an INPUT whose bytes cost requests, if the stage reads it.
	RemoteBytes int64

	// The verdict Again may change these two.
	Weights  []float64 // for the next Job
	Repeated float64   // the share of a remote INPUT that new plans have read again

	paces    []Pace // by thread
	heard    map[int]bool
	idle     int
	finished bool // a thread with rows has finished them
}

// Hear takes the paces of a member's threads, at a time since the stage began. A member reports until it has no rows left.
func (j *Judge) Hear(member int, threads []Pace, now time.Duration) Verdict {
	if j.paces == nil {
		j.paces, j.heard = make([]Pace, len(j.Plan.Readers)*j.Plan.Threads), make(map[int]bool)
	}
	j.heard[member] = true
	for thread, runs := range j.Plan.Stages[j.Stage].ThreadsOf(member, j.Plan.Threads) {
		j.paces[member*j.Plan.Threads+thread] = threads[thread]
		j.finished = j.finished || len(runs) > 0 && threads[thread].Left == 0
	}
	if !HasRows(threads) {
		j.idle++
	}
	switch {
	case j.idle == len(j.Plan.Readers):
		return Finish
	case !j.finished || len(j.heard) < len(j.Plan.Readers): // so each plan makes progress
		return GoOn
	case j.worthIt(now):
		return Again
	}
	return GoOn
}

// worthIt reports whether a new plan would save enough time, both in seconds and as a share of the
// stage's duration. It must also interrupt few threads that have nearly finished, and the head or a
// store must not be the bottleneck. If so, worthIt updates Repeated and, on several hosts, Weights.
func (j *Judge) worthIt(now time.Duration) bool {
	stage := j.Plan.Stages[j.Stage]
	few := int64(max(stage.TileRows, stage.ChunkRows*3/2)) // a thread would decode these again
	sooner, end := gain(j.paces, few)
	least, share, repeated := leastGain, time.Duration(gainShare), j.Repeated+j.repeats(few)
	switch {
	case repeated > mostRepeated:
		share = 2
	case !j.Spread && stage.ChunkRows == 0 && j.Plan.Plane != AllPlanes:
		least, share = least/cheapness, share*cheapness
	}
	least = cmp.Or(j.Least, max(least, planCosts*j.Planning))
	members := byMember(j.paces, j.Plan.Threads)
	worth := now > least && sooner > max(least, (now+end)/share) && ripe(j.paces, few) && !headBound(members, j.Head)
	if !worth && least >= 0 {
		return false
	}
	j.Repeated = repeated
	if j.Spread { // on one host, speeds mostly tell what the finished rows have cost
		j.Weights = weights(members, few)
	}
	return true
}

// mostRepeated is the share of a remote INPUT that new plans may read again, unless they halve a stage's time.
const mostRepeated = 0.1

// repeats returns about which share of a remote INPUT threads would read again after a new plan: the chunk rows that
// they are in, and what they have requested ahead.
func (j *Judge) repeats(few int64) (share float64) {
	const ahead = 2 << 20 // bytes of a thread
	for _, p := range j.paces {
		if p.Left > 0 && j.RemoteBytes > 0 {
			share += float64(few)/float64(j.Of.Out.Height) + ahead/float64(j.RemoteBytes)
		}
	}
	return share
}

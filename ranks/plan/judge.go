package plan

import (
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

// Judge decides whether idle ranks should take over rows of a stage. It serves one plan.
type Judge struct {
	Plan  Plan
	Stage int
	Of    kernels.Stage
	Head  int
	Least time.Duration // what a new plan must save; if negative, any idle rank causes one
	// RemoteBytes is the size of an INPUT whose bytes cost requests, if the stage reads it.
	RemoteBytes int64

	// The verdict Again may change these two.
	Weights  []float64 // for the next Job
	Repeated float64   // the share of a remote INPUT that new plans have read again

	paces    []Pace
	heard    map[int]bool
	idle     int
	finished bool // a rank with rows has finished them
}

// Hear takes the pace of a member, at a time since the stage began. A member reports until it has no rows left.
func (j *Judge) Hear(member int, p Pace, now time.Duration) Verdict {
	if j.paces == nil {
		j.paces, j.heard = make([]Pace, len(j.Plan.Readers)), make(map[int]bool)
	}
	j.paces[member], j.heard[member] = p, true
	if p.Left == 0 {
		j.idle++
		j.finished = j.finished || j.Plan.Stages[j.Stage].Computes(member, j.Plan.Lanes)
	}
	switch {
	case j.idle == len(j.paces):
		return Finish
	case !j.finished || len(j.heard) < len(j.paces) || now < j.Least: // so each plan makes progress
		return GoOn
	case j.worthIt(now):
		return Again
	}
	return GoOn
}

func (j *Judge) worthIt(now time.Duration) bool {
	stage := j.Plan.Stages[j.Stage]
	few := int64(j.Plan.Lanes * max(stage.TileRows, stage.ChunkRows*3/2)) // a lane would decode these again
	sooner, end := gain(j.paces, few)
	share, repeated := time.Duration(gainShare), j.Repeated+j.repeats(few)
	if repeated > mostRepeated {
		share = 2
	}
	worth := j.Least < 0 || sooner > max(j.Least, (now+end)/share) && ripe(j.paces, few) && !headBound(j.paces, j.Head)
	if worth {
		j.Weights, j.Repeated = weights(j.paces), repeated
	}
	return worth
}

// mostRepeated is the share of a remote INPUT that new plans may read again, unless they halve a stage's time.
const mostRepeated = 0.1

// repeats returns about which share of a remote INPUT ranks would read again after a new plan: the chunk rows that
// they are in, and what they have requested ahead.
func (j *Judge) repeats(few int64) (share float64) {
	const ahead = 2 << 20 // bytes of a lane
	for _, p := range j.paces {
		if p.Left > 0 && j.RemoteBytes > 0 {
			share += float64(few)/float64(j.Of.Out.Height) + float64(j.Plan.Lanes*ahead)/float64(j.RemoteBytes)
		}
	}
	return share
}

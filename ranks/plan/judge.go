package plan

import (
	"cmp"
	"slices"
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

// Measured is what judges have found out. It lasts from plan to plan.
type Measured struct {
	Weights  []float64 // of the present plan, and after the verdict Again of the next one
	Repeated float64   // the share of a remote INPUT that new plans have read again
	Link     float64   // the bytes a second on the head's link, if it has been the limit; otherwise 0
	// Alone is the head's rows a second before other hosts got any, if it began this stage alone.
	// Otherwise it is 0. Tiles in turn are judged without it.
	Alone float64
}

// Judge decides whether the rows of a stage should be shared out again. It serves one plan.
type Judge struct {
	Plan        Plan
	Stage       int
	Of          kernels.Stage
	Head, Ranks int
	// Remote has the members on other hosts than the head. It is nil if there are none.
	Remote []bool
	// Planning is how long the last plan took to make.
	Planning time.Duration
	// Least, unless 0, replaces the time that a new plan must save. If it is negative, any idle thread causes one.
	Least time.Duration
	// RemoteBytes is the size of an INPUT whose bytes cost requests, if the stage reads it.
	RemoteBytes int64
	// RowBytes is about how many bytes of a row cross the link of a host that lacks the files, in the busier direction.
	RowBytes float64
	// Decoder is the work of INPUT's only decoder so far, if the stage has one. A new plan starts it again at the top.
	Decoder struct {
		Rows  float64
		Spent time.Duration
	}
	Measured

	paces    []Pace // by thread
	heard    map[int]bool
	idle     int
	finished bool // a thread with rows has finished them

	// warmUp has by thread how long it has worked before its first rows. It is measured once a link
	// has caused a plan. A further plan would cost that time again.
	warmUp []time.Duration
	// longestWarmUp leaves out the threads that are still without rows, since they may have stalled.
	longestWarmUp time.Duration

	judged moment // when judgeTurns last looked
}

// Hear takes the paces of a member's threads, at a time since the stage began. A member reports until it has no rows left.
func (j *Judge) Hear(member int, threads []Pace, now time.Duration) Verdict {
	if j.paces == nil {
		j.paces, j.heard = make([]Pace, len(j.Plan.Readers)*j.Plan.Threads), make(map[int]bool)
		j.warmUp = make([]time.Duration, len(j.paces))
	}
	j.heard[member] = true
	for thread, runs := range j.Plan.Stages[j.Stage].ThreadsOf(member, j.Plan.Threads) {
		i, p := member*j.Plan.Threads+thread, j.corrected(member, threads[thread])
		j.paces[i] = p
		if said := threads[thread]; said.Done > 0 {
			j.longestWarmUp = max(j.longestWarmUp, j.warmUp[i])
		} else if j.Link > 0 {
			j.warmUp[i] = said.Busy - said.Starved
		}
		j.finished = j.finished || len(runs) > 0 && p.Left == 0
	}
	if !HasRows(threads) {
		j.idle++
	}

	inTurn := j.Plan.Stages[j.Stage].InTurn
	switch {
	case j.idle == len(j.Plan.Readers):
		return Finish
	case len(j.heard) < len(j.Plan.Readers):
	case inTurn && j.judgeTurns(now), !inTurn && j.finished && j.worthIt(now): // so each plan makes progress
		return Again
	}
	return GoOn
}

// few returns how many rows a thread would decode again after a new plan.
func (j *Judge) few() int64 {
	stage := j.Plan.Stages[j.Stage]
	return int64(max(stage.TileRows, stage.ChunkRows*3/2))
}

// corrected returns what a pace says about a thread that has runs of its own.
func (j *Judge) corrected(member int, p Pace) Pace {
	stage := j.Plan.Stages[j.Stage]
	switch {
	case stage.InTurn:
	case j.RemoteBytes > 0:
		if p.Done == 0 { // a wait for a store counts only when its tile is done
			p.Starved = p.Busy
		}
	case j.Remote == nil:
		p.Starved = 0
	case !j.Remote[member]: // it only waits at its start, and for the halo of its last tile
		ahead := min(j.few(), p.Left) / 2 // decoded rows count half
		if p.Left <= max(2*int64(stage.TileRows), j.few()/2) && p.Done > 0 && p.IsStarved() {
			p.Left = 0
		}
		p.Busy, p.Starved = max(p.Busy-p.Starved, p.Busy/10), 0
		if p.Done > 0 && stage.ChunkRows > 0 { // it has decoded ahead within its own rows
			p.Done += ahead
		}
	default:
		// Count some rows whose bytes have arrived as done. Otherwise a host seems slow at its start.
		// Keep one row in Left, because 0 means that the thread has finished.
		received := int64(float64(p.Moved) / max(1, j.RowBytes))
		arrived := max(0, min(j.few(), p.Left-1, received-p.Done))
		p.Done += arrived
		if p.IsStarved() { // the link is the limit, and it has already carried these rows
			p.Left -= arrived
		}
	}
	return p
}

// worthIt reports whether a new plan would save enough time, both in seconds and as a share of the
// stage's duration. It must also interrupt few threads that have nearly finished. If so, worthIt updates Measured.
func (j *Judge) worthIt(now time.Duration) bool {
	stage, few, paces := j.Plan.Stages[j.Stage], j.few(), j.withWarmHead()
	sooner, end := gain(paces, few)
	least, share, repeated := leastGain, time.Duration(gainShare), j.Repeated+j.repeats(few)
	switch {
	case repeated > mostRepeated:
		share = 2
	case j.Remote == nil && stage.ChunkRows == 0 && j.Plan.Plane != AllPlanes:
		least, share = least/cheapness, share*cheapness
	}
	least = cmp.Or(j.Least, max(least, planCosts*j.Planning))

	members := byMember(paces, j.Plan.Threads)
	next, left, link := weights(members, few, j.Weights), 0.0, 0.0
	for _, p := range members {
		left += float64(p.Left)
		if p.IsStarved() && p.Left > 0 {
			link += p.bytesASecond()
		}
	}
	switch known := cmp.Or(link, j.Link); {
	case known == 0 || sooner <= 0:
	case j.Stage == 0 && len(j.Plan.Fetchers) > 0: // a member may be fast only because it had its bytes
		speed := j.limitToLink(next, max(j.Link, j.remoteBytesASecond(members))) // lowers next, too
		sooner = min(sooner, end-seconds(left/speed))
	case j.Stage > 0 && (link == 0 || j.hasInput()): // the rows that change their member must travel
		sooner -= seconds(left * sooner.Seconds() / end.Seconds() * j.RowBytes / known)
	}

	// Serving the others may cost the head more than they give. They then get no more rows, also in
	// later stages. A near tie goes to the head, since weights lowers the speeds of those that starve.
	if j.Alone > total(next) && j.othersStarve() {
		clear(next)
		next[j.Head], sooner = j.Alone, end-seconds(left/j.Alone)
	}

	// Borrowing evens out all but links.
	borrows := j.Of.Grid() != nil && !stage.KeepsCalls && !slices.ContainsFunc(members, Pace.IsStarved)
	needed := max(least+2*j.longestWarmUp, (now+end)/share, seconds(j.doubt(members)*end.Seconds()))
	worth := now > least && sooner > needed && ripe(j.paces, few) && !borrows
	if !worth && (least >= 0 || borrows) {
		return false
	}
	j.Repeated = repeated
	if j.Remote != nil { // on one host, speeds mostly tell what the finished rows have cost
		j.Weights, j.Link = next, cmp.Or(link, j.Link)
		concentrate(j.Weights, members, j.Head, left/float64(few*int64(j.Plan.Threads)))
	}
	return true
}

// othersStarve reports whether members on other hosts have had rows, and all of them starve.
func (j *Judge) othersStarve() bool {
	var working, starved int
	for m, p := range byMember(j.paces, j.Plan.Threads) {
		if j.Remote != nil && j.Remote[m] && p.Busy > 0 {
			working++
			if p.IsStarved() {
				starved++
			}
		}
	}
	return working > 0 && starved == working
}

// withWarmHead returns the paces, in which the head's rows are doubled, up to twice few. It does
// its first rows at about half of its later speed if it serves the start of fetchers meanwhile.
// That matters only if the other hosts starve.
func (j *Judge) withWarmHead() []Pace {
	if j.Stage > 0 || len(j.Plan.Fetchers) == 0 || !j.othersStarve() {
		return j.paces
	}

	paces := slices.Clone(j.paces)
	for thread := range j.Plan.Threads {
		p := &paces[j.Head*j.Plan.Threads+thread]
		p.Done = max(p.Done, 2*min(p.Done, j.few()))
	}
	return paces
}

// doubt returns by which share the predicted end may be wrong, since paces are short.
func (j *Judge) doubt(members []Pace) (share float64) {
	for _, p := range members {
		if j.Remote != nil && p.Left > 0 {
			share = max(share, leastPeriod.Seconds()/max(p.Busy, leastPeriod).Seconds())
		}
	}
	return share
}

func (j *Judge) remoteBytesASecond(members []Pace) (sum float64) {
	for m, isRemote := range j.Remote {
		if isRemote {
			sum += members[m].bytesASecond()
		}
	}
	return sum
}

// hasInput reports whether other hosts already have the input of most of their rows. They then wait
// only for their results to leave.
func (j *Judge) hasInput() bool {
	var own, all int
	for m, remote := range j.Remote {
		if remote {
			rows := j.Plan.Stages[j.Stage].RowsOf(m, j.Plan.Threads)
			own, all = own+rows.And(j.Plan.Stages[j.Stage-1].RowsOf(m, j.Plan.Threads)).Len(), all+rows.Len()
		}
	}
	return j.Of.Rearrange == nil && 10*own > 9*all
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

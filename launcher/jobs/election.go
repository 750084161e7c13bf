package jobs

import (
	"time"

	"halorun/internal/storage/lease"
	"halorun/internal/storage/web"
)

// The processes that run one command choose their head by the lease ROOT/.halorun.head.KEY. Unlike the job's
// record, it has a name that all of them know, and exists from before the first login until after the last
// machine is given back.
//
//	standing ──won──► starting ──ranks work──► working ──ended──► gone
//	                   ▲    └────────lost──┬──────┘                 ▲
//	                   └──won── deposed ◄──┘                        │
//	                               └──its successor works, or has ended the job
//
// The laws:
//
//   - At most one process holds the lease. A holder that was replaced finds that out before it commits.
//   - While a standby waits, the lease is never without a live holder for much longer than Candidate.Silence.
//   - A head that ends the job tells all waiting standbys before it removes checkpoints or the lease.
//   - A fault of one machine tells them nothing, so the job fails only when each of them has tried.
//   - A deposed head gives up only for a successor whose ranks work, or if nobody has taken its place: the job
//     has then ended or was removed, or the disk of the lease hangs.
//   - Only the loss of the lease ends a job. A full disk does not, and a hanging one only if a standby waits.

// election decides what one process does. It has neither a clock nor I/O; Head and waiter carry out its actions.
type election struct {
	state  state
	origin origin

	onDisk     bool
	hasStandby bool // one was seen

	silence time.Duration // after which this process replaces a head
	version string        // of the lease, at the latest look
	quiet   time.Duration // for which the looks have found that version
	yields  time.Duration // for which it still leaves the lease to other standbys
}

type state int

const (
	standing state = iota // as a standby
	starting              // it holds the lease, and no rank works yet
	working
	deposed // it has lost the lease to a successor, which may still fail to start
	gone
)

func (s state) leads() bool { return s == starting || s == working }

// origin is how a process has come to hold the lease.
type origin int

const (
	first  origin = iota // it has seen no other head
	handed               // the former head has left
	seized               // the processes of a former head may still run
)

type action int

const (
	contend      action = iota // for the lease, with lease.Take
	publishWork                // in the lease, for a deposed head
	stopAttempt                // at the job
	attemptAgain               // and keep the lease
	tellStandbys               // the outcome
	removeLease
	releaseLease // it stays as a sign that the job has not ended
)

type event interface{ apply(*election) []action }

// lookPause is the time between two looks at the lease.
func lookPause() time.Duration { return lease.Period / 2 }

// looked is a look at the lease, by a process that does not hold it.
type looked struct {
	version string // "" if there is no lease
	isFree  bool   // its holder has certainly stopped
	isOwn   bool   // it still describes this process; a successor replaces that only with its second write
	holder  Candidate
}

func (l looked) apply(e *election) []action {
	isRenewed := e.version != "" && l.version != e.version
	if l.version != e.version {
		e.version, e.quiet = l.version, 0
	} else {
		e.quiet += lookPause()
	}

	successorWorks := isRenewed && !l.isFree && !l.isOwn && !l.holder.Starting
	hasNoSuccessor := l.version == "" || (l.isOwn && l.isFree)
	if e.state == deposed && (hasNoSuccessor || successorWorks) {
		e.state = gone
		return nil
	}
	if e.yields > 0 {
		e.yields -= lookPause()
		return nil
	}
	// lease.Take waits for the rest of the silence.
	if l.version == "" || l.isFree || e.quiet+lease.Silence() >= max(e.silence, l.holder.Silence) {
		return []action{contend}
	}
	return nil
}

// won says that this process has taken the lease.
type won struct{ origin origin }

func (w won) apply(e *election) []action {
	e.state, e.origin = max(e.state, starting), w.origin // the lease may be lost as soon as it is taken
	return nil
}

type ranksWork struct{}

func (ranksWork) apply(e *election) []action {
	if e.state != starting {
		return nil
	}
	e.state = working
	return []action{publishWork}
}

type sawStandby struct{}

func (sawStandby) apply(e *election) []action {
	e.hasStandby = true
	return nil
}

// doubted says that the lease can neither be renewed nor read.
type doubted struct{}

func (doubted) apply(e *election) []action {
	if !e.onDisk || !e.hasStandby { // a head waits for a store before it commits
		return nil
	}
	return lost{}.apply(e)
}

type lost struct{}

func (lost) apply(e *election) []action {
	if !e.state.leads() {
		return nil
	}
	e.state = deposed
	return []action{stopAttempt}
}

// ended is the end of an attempt at the job.
type ended struct {
	Ending
	held time.Duration // for which this process has had the lease
}

func (end ended) apply(e *election) []action {
	before := e.state
	e.state = gone
	switch {
	case before == gone:
		return nil
	case before == deposed && end.Outcome != nil:
		return []action{releaseLease}
	case before == deposed || end.Replaced:
		e.state = deposed
		return []action{releaseLease} // in case nobody has taken it
	case end.Outcome != nil:
		return []action{tellStandbys, removeLease}
	case end.MayPass && before == starting && e.origin != first && end.held < web.LongestOutage:
		e.state = starting // its predecessor would have waited as long
		return []action{attemptAgain}
	case e.origin == seized && !end.Over:
		return []action{releaseLease}
	}
	return []action{removeLease}
}

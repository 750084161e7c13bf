package roster

import (
	"errors"
	"time"

	"halorun/comm"
	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
)

// Config describes a job when its first agents run.
type Config struct {
	Hosts     []Host
	Head      int   // this machine
	Placement []int // the host of each rank
	Threads   int   // of each rank
	Policy
	Judges

	// Recalls reports whether a lost host can be reached again. It may be nil.
	Recalls func(hostfiles.Host) bool
}

// Policy says when a rank or a host counts as lost, and how the job recovers.
type Policy struct {
	// StartTimeout is how long the job waits for ranks while none of them starts or attaches. Each rank adds 20 ms.
	StartTimeout    time.Duration
	SkipUnreachable bool          // continue without hosts that cannot be reached
	Heartbeat       time.Duration // how long a running host or rank may be silent
	MaxRestarts     int           // how often a rank may be replaced; 0: any loss ends the job
	RestartWindow   time.Duration // only restarts within this time count; 0: all
	RestartsInRow   bool          // only restarts without progress between them count; see Judges.Measure
	Shrink          bool          // continue without lost ranks instead of replacing them
	KeepSlots       bool          // continue without lost ranks that find no free slot
	FixedSize       bool          // replace lost ranks however crowded the hosts are, and add none when a lost host returns
	// OutageWait is how long a job that has lost all hosts waits for one, before a head without
	// slots takes over. If it is negative, that wait is over, and the head also takes over at the start.
	OutageWait time.Duration
}

// Judges tell the roster what only the launcher's caller knows of the work. Each may be nil.
type Judges struct {
	// Measure gets the latest results of a lost member and of all members. It returns how much of the job is
	// done, in any unit, and whether the lost member has finished any work.
	Measure func(lost []byte, all [][]byte) (done float64, worked bool)
	// Excused reports whether the loss of a member does not count against MaxRestarts, because the
	// work it did is to blame and will not be tried again. Several goroutines may call it, repeatedly.
	Excused func(member uint32) bool
	// Traffic counts the bytes that the caller has exchanged with a member.
	Traffic func(member uint32) comm.Stats
}

// Host is a host at the start. A head without Slots gets ranks only if no other host is left.
type Host struct {
	hostfiles.Host
	Machine string // the same for agents on one machine; "" if no agent runs
	Spare   bool
	Failed  bool // it was not reached
	Late    bool // its login goes on, and Reached will follow
}

const (
	// causeTime is how long an error that another failure may have caused waits for that failure.
	causeTime = 300 * time.Millisecond
	// exitTime is how long ranks may take to exit after all have finished.
	exitTime = 2 * time.Second
	// recentBeats is for how many heartbeat timeouts a fault counts as recent.
	recentBeats = 12
)

// Roster is the state of a job. It is not safe for concurrent use.
type Roster struct {
	config  Config
	hosts   hosts
	seats   seats
	epoch   epoch
	retries retries

	standstill standstill
	holdup     holdup
	apartSince time.Time // when a link failed, if the ranks have not been connected since
	rest       rest
	lastOutage mark // its end
	cutOff     cutOff

	suspects int // hosts that were set aside for what may be a fault of the work; see maySuspect

	held     bool  // planned epochs must wait, because the job is being suspended
	released bool  // all ranks have finished and may exit
	stopping bool  // the job ends; later messages only complete the results
	failure  error // the first error that no other failure caused

	now     time.Time // of this step
	actions []Action  // of this step
}

// New gives each rank a seat. The head is the first rank on this machine or else an extra member.
func New(c Config) *Roster {
	r := &Roster{config: c, hosts: newHosts(c)}
	for _, h := range c.Placement {
		r.seatFirst(r.hosts.all[h])
	}
	if r.seats.head == nil && r.hosts.head.running {
		r.seats.addHead(r.hosts.head, firstEpoch)
	}
	for i, h := range r.hosts.all {
		h.recall.asked = c.Hosts[i].Late && h.arrival == nil // a spare
	}
	return r
}

// Step returns the actions that follow from inputs, and from the time.
func (r *Roster) Step(now time.Time, inputs ...Input) []Action {
	r.now, r.actions = now, nil
	for _, in := range inputs {
		if in != nil {
			in.apply(r)
		}
	}
	if !r.stopping {
		r.advance()
	}
	return r.actions
}

// Deadline returns when Step must be called even if nothing happens, or the zero time.
func (r *Roster) Deadline() (first time.Time) {
	e := &r.epoch
	all := []time.Time{e.attachBy, e.endBy, e.verdictAt, e.linkBy, e.outage.until, r.hosts.gatherBy, r.hosts.parkAt, r.retries.proofBy}
	for _, h := range r.hosts.missed {
		if !r.postpones(h) {
			all = append(all, h.recall.at)
		}
	}
	for _, t := range all {
		if first.IsZero() || !t.IsZero() && t.Before(first) {
			first = t
		}
	}
	return first
}

// Committed says when the action Commit has ended. Ranks cannot exit before, and writing a large table takes long.
func (r *Roster) Committed(now time.Time) { r.epoch.endBy = now.Add(exitTime) }

// Recovering reports whether a member or a link is lost, and the next epoch has not begun.
func (r *Roster) Recovering() bool { return r.epoch.broken }

// Connected reports whether all members have joined the epoch.
func (r *Roster) Connected() bool { return !r.epoch.broken && r.epoch.allHave(joined) }

func (Begin) apply(r *Roster) {
	if len(r.seats.ranks()) == 0 && r.config.OutageWait < 0 {
		ranks := min(len(r.config.Placement), mostCrowded)
		if r.config.KeepSlots {
			ranks = 1
		}
		for range ranks {
			r.seats.add(r.hosts.head, r.seats.newRank(), r.config.Threads, firstEpoch).crowded = true
		}
	}
	if len(r.seats.ranks()) == 0 {
		r.failure = &StartError{Rank: AgentRank, Host: r.hosts.head.label, Err: errors.New("none of the hosts for ranks can be reached")}
		return
	}
	r.begin()
}

func (h Hold) apply(r *Roster) {
	r.held = bool(h)
	r.standstill.begin(r.now)
}

func (Stop) apply(r *Roster) {
	r.stopping = true
	for _, s := range r.seats.all {
		r.reportLoss(s, JobFailed, "the job ends") // no replacement was started
	}
	for _, h := range r.hosts.arriving {
		r.endArrival(h, ErrEnded)
	}
	for _, h := range r.hosts.departing {
		r.endDeparture(h)
	}
}

// advance takes the steps that are due.
func (r *Roster) advance() {
	e := &r.epoch
	r.passed(&r.hosts.gatherBy)
	if r.passed(&r.hosts.parkAt) && !r.isDecided() {
		r.parkLoaders()
	}
	if r.passed(&e.attachBy) {
		r.failUnattached()
	}
	if r.passed(&e.linkBy) {
		r.makeWay()
	}
	if r.passed(&e.verdictAt) {
		r.resolveStuck()
	}
	r.passed(&e.outage.until)
	if e.count[exited] > 0 && e.consequence == nil && !r.isDecided() && r.AwaitsVerdicts() {
		r.endEpoch(AgentRank, "a rank has ended before all hosts had joined")
	}
	if r.failure == nil && e.broken {
		r.replaceRanks()
	}
	r.recallHosts()
	if r.failure == nil && r.inOutage() { // a host that kept its agent may have been taken back just now
		r.enlistLate()
		r.replaceRanks()
	}
	r.passed(&r.retries.proofBy)
	if !r.isDecided() {
		r.pairRetries()
	}
	if r.failure == nil && e.consequence == nil && r.Connected() && (!r.held || r.AwaitsVerdicts()) {
		r.change()
	}
	switch late := r.passed(&e.endBy); {
	case r.failure != nil:
		r.do(End{r.failure})
	case e.broken:
	case r.released || e.consequence != nil:
		if late || e.allHave(exited) { // ranks that still run will be killed
			r.do(End{e.consequence})
		}
	case r.isComplete():
		r.released, e.endBy = true, r.now.Add(exitTime)
		r.do(Commit{})
		r.toAgents(&control.Release{})
	}
}

// change completes the changes that began this epoch, and begins an epoch for the next ones.
func (r *Roster) change() {
	r.completeArrivals()
	r.completeDepartures()
	// A process that has finished and exited cannot join another epoch.
	if r.isComplete() || r.epoch.count[exited] > 0 {
		return
	}
	r.retryTakeOver()
	arrived, unparked, departed := r.seatArrivals(), r.unpark(), r.advanceDepartures()
	if arrived || unparked || departed {
		r.begin()
	}
}

// isComplete reports whether the job may commit.
func (r *Roster) isComplete() bool { return r.epoch.allHave(finished) && !r.AwaitsVerdicts() }

// passed reports whether a deadline has passed, and then clears it.
func (r *Roster) passed(deadline *time.Time) bool {
	if deadline.IsZero() || r.now.Before(*deadline) {
		return false
	}
	*deadline = time.Time{}
	return true
}

// mark is a moment of the job.
type mark struct {
	at   time.Time
	done float64 // in the unit of Config.Measure
}

func (r *Roster) mark() mark {
	if r.config.Measure == nil { // a server advances with the time
		return mark{r.now, float64(r.now.Unix())}
	}
	done, _ := r.config.Measure(nil, r.epoch.results())
	return mark{r.now, done}
}

// isRecent reports whether a fault at some time may have had the same cause as one now.
func (r *Roster) isRecent(t time.Time) bool { return r.now.Sub(t) < recentBeats*r.config.Heartbeat }

// isDecided reports whether losses and failures no longer change how the job ends.
func (r *Roster) isDecided() bool { return r.stopping || r.released || r.failure != nil }

func (r *Roster) do(a Action) { r.actions = append(r.actions, a) }

func (r *Roster) toAgents(m control.Message) {
	for _, h := range r.hosts.running {
		r.do(Send{h.id, m})
	}
}

// hostEvent reports a planned change of a host.
func (r *Roster) hostEvent(kind Kind, h *host, what, action string) {
	r.do(Event{Time: r.now, Kind: kind, Rank: AgentRank, Host: h.Name, What: "host " + h.Name + " " + what, Action: action})
}

// hostFailure reports what follows from the error of a host.
func (r *Roster) hostFailure(kind Kind, h *host, err error, action string) {
	r.do(Event{Time: r.now, Kind: kind, Cause: causeOf(err), Rank: AgentRank, Host: h.Name, What: err.Error(), Words: notice.TextOf(err), Action: action})
}

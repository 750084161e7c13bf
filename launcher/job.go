package launcher

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"halorun/launcher/control"
)

// job is the state of a job, as the launcher knows it from the agents' messages.
//
//	job.go      the main loop, and the end of the job
//	messages.go messages from agents
//	epoch.go    the members of an epoch, and their loss
//	replace.go  replacements for lost ranks, and their hosts
//	stuck.go    ranks that cannot reach each other
//	changes.go  hosts that join (arrive.go) and leave (depart.go) on purpose
type job struct {
	*launch
	*crew
	result *Result

	seats    []*seat
	members  map[uint32]*member // all that ever existed, by ID
	nextID   uint32
	nextRank int

	epoch   uint32
	current []*member         // the members of this epoch, by rank number
	put     map[string][]byte // by the ranks that wait at the fence
	linked  bool              // all ranks of a planned epoch are connected to each other
	broken  bool              // a rank of this epoch is lost
	// How many members of this epoch have reached each step.
	atFence, joined, finished, exited int
	released                          bool   // all ranks have finished and may exit
	stopping                          bool   // the launcher is ending the ranks
	headPID                           int    // the head's process, while it may run
	shrink                            int    // how often ranks must halve the height of their tiles
	shrunk                            uint32 // the last epoch in which shrink grew

	exitTimeout <-chan time.Time // fires when ranks have had enough time to exit
	starting    *time.Timer

	failure      error            // the first error that no other failure caused
	consequence  error            // the first error that another failure may have caused
	causeTimeout <-chan time.Time // fires when that failure should have been reported

	replacing
	stuck
	changes
	reaping sync.WaitGroup // of lost agents and unfinished connections
	serving sync.WaitGroup // the calls of Config.Serve

	pause *pausing // while the job is being suspended
}

// seat is a rank of the job, or its source and sink. Its member changes when a process is replaced.
type seat struct {
	*RankResult
	arrival *arrival  // until its first member has joined a running job
	member  *member   // nil while the seat is vacant
	dropped bool      // permanently: other ranks do its work
	lost    *loss     // a loss from which the job has not recovered yet
	losses  []counted // see restarts
}

// member is one rank process, as the launcher knows it.
type member struct {
	id      uint32
	seat    *seat
	first   uint32 // its first epoch
	numbers []int  // its rank number in each epoch, starting with first
	agent   *agentProcess
	result  []byte // the latest that it reported
	link    *Link  // nil without Config.Serve

	attached, atFence, joined, finished, exited bool
	leaving, drained                            bool // it must hand over its work; it has done so
}

// number returns the member's rank number in its latest epoch.
func (m *member) number() int { return m.numbers[len(m.numbers)-1] }

// newJob assigns the ranks to the agents, except ranks on hosts that were not reached. The head is
// the first rank on this machine or, if there is none, an extra member.
func newJob(l *launch, c *crew, result *Result) *job {
	j := &job{launch: l, crew: c, result: result, members: make(map[uint32]*member)}
	j.replacing.init(c.failed)
	j.changes.init()
	for _, h := range l.config.Placement {
		host, a := l.config.Hosts[h].Name, c.of[h]
		switch {
		case a != nil:
			host = a.label
		case l.config.SkipUnreachable:
			continue
		}
		j.newSeat(a, host)
	}
	if c.head == nil {
		return j
	}
	if j.findHeadSeat() == nil {
		s := &seat{RankResult: &RankResult{Rank: HeadRank, Host: c.head.label}}
		j.seats = append(j.seats, s)
		j.fill(s, c.head)
	}
	return j
}

// newSeat adds a rank, whose member a will start.
func (j *job) newSeat(a *agentProcess, host string) *seat {
	s := &seat{RankResult: &RankResult{Rank: j.nextRank, Host: host, Threads: j.config.Threads}}
	j.nextRank++
	j.seats = append(j.seats, s)
	j.fill(s, a)
	return s
}

// drop gives up the seat of a member that was arriving or leaving. Its work is not to blame.
func (j *job) drop(s *seat) {
	j.vacate(s, errStopped)
	s.dropped = true
}

// vacate removes the member, which is lost because of err, from its seat.
func (j *job) vacate(s *seat, err error) {
	if a := s.member.agent; a != nil {
		a.links.close(s.member.id, err)
	}
	s.Lost = append(s.Lost, Lost{s.member.id, s.member.first, s.member.numbers, s.member.result})
	s.member, s.Result = nil, nil
}

// fill gives a seat a new member, which a will start.
func (j *job) fill(s *seat, a *agentProcess) {
	m := &member{id: j.nextID, seat: s, agent: a, first: j.epoch + 1}
	j.nextID++
	j.members[m.id] = m
	s.member, s.Member = m, m.id
	s.PID, s.CPUs, s.Status, s.Signal = 0, nil, 0, 0
	if a != nil {
		s.Host = a.label
	}
}

// findHeadSeat returns the seat that reads INPUT and writes OUTPUT: the first on this machine.
func (j *job) findHeadSeat() *seat {
	i := slices.IndexFunc(j.seats, func(s *seat) bool { return s.Rank == HeadRank || s.member != nil && s.member.agent == j.head })
	if i < 0 {
		return nil
	}
	return j.seats[i]
}

func (j *job) toAgents(m control.Message) {
	for _, a := range j.agents {
		a.out.post(m)
	}
}

// follow starts the ranks and handles the agents' messages until the job is done or has failed.
func (j *job) follow(ctx context.Context) error {
	if !slices.ContainsFunc(j.seats, func(s *seat) bool { return s.Rank != HeadRank }) {
		return &StartError{Rank: AgentRank, Host: j.head.label, Err: errors.New("none of the hosts for ranks can be reached")}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	j.starting = time.NewTimer(time.Hour)
	defer j.starting.Stop()
	j.headSeat = j.findHeadSeat()
	j.begin(ctx)
	for {
		select {
		case <-ctx.Done():
			if j.released && j.consequence == nil && j.config.Commit != nil {
				return nil // the ranks have already finished
			}
			return context.Cause(ctx)
		case <-j.starting.C:
			j.failUnattached(ctx)
		case <-j.causeTimeout:
			return j.consequence
		case <-j.exitTimeout:
			return nil // the job is done; ranks that still run will be killed
		case stopped := <-j.config.Suspend:
			j.suspend(stopped)
		case <-j.pause.timeout():
			j.awaitResume(ctx)
		case w := <-j.reachResults:
			j.hostReached(ctx, w)
		case o := <-j.nextOrder():
			j.obey(ctx, o)
		case c := <-j.connected:
			j.hostConnected(ctx, c)
		case <-j.hurry:
			j.makeWay(ctx)
		case <-j.others:
			j.others = nil
		case <-j.verdict:
			j.resolveStuck(ctx)
		case e := <-j.events:
			if e.message == nil {
				j.agentGone(ctx, e.from, nil)
			} else if err := j.handle(ctx, e); err != nil {
				j.agentGone(ctx, e.from, err)
			}
		}
		if ended, err := j.advance(ctx); ended {
			return err
		}
	}
}

// advance takes the steps that are due after an event. It reports whether the job has ended, and
// its error.
func (j *job) advance(ctx context.Context) (ended bool, err error) {
	if j.failure == nil && j.broken {
		j.replaceRanks(ctx)
	}
	if j.atFence == len(j.current) {
		j.toAgents(&control.Table{Epoch: j.epoch, Values: j.put})
		j.resetFence()
	}
	j.pauseIfDue(ctx)
	j.changeIfDue(ctx) // also those that have waited for the end of a suspension
	switch size := len(j.current); {
	case j.failure != nil:
		return true, j.failure
	case j.broken:
	case j.exited == size && (j.released || j.consequence != nil):
		return true, j.consequence
	case j.consequence != nil && j.causeTimeout == nil:
		j.causeTimeout = time.After(causeTime)
	case j.finished == size && !j.released:
		if f := j.config.Commit; f != nil && j.consequence == nil {
			if err := f(); err != nil {
				return true, err
			}
		}
		j.released = true
		j.toAgents(&control.Release{})
		j.exitTimeout = time.After(exitTime)
	}
	return false, nil
}

// startTime is how long members may take to attach.
func (j *job) startTime() time.Duration {
	if t := j.config.StartTimeout; t != 0 {
		return t
	}
	return 10*time.Second + time.Duration(len(j.current))*20*time.Millisecond
}

// finish ends the agents and their ranks, and handles their last messages.
func (j *job) finish(ctx context.Context) {
	j.stopping = true
	for _, s := range j.seats {
		j.reportLoss(ctx, s, JobFailed, "the job ends") // no replacement was started
	}
	limit, cancel := context.WithTimeout(context.Background(), stopTime)
	defer cancel()
	j.agents = append(j.agents, j.lateAgents()...)
	j.toAgents(&control.Stop{})
	j.drainEvents(ctx, limit)
	for i := range j.result.Hosts {
		for _, a := range j.agents {
			if h := &j.result.Hosts[i]; a.host == h.Host {
				h.ClockSkew = a.clockSkew()
			}
		}
	}
	j.awaitAgents(limit)
	for _, m := range j.members {
		if m.agent != nil {
			m.agent.links.close(m.id, errStopped)
		}
	}
	waitBriefly(&j.serving)
	j.endChanges()
	j.summarize()
	j.reporter.close(ctx, limit)
}

// drainEvents handles messages until all agents have closed their streams. Agents that have not
// done so when limit ends are killed.
func (j *job) drainEvents(ctx, limit context.Context) {
	printing := limit
	if ctx.Err() != nil {
		printing = ctx // do not wait for lines that nobody reads
	}
	running := make(map[*agentProcess]bool)
	for _, a := range j.agents {
		running[a] = true
	}
	kill, abandon := limit.Done(), (<-chan time.Time)(nil)
	for len(running) > 0 {
		select {
		case e := <-j.events:
			if e.message == nil {
				delete(running, e.from)
			} else {
				_ = j.handle(printing, e) // the job has ended, so an error changes nothing
			}
		case <-kill:
			kill, abandon = nil, time.After(lastTime)
			for a := range running {
				a.kill()
			}
		case <-abandon:
			return // an agent that ignores SIGKILL waits for a disk
		}
	}
}

// awaitAgents waits until the agents' processes have ended.
func (j *job) awaitAgents(limit context.Context) {
	// An agent may close its stream before its process ends.
	defer context.AfterFunc(limit, func() {
		for _, a := range j.agents {
			a.kill()
		}
	})()
	for _, a := range j.agents {
		if a.hasEnded() {
			a.wait()
		}
	}
	waitBriefly(&j.reaping)
}

// waitBriefly waits for goroutines that end soon, unless a disk hangs.
func waitBriefly(g *sync.WaitGroup) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		g.Wait()
	}()
	select {
	case <-ended:
	case <-time.After(lastTime):
	}
}

// summarize adds the seats to the result.
func (j *job) summarize() {
	j.result.Epochs, j.result.Ranks = max(int(j.epoch), 1), nil
	for _, s := range j.seats {
		if s.lost != nil {
			s.LostSeconds += time.Since(s.lost.at).Seconds()
		}
		if s.Result == nil && s.member != nil {
			s.Result = s.member.result // it ended without sending a final result
		}
		if s.Rank == HeadRank {
			j.result.Head = s.RankResult
		} else {
			j.result.Ranks = append(j.result.Ranks, *s.RankResult)
		}
		j.result.Restarts += s.Restarts
	}
}

// failUnattached reports members that did not attach in time.
func (j *job) failUnattached(ctx context.Context) {
	for _, m := range j.current {
		if m.attached || j.broken && m.seat.member != m {
			continue
		}
		j.notStarted(ctx, m, &NoAnswer{j.startTime()})
	}
}

func (j *job) event(ctx context.Context, e Event) {
	j.publish()
	j.result.Events = append(j.result.Events, e)
	if j.config.Events != nil {
		j.reporter.report(ctx, func() { j.config.Events(e) })
	}
}

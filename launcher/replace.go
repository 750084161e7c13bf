package launcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"halorun/launcher/control"
)

// replacing is the state needed to replace lost members.
type replacing struct {
	headSeat      *seat                  // has INPUT and OUTPUT open, so it stays on this machine
	evicted       map[*agentProcess]bool // gets no lost ranks: other hosts may not reach it
	unstarted     map[*agentProcess]int  // how many members failed to start there in a row
	down          []bool                 // by index of hosts: lost or unusable
	hadAgent      map[int]bool           // by index of hosts: an agent was lost there
	trying        map[int]bool           // hosts that are being connected to, and thisHost
	localFailures int                    // how often in a row the local agent failed to start
	reachResults  chan reachResult
}

// reachResult is the outcome of an attempt to reach a host.
type reachResult struct {
	host  int // index of hosts, or thisHost
	agent *agentProcess
	err   error
}

const thisHost = -1

func (r *replacing) init(down []bool) {
	r.evicted, r.unstarted = make(map[*agentProcess]bool), make(map[*agentProcess]int)
	r.down, r.hadAgent, r.trying = slices.Clone(down), make(map[int]bool), make(map[int]bool)
	r.reachResults = make(chan reachResult, MaxRanks+1) // so that no sender blocks
}

// errExited is why a member is lost whose process ended after its work, before another epoch began.
var errExited = errors.New("its process has ended")

// isUnfit reports whether a host should get ranks only if no other host is left, because members do
// not start or stay there.
func (j *job) isUnfit(a *agentProcess) bool {
	return j.evicted[a] || j.departures[a] != nil || j.unstarted[a] > 1
}

// agentGone handles the loss of an agent and all its ranks. why is set if the agent sent an invalid
// message.
func (j *job) agentGone(ctx context.Context, a *agentProcess, why error) {
	i := slices.Index(j.agents, a)
	if i < 0 {
		return
	}
	j.agents = slices.Delete(slices.Clone(j.agents), i, i+1)
	if why == nil && errors.Is(a.in.broken, control.ErrProtocol) {
		why = a.in.broken
	}
	err := j.lostAgent(a, why)
	// Its ranks end as well: the kernel kills them here, and on another host the end of the stream
	// does.
	j.reap(a)
	for h, of := range j.of {
		if of == a {
			j.of[h], j.hadAgent[h] = nil, true
			j.down[h] = a.silent.Load() || why != nil || a.offered || j.departures[a] != nil
		}
	}
	if a == j.head {
		j.head = nil
	}
	delete(j.pauseWaiting(), a)
	expected := j.departures[a] != nil
	if i := slices.IndexFunc(j.arrivals, func(o *arrival) bool { return o.agent == a }); i >= 0 {
		expected = expected || j.arrivals[i].fresh
		j.refuse(ctx, j.arrivals[i], err)
	}
	lost := false
	for _, s := range j.seats {
		if s.member != nil && s.member.agent == a {
			lost = true
			j.lose(ctx, s.member, err)
		}
	}
	for _, m := range j.current {
		if j.released && m.agent == a && !m.exited { // it ended after its work was done
			m.exited = true
			j.exited++
		}
	}
	if expected {
		return
	}
	if !lost && !j.stopping && !j.released && j.failure == nil {
		// A spare host, or a host whose ranks have moved to other hosts.
		j.event(ctx, Event{Time: time.Now(), Kind: AgentLost, Cause: err.Cause, Rank: AgentRank, Host: a.label, What: err.Error(), Action: "no rank was running there"})
	}
	if j.config.MaxRestarts == 0 && j.failure == nil && !j.released {
		j.failure = err
	}
}

// reap ends an agent that is no longer needed.
func (j *job) reap(a *agentProcess) {
	a.kill()
	j.reaping.Go(func() {
		<-a.done
		a.wait()
	})
}

// lostAgent returns the error that says how an agent was lost.
func (j *job) lostAgent(a *agentProcess, why error) *RankDied {
	cause, how := j.howLost(a, why)
	return &RankDied{Rank: AgentRank, Host: a.label, Cause: cause, How: how}
}

// howLost returns why an agent was lost, for programs and for people.
func (j *job) howLost(a *agentProcess, why error) (cause Cause, how string) {
	switch {
	case why != nil:
		return Nonsense, fmt.Sprintf("is lost: its agent sent an invalid message: %v", why)
	case a.silent.Load() && a.local:
		return Silent, fmt.Sprintf("is lost: no sign of life from its agent for %v", j.config.Heartbeat)
	case a.silent.Load():
		return Silent, fmt.Sprintf("is lost: no sign of life for %v (the host or the network is down or frozen)", j.config.Heartbeat)
	}
	// Its stream has ended, so the process ends soon. Its exit status gives the best reason.
	ended := make(chan exit, 1)
	go func() { ended <- a.program.Wait() }()
	select {
	case e := <-ended:
		how := howEnded(e.status, e.signal)
		switch {
		case a.local:
			return causeOfEnd(e.signal), "is lost: its agent " + how
		case e.status == sshFailed:
			return Unconnected, withLast(errors.New("is lost: its agent was killed, or the connection broke"), a.stderr.text()).Error()
		case e.signal != 0:
			return Unconnected, "is lost: ssh to its agent " + how
		}
		return Exited, "is lost: its agent " + how
	case <-time.After(killTime):
		return Unconnected, "is lost: its agent closed the connection"
	}
}

// replaceRanks finds new members for vacant seats, and begins an epoch when every seat has one.
func (j *job) replaceRanks(ctx context.Context) {
	for _, s := range j.seats {
		// A process that has finished and exited has lost its data.
		switch {
		case s.member == nil || !s.member.exited:
		case s.arrival != nil:
			j.refuse(ctx, s.arrival, errExited)
		default:
			j.vacate(s, errExited)
		}
	}
	ready := true
	for _, s := range j.seats {
		if s.member != nil || s.dropped {
			continue
		}
		if j.config.Shrink && s != j.headSeat && j.hasOtherRanks(s) {
			s.dropped = true
			j.reportLoss(ctx, s, RankDropped, "the other ranks take over its rows")
			continue
		}
		a, host := j.place(s)
		switch {
		case a != nil:
			j.fill(s, a)
		case host != noHost:
			ready = false
			j.reach(ctx, host)
		case len(j.trying) == 0:
			j.failure = &StartError{Rank: s.Rank, Host: s.Host, Err: errors.New("no host is left to take over its work")}
			if s.lost != nil {
				j.failure = s.lost.err
			}
			j.reportLoss(ctx, s, JobFailed, "no host is left to take over its work")
			return
		default:
			ready = false
		}
	}
	if !ready || len(j.trying) > 0 {
		return
	}
	for _, s := range j.seats {
		if s.lost != nil && s.member != nil {
			action := fmt.Sprintf("a new process on host %s takes over", s.Host)
			if died, ok := errors.AsType[*RankDied](s.lost.err); ok && died.Rank != s.Rank {
				action += " " + rankLabel(s.Rank) // the error names a host or another rank
			}
			if j.shrunk == j.epoch {
				action += ", with smaller tiles to save memory"
			}
			j.reportLoss(ctx, s, RankReplaced, action)
		}
	}
	j.begin(ctx)
}

// hasOtherRanks reports whether there are running ranks besides s.
func (j *job) hasOtherRanks(s *seat) bool {
	return slices.ContainsFunc(j.seats, func(o *seat) bool { return o != s && j.stays(o) })
}

// reportLoss sends one event about a seat's loss and what the launcher did about it.
func (j *job) reportLoss(ctx context.Context, s *seat, kind Kind, action string) {
	if l := s.lost; l != nil && !l.told {
		l.told = true
		j.event(ctx, Event{
			Time: l.at, Kind: kind, Cause: causeOf(l.err), Member: l.member, Rank: s.Rank, Host: l.host, What: l.err.Error(), Action: action,
		})
	}
}

const noHost = -2

// place returns the agent that should start a seat's new member, or a host to connect to first. It
// prefers the seat's previous host, then a free slot on a connected host, on a connected spare
// host, and on other hosts. Without a free slot it takes the host with the fewest ranks per slot.
func (j *job) place(s *seat) (*agentProcess, int) {
	before := j.members[s.Member].agent
	switch here := before.local; {
	case here && j.head == nil:
		return nil, thisHost
	case s == j.headSeat || here && !j.isUnfit(j.head):
		return j.head, noHost
	}
	if slices.Contains(j.agents, before) && !j.isUnfit(before) {
		return before, noHost
	}
	for h, host := range j.hosts {
		if j.of[h] == nil && !j.down[h] && !j.isUnfit(before) && SameHost(host, before.host) {
			return nil, h
		}
	}
	best, isFree := j.leastLoaded()
	if isFree {
		return best, noHost
	}
	for h := range j.hosts {
		if j.of[h] == nil && !j.down[h] && !j.isLocal[h] {
			return nil, h
		}
	}
	return best, noHost
}

// leastLoaded returns the agent that is best suited for another rank, and whether it has a free
// slot. The agent is nil if there is none.
func (j *job) leastLoaded() (best *agentProcess, isFree bool) {
	load := make(map[*agentProcess]int)
	for _, o := range j.seats {
		if o.member != nil && o.Rank != HeadRank {
			load[o.member.agent]++
		}
	}
	slots, spare := make(map[*agentProcess]int), make(map[*agentProcess]bool)
	for h, a := range j.of {
		if a != nil {
			slots[a] += max(1, j.hosts[h].Slots)
			spare[a] = slices.Contains(j.config.Spares, h)
		}
	}
	const (
		free = iota
		freeSpare
		full
		idle // this machine, if no ranks were placed on it
		unfit
	)
	tier := func(a *agentProcess) int {
		switch {
		case j.isUnfit(a):
			return unfit
		case slots[a] == 0:
			return idle
		case load[a] >= slots[a]:
			return full
		case spare[a]:
			return freeSpare
		}
		return free
	}
	for _, a := range j.agents {
		better := func(b *agentProcess) bool { // a has fewer ranks per slot than b
			return cmp.Or(tier(a)-tier(b), (load[a]+1)*max(1, slots[b])-(load[b]+1)*max(1, slots[a])) < 0
		}
		if !j.evicted[a] && (best == nil || better(best)) {
			best = a
		}
	}
	return best, best != nil && tier(best) <= freeSpare
}

// reach connects to a host in the background, unless that is already under way.
func (j *job) reach(ctx context.Context, host int) {
	if j.trying[host] {
		return
	}
	j.trying[host] = true
	hosts := slices.Clone(j.hosts)
	j.reaping.Go(func() {
		var w reachResult
		if host == thisHost {
			w.agent, w.err = j.launch.local(ctx, j.here)
		} else {
			w.agent, w.err = j.launch.remote(ctx, hosts[host], nil)
		}
		w.host = host
		j.reachResults <- w
	})
}

// hostReached handles the outcome of an attempt to reach a host.
func (j *job) hostReached(ctx context.Context, w reachResult) {
	delete(j.trying, w.host)
	if w.err == nil {
		w.err = j.checkAlive(w.agent)
	}
	switch {
	case w.host == thisHost && w.err != nil:
		if j.localFailures++; j.localFailures > j.config.MaxRestarts {
			j.failure = w.err
			return
		}
		j.event(ctx, Event{Time: time.Now(), Kind: HostUnreached, Cause: NotStarted, Rank: AgentRank, Host: j.hereLabel, What: w.err.Error(), Action: "trying again"})
	case w.host == thisHost:
		j.localFailures = 0
		w.agent.label = j.hereLabel
		j.head = w.agent
		j.agents = append(slices.Clone(j.agents), w.agent)
		for h := range j.of {
			if j.isLocal[h] {
				j.of[h] = w.agent
			}
		}
	case w.err != nil:
		j.down[w.host] = true
		j.event(ctx, Event{
			Time: time.Now(), Kind: HostUnreached, Cause: NotStarted, Rank: AgentRank, Host: j.hosts[w.host].Name,
			What: w.err.Error(), Action: "trying another host",
		})
	default:
		j.adopt(w.host, w.agent)
	}
}

// checkAlive returns an error if a new agent has already ended.
func (j *job) checkAlive(a *agentProcess) error {
	if !a.hasEnded() {
		return nil
	}
	defer j.reap(a)
	return j.lostAgent(a, nil)
}

// adopt makes a the agent of a host. It gets the label of other agents on the same machine.
func (j *job) adopt(host int, a *agentProcess) {
	j.of[host], j.agents = a, append(slices.Clone(j.agents), a)
	for _, o := range j.agents {
		if o.machine.ID == a.machine.ID {
			a.label = o.label
		}
	}
}

// lateAgents returns agents that started after the job had ended.
func (j *job) lateAgents() []*agentProcess {
	var late []*agentProcess
	limit := time.After(stopTime)
	for len(j.trying) > 0 {
		select {
		case w := <-j.reachResults: // soon, since their context has ended
			delete(j.trying, w.host)
			if w.agent != nil {
				late = append(late, w.agent)
			}
		case <-limit:
			return late
		}
	}
	return late
}

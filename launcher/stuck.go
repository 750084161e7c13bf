package launcher

import (
	"context"
	"errors"
	"slices"
	"time"

	"halorun/launcher/control"
)

// stuck collects complaints of ranks that cannot reach other ranks. Most often the reason is a lost
// process, which will be reported soon. Otherwise two hosts can reach this one but not each other.
// Then one of them is given up, because the next epoch would fail as well.
type stuck struct {
	complaints []complaint
	verdict    <-chan time.Time
}

type complaint struct {
	by, about *member
	message   *control.Stuck
	heard     [2]uint64 // messages from both agents so far
}

func (s *stuck) reset() { *s = stuck{} }

// addComplaint adds a complaint. More may follow before resolveStuck decides.
func (j *job) addComplaint(m *member, s *control.Stuck) {
	c := complaint{by: m, message: s}
	if s.Rank >= 0 && s.Rank < len(j.current) {
		c.about = j.current[s.Rank]
		c.heard = [2]uint64{c.by.agent.in.heard.Load(), c.about.agent.in.heard.Load()}
	}
	j.complaints = append(j.complaints, c)
	if j.verdict == nil {
		j.verdict = time.After(causeTime)
	}
}

// relevantComplaints leaves out complaints about closed connections, unless all are: a stuck
// rank closes its own connections, and its peers then complain.
func (s *stuck) relevantComplaints() []complaint {
	relevant := slices.DeleteFunc(slices.Clone(s.complaints), func(c complaint) bool { return c.message.Closed })
	if len(relevant) == 0 {
		return s.complaints
	}
	return relevant
}

// resolveStuck decides about the complaints, once both hosts of the first one have proved that they
// are alive.
func (j *job) resolveStuck(ctx context.Context) {
	j.verdict = nil
	if j.broken || len(j.complaints) == 0 {
		return
	}
	first := j.relevantComplaints()[0]
	s := first.by.seat
	failed := &RankFailed{Rank: s.Rank, Host: s.Host, Status: first.message.Status, Message: first.message.Message}
	for _, m := range []*member{first.by, first.about} {
		if m != nil && m.seat.arrival != nil {
			j.refuse(ctx, m.seat.arrival, errors.New(failed.Message))
			return
		}
	}
	if j.config.MaxRestarts == 0 || first.about == nil || j.epoch == firstEpoch && j.joined < len(j.current) {
		// The ranks have never been connected: users must correct the network first.
		j.failed(ctx, first.by, failed, false)
		return
	}
	alive := func(a *agentProcess, heard uint64) bool { return a.in.heard.Load() >= heard+2 }
	if !alive(first.by.agent, first.heard[0]) || !alive(first.about.agent, first.heard[1]) {
		j.verdict = time.After(causeTime / 3)
		return
	}
	out := j.leastConnected()
	err := &RankDied{
		Rank: out.seat.Rank, Host: out.seat.Host, Cause: Isolated,
		How: "was given up: it cannot exchange data with other ranks (" + first.message.Message + ")",
	}
	if out.agent == j.head {
		j.lose(ctx, out, err) // both ranks are on this machine
		return
	}
	j.evicted[out.agent] = true
	for h, a := range j.of {
		j.down[h] = j.down[h] || a == out.agent
	}
	for _, m := range j.current {
		if m.agent == out.agent {
			j.lose(ctx, m, err)
		}
	}
}

// leastConnected returns a member on the host that has trouble with the most other hosts. It
// prefers other hosts to this machine, and then the highest rank number.
func (j *job) leastConnected() *member {
	trouble := make(map[*agentProcess]map[*agentProcess]bool)
	add := func(a, b *agentProcess) {
		if trouble[a] == nil {
			trouble[a] = make(map[*agentProcess]bool)
		}
		trouble[a][b] = true
	}
	for _, c := range j.relevantComplaints() {
		if c.about != nil {
			add(c.by.agent, c.about.agent)
			add(c.about.agent, c.by.agent)
		}
	}
	var worst *member
	worse := func(a, b *member) bool {
		switch here, there := a.agent == j.head, b.agent == j.head; {
		case here != there:
			return there
		case len(trouble[a.agent]) != len(trouble[b.agent]):
			return len(trouble[a.agent]) > len(trouble[b.agent])
		}
		return a.number() > b.number()
	}
	for _, m := range j.current {
		if trouble[m.agent] != nil && (worst == nil || worse(m, worst)) {
			worst = m
		}
	}
	return worst
}

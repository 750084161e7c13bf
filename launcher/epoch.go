package launcher

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"halorun/launcher/control"
)

// firstEpoch is the number of a job's first epoch.
const firstEpoch = 1

// begin starts an epoch with the members in the seats and a new key, and tells the agents.
func (j *job) begin(ctx context.Context) {
	planned := j.epoch >= firstEpoch && !j.broken
	j.epoch++
	if h := j.headSeat; j.epoch > firstEpoch && h.member.first == j.epoch {
		j.headLost()
	}
	j.broken, j.atFence, j.joined, j.finished, j.exited = false, 0, 0, 0, 0
	j.consequence, j.causeTimeout, j.put = nil, nil, make(map[string][]byte)
	j.stuck.reset()
	j.current, j.linked, j.hurry = nil, false, nil
	var hosts []string
	size, head, leaving := 0, 0, 0
	for _, s := range j.seatsInOrder() {
		m := s.member
		if m.leaving {
			leaving++
		}
		m.atFence, m.joined, m.finished, m.exited = false, false, false, false
		m.numbers = append(m.numbers, len(j.current))
		j.current, hosts = append(j.current, m), append(hosts, s.Host)
		if s.Rank != HeadRank {
			size++
		}
		if s == j.headSeat {
			head = m.number()
		}
	}
	c := j.config
	key := make([]byte, 32)
	rand.Read(key) // never fails
	for _, a := range j.agents {
		s := &control.Start{
			Job: c.Job, Epoch: j.epoch, Hosts: hosts, Size: size, Head: head, Shrink: j.shrink, Leaving: leaving, Planned: planned,
			Threads: c.Threads, Key: key, Spec: c.Spec, Args: c.RankArgs, Env: c.Env, Dir: c.Dir, Bind: c.Bind, NoticeURL: c.NoticeURL,
		}
		for _, m := range j.current {
			if m.agent == a {
				if c.Serve != nil && m.first == j.epoch {
					m.link = a.links.open(m.id, a.conn)
				}
				s.Ranks = append(s.Ranks, control.Assigned{Rank: m.number(), Member: m.id})
			}
		}
		// Drained members take part in the previous epoch until all have changed over.
		if len(s.Ranks) > 0 || j.departures[a] == nil {
			a.out.post(s)
		}
	}
	j.starting.Reset(j.startTime())
	j.publish()
}

// seatsInOrder returns the seats with members: ranks that stay, ranks that leave, and a head that is
// not a rank.
func (j *job) seatsInOrder() []*seat {
	var staying, leaving, head []*seat
	for _, s := range j.seats {
		switch {
		case s.member == nil:
		case s.Rank == HeadRank:
			head = append(head, s)
		case s.member.leaving:
			leaving = append(leaving, s)
		default:
			staying = append(staying, s)
		}
	}
	return slices.Concat(staying, leaving, head)
}

// headLost calls Config.HeadLost once the old head's process has ended. Its agent may have ended
// before it.
func (j *job) headLost() {
	if j.headPID > 0 {
		awaitEnd(j.headPID, killTime)
	}
	j.headPID = 0
	if f := j.config.HeadLost; f != nil {
		f()
	}
}

// loss describes how a seat lost its member.
type loss struct {
	at     time.Time
	member uint32
	host   string
	err    error
	told   bool // an event has been sent
}

// lose handles the loss of a member, which ends the epoch.
func (j *job) lose(ctx context.Context, m *member, err error) {
	s := m.seat
	if j.stopping || j.released || j.failure != nil || s.member != m {
		return
	}
	if m.first > j.epoch {
		s.member = nil // its process has not been started
		return
	}
	if s.arrival != nil {
		j.refuse(ctx, s.arrival, err)
		return
	}
	if m.leaving || j.departures[m.agent] != nil && j.hasRanksBesides(m.agent) {
		j.drop(s)
		j.breakEpoch(m, howOf(err))
		if !m.drained {
			s.lost = &loss{at: time.Now(), member: m.id, host: s.Host, err: err}
			j.reportLoss(ctx, s, RankDropped, "the other ranks compute what it has not handed over")
		}
		return
	}
	if j.config.MaxRestarts == 0 || j.restarts(s) >= j.config.MaxRestarts && !j.excused(m.id) {
		if j.config.MaxRestarts > 0 {
			err = &tooOften{err, s.Rank, j.restarts(s)}
		}
		j.failed(ctx, m, err, false)
		return
	}
	j.vacate(s, err)
	s.Restarts++
	at := time.Now()
	s.losses = append(s.losses, counted{m.id, at})
	if s.lost != nil {
		s.LostSeconds += at.Sub(s.lost.at).Seconds() // the earlier loss was still open
	}
	s.lost = &loss{at: at, member: m.id, host: s.Host, err: err}
	j.breakEpoch(m, howOf(err))
}

// counted is a loss that may count against MaxRestarts.
type counted struct {
	member uint32
	at     time.Time
}

// restarts returns how many losses of a seat count against MaxRestarts.
func (j *job) restarts(s *seat) (n int) {
	if within := j.config.RestartWindow; within > 0 {
		s.losses = slices.DeleteFunc(s.losses, func(l counted) bool { return time.Since(l.at) >= within })
	}
	for _, l := range s.losses {
		if !j.excused(l.member) {
			n++
		}
	}
	return n
}

func (j *job) excused(member uint32) bool { return j.config.Excused != nil && j.config.Excused(member) }

// breakEpoch ends the epoch because m is lost. It tells the ranks once: after that they wait for
// the next epoch.
func (j *job) breakEpoch(m *member, why string) {
	if !j.broken {
		j.broken = true
		j.toAgents(&control.Gone{Epoch: j.epoch, Rank: m.number(), Why: why})
	}
}

// recovered notes that all ranks are connected again.
func (j *job) recovered() {
	for _, s := range j.seats {
		if s.lost != nil {
			s.LostSeconds += time.Since(s.lost.at).Seconds()
			s.lost = nil
		}
	}
}

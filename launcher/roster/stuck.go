package roster

import (
	"cmp"
	"time"

	"halorun/launcher/control"
)

// complaints come from ranks that cannot reach other ranks. Most often the reason is a lost process,
// which will be reported soon. Otherwise two hosts can reach this one but not each other. Then one of
// them is given up, because the next epoch would fail as well.
type complaints []complaint

type complaint struct {
	by, about *member // about may be nil
	message   *control.Stuck
	heard     [2]uint64 // messages from both hosts so far
}

// complain adds a complaint. More may follow before resolveStuck decides.
func (e *epoch) complain(m *member, s *control.Stuck, now time.Time) {
	c := complaint{by: m, message: s}
	if s.Rank >= 0 && s.Rank < len(e.members) {
		c.about = e.members[s.Rank]
		c.heard = [2]uint64{c.by.host.heard, c.about.host.heard}
	}
	e.complaints, e.verdictAt = append(e.complaints, c), cmp.Or(e.verdictAt, now.Add(causeTime))
}

// relevant leaves out complaints about closed connections, unless all are: a stuck rank closes its own
// connections, and its peers then complain.
func (cs complaints) relevant() complaints {
	if some := filter(cs, func(c complaint) bool { return !c.message.Closed }); len(some) > 0 {
		return some
	}
	return cs
}

// resolveStuck decides about the complaints, once both hosts of the first one have proved that they
// are alive.
func (r *Roster) resolveStuck() {
	e := &r.epoch
	if e.broken || r.isDecided() {
		return
	}
	first := e.complaints.relevant()[0]
	by, about, text := first.by, first.about, first.message.Message
	switch {
	case by.seat.arriving:
		r.refuse(by.host, text.Err())
	case about != nil && about.seat.arriving:
		r.refuse(about.host, text.Err())
	case r.config.MaxRestarts == 0 || about == nil || e.number == firstEpoch && !e.allHave(joined):
		// The ranks have never been connected: users must correct the network first.
		r.failed(by, &RankFailed{Rank: by.Rank, Host: by.Label, Status: first.message.Status, Message: text}, false)
	case by.host.heard < first.heard[0]+2 || about.host.heard < first.heard[1]+2:
		e.verdictAt = r.now.Add(causeTime / 3)
	default:
		out := e.leastConnected(r.hosts.head)
		err := &RankDied{Rank: out.Rank, Host: out.Label, Cause: Isolated, How: "was given up: it cannot exchange data with other ranks (" + text + ")"}
		out.host.barred = out.host != r.hosts.head // there, both ranks are on this machine
		r.beginRecall(out.host)
		for _, m := range e.members {
			if m == out || m.host == out.host && out.host.barred {
				r.lose(m, err)
			}
		}
	}
}

// leastConnected returns a member on the host that has trouble with the most other hosts. It
// prefers other hosts to the head, and then the highest rank number.
func (e *epoch) leastConnected(head *host) (worst *member) {
	trouble, seen := make(map[*host]int), make(map[[2]*host]bool)
	for _, c := range filter(e.complaints.relevant(), func(c complaint) bool { return c.about != nil }) {
		for _, pair := range [][2]*host{{c.by.host, c.about.host}, {c.about.host, c.by.host}} {
			if !seen[pair] {
				seen[pair] = true
				trouble[pair[0]]++
			}
		}
	}
	for _, m := range e.members {
		if trouble[m.host] > 0 && (worst == nil || worst.host == head || m.host != head && trouble[m.host] >= trouble[worst.host]) {
			worst = m
		}
	}
	return worst
}

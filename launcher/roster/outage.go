package roster

import (
	"fmt"
	"slices"
	"time"
)

// outage is the wait of a job whose ranks could only go to a head without slots. That may be a
// login node, or lack what the user's code needs.
type outage struct {
	began bool
	until time.Time // zero once the wait is over
}

// awaitsHosts reports whether vacant seats wait for a lost host instead of going to the head.
func (r *Roster) awaitsHosts() bool {
	o, head, wait := &r.epoch.outage, r.hosts.head, r.config.OutageWait
	headComputes := r.seats.load()[head] > 0
	if !head.reserve || headComputes || wait <= 0 || len(r.hosts.missed)+len(r.Late()) == 0 {
		return false
	}
	if !o.began {
		if r.isRecent(r.lastOutage.at) && r.mark().done <= r.lastOutage.done { // the hosts answer, but cannot work
			return false
		}
		// A host that returns at the last moment needs one more attempt.
		*o = outage{began: true, until: r.now.Add(wait + 2*firstRecall)}
		for _, h := range r.hosts.missed {
			h.recall.at = time.Time{}
		}
		r.do(Event{
			Time: r.now, Kind: HostUnreached, Cause: Unconnected, Rank: AgentRank, Host: head.label, What: "all hosts are lost",
			Action: fmt.Sprintf("the job waits up to %.0f s for one to return, and then continues on the head", wait.Seconds()),
		})
	}
	return r.inOutage()
}

func (r *Roster) inOutage() bool { return !r.epoch.outage.until.IsZero() }

// standsInForAll reports whether a member runs on a head without slots, because no host is left.
func (r *Roster) standsInForAll(m *member) bool { return m.seat.crowded && m.host.reserve }

// cutOff is the time for which the head has lost all other hosts.
type cutOff struct{ lasted time.Duration }

// reaches adds a sample, and reports whether the time has just reached a limit.
func (c *cutOff) reaches(limit, sample time.Duration, hs *hosts) bool {
	isLost := func(h *host) bool { return !h.lostAt.IsZero() && h.lostBy != Slow && !h.left }
	if len(hs.running) > 1 || !slices.ContainsFunc(hs.all, isLost) {
		c.lasted = 0
		return false
	}
	c.lasted += sample
	return c.lasted >= limit && c.lasted-sample < limit
}

package roster

import (
	"errors"
	"slices"
	"time"
)

// A host is late if the job has begun before its first login ended. It arrives like an added host.
// Without Config.SkipUnreachable it is also required: what would have failed the first epoch fails
// the job, and Commit waits for that verdict.

// Late hosts that are ready wait for the next one at most firstGap. That time doubles with each of
// their epochs, up to lastGap.
const firstGap, lastGap = 2 * time.Second, 30 * time.Second

// seatFirst gives a rank of the placement its seat, or notes it for a host that has no agent.
func (r *Roster) seatFirst(h *host) {
	if !r.config.FixedSize {
		h.recall.ranks++
	}
	switch start := r.config.Hosts[h.id]; {
	case start.Late && h != r.hosts.head:
		if h.arrival == nil {
			h.arrival, h.barred = &arrival{fresh: true, late: true}, true
			r.hosts.arriving = append(r.hosts.arriving, h)
		}
		h.arrival.ranks++
		if !r.config.SkipUnreachable {
			h.arrival.required = append(h.arrival.required, r.seats.newRank())
		}
	case start.Failed && r.config.SkipUnreachable:
		r.recallSkipped(h)
	default:
		s := r.seats.add(h, r.seats.newRank(), r.config.Threads, firstEpoch)
		if h == r.hosts.head && r.seats.head == nil {
			r.seats.head = s
		}
	}
}

// recallSkipped tries again a host that has not started, since it may still be booting.
func (r *Roster) recallSkipped(h *host) {
	if r.config.MaxRestarts > 0 {
		r.beginRecall(h)
	}
}

func (h *host) isLate() bool { return h.arrival != nil && h.arrival.late }

// Late returns the names of the late hosts that have neither joined nor failed.
func (r *Roster) Late() (names []string) {
	for _, h := range filter(r.hosts.arriving, (*host).isLate) {
		names = append(names, h.Name)
	}
	return names
}

// AwaitsVerdicts reports whether a required host has not joined yet.
func (r *Roster) AwaitsVerdicts() bool {
	return !r.config.SkipUnreachable && slices.ContainsFunc(r.hosts.arriving, (*host).isLate)
}

// gather decides how long the hosts that are ready wait for more. Each epoch interrupts all ranks. So
// late hosts join only if they double the job's size and the rest will take longer than they did, or if no
// more hosts have come for a while. Others join soon: one may have to replace an evicted host.
func (r *Roster) gather() {
	hs := &r.hosts
	var ready, coming int
	allLate := true
	for _, h := range hs.arriving {
		if h.isComing() {
			coming += h.arrival.ranks
		} else if h.arrival.seats == nil {
			ready += h.arrival.ranks
			allLate = allLate && h.isLate()
		}
	}

	soon := r.now.Add(gatherTime)
	if allLate && (ready < len(r.epoch.members) || ready >= coming) {
		hs.gatherBy = r.now.Add(hs.gap)
	} else if hs.gatherBy.IsZero() || hs.gatherBy.After(soon) {
		hs.gatherBy = soon
	}
}

// enlistLate lets the late hosts that have an agent end an outage. No planned epoch can begin during one.
func (r *Roster) enlistLate() {
	for _, h := range r.hosts.arriving {
		if h.isLate() && h.running {
			r.seatArrival(h)
			h.barred = false
			r.endArrival(h, nil)
		}
	}
}

// refuseLateHosts refuses the late hosts that only keep a finished job waiting: their ranks still load
// code, or cannot connect.
func (r *Roster) refuseLateHosts() {
	e := &r.epoch
	works := func(m *member) bool { return !m.seat.arriving && m.finishedIn != e.number-1 }
	if !r.config.SkipUnreachable || r.isDecided() || e.linked || slices.ContainsFunc(e.members, works) {
		return
	}
	for _, h := range r.hosts.arriving {
		if h.isLate() && h.arrival.seats != nil {
			r.refuse(h, errors.New("its ranks were not ready when the work was done"))
		}
	}
}

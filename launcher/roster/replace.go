package roster

import (
	"errors"
	"fmt"
	"slices"
)

// errExited is why a member is lost whose process ended after its work, before another epoch began.
var errExited = errors.New("its process has ended")

// replaceRanks finds new members for vacant seats, and begins an epoch when every seat has one.
func (r *Roster) replaceRanks() {
	for _, s := range r.seats.all {
		// A process that has finished and exited has lost its data.
		switch {
		case s.member == nil || !s.member.has[exited]:
		case s.arriving:
			r.refuse(s.host, errExited)
		default:
			r.vacate(s, errExited)
		}
	}
	for _, h := range r.hosts.running {
		h.trouble.givenUp = h.trouble.givenUp && r.isRecent(h.trouble.latest.at)
	}
	// Ranks that return to their hosts come first, so that no other rank takes their slots.
	for _, moves := range []bool{false, true} {
		for _, s := range r.seats.all {
			if s.member == nil && !s.dropped && s.host.isUnfit() == moves {
				r.replace(s)
			}
		}
	}
	if r.seats.vacant() > 0 || slices.ContainsFunc(r.hosts.all, func(h *host) bool { return h.reaching }) {
		return
	}
	for _, s := range r.seats.all {
		if s.lost != nil && s.member != nil {
			action := fmt.Sprintf("a new process on host %s takes over", s.Host)
			if died, ok := errors.AsType[*RankDied](s.lost.err); ok && died.Rank != s.Rank {
				action += " " + RankLabel(s.Rank) // the error names a host or another rank
			}
			if r.epoch.starved && !r.config.FixedSize {
				action += ", with smaller tiles to save memory"
			}
			r.reportLoss(s, RankReplaced, action)
		}
	}
	if r.epoch.outage.began {
		r.lastOutage = r.mark()
	}
	r.retireDrained() // their agents kill them now, so nobody may wait for their messages
	r.begin()
}

// mostCrowded limits a host's ranks beyond its slots, so that the head survives the loss of all others.
const mostCrowded = 32

// replace fills or drops a vacant seat, or else asks or waits for an agent.
func (r *Roster) replace(s *seat) {
	h, crowded := r.seats.placeFor(s, &r.hosts, &r.config)
	if h == nil {
		s.dropped = true
		r.reportLoss(s, RankDropped, "the other ranks take over the rows of "+RankLabel(s.Rank))
		return
	}
	if crowded && h == r.hosts.head && s.host != h && r.awaitsHosts() {
		return
	}
	if h.running {
		s.crowded = crowded || s.crowded && h == s.host
		r.seats.fill(s, h, r.epoch.number+1)
	} else if !h.reaching {
		h.reaching, h.reaches = true, h.reaches+1
		if !h.recall.asked {
			r.do(Reach{Host: h.id, Entry: h.Host})
		}
	}
}

// placeFor returns the host for the next member of a seat, or nil if the other ranks are to do its work.
func (ss *seats) placeFor(s *seat, hosts *hosts, config *Config) (h *host, crowded bool) {
	h = hosts.head
	if s != ss.head && h.running { // the head is never barred, so there is a place
		h, crowded = hosts.place(s.host, ss.load())
	}
	if crowded && config.KeepSlots {
		h = hosts.head // unless other ranks stay
	}
	// A host that has joined before the loss relieves the head like one that joins after it.
	relieved := crowded && h == hosts.head && slices.ContainsFunc(ss.all, func(o *seat) bool { return o.stays() && o.host.joined })
	full := crowded && (config.KeepSlots || ss.load()[h] >= h.Slots+mostCrowded)
	shrinks := config.Shrink || (full && !config.FixedSize)
	if relieved || s != ss.head && shrinks && ss.anyStays() {
		return nil, false
	}
	return h, crowded
}

func (in Reached) apply(r *Roster) {
	h := r.hosts.all[in.Host]
	asked := h.recall.asked && !h.reaching
	h.reaching, h.recall.asked = false, false
	if in.Err == nil {
		r.hosts.connect(h, in.Machine)
	}
	switch {
	case h.arrival != nil:
		r.arrivalReached(h, in.Err)
	case asked && in.Err == nil && h.barred: // a late spare is not barred
		r.recalled(h)
	case asked || in.Err == nil:
	case h != r.hosts.head:
		h.barred = true
		r.hostFailure(HostUnreached, h, in.Err, "trying another host")
	case h.reaches > r.config.MaxRestarts:
		r.failure = in.Err
	default:
		r.hostFailure(HostUnreached, h, in.Err, "trying again")
	}
}

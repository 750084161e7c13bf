package roster

import (
	"slices"
	"time"
)

// New members load the user's code before they join. A host that takes much longer than the others is
// parked: its members go on loading outside the epochs, and it arrives when they are ready.

// The first epoch waits for loadGap after the latest news of a load. The ranks of a planned epoch
// still work, and parking would interrupt them, so that one waits for arrivalLoadGap.
const loadGap, arrivalLoadGap = 2 * time.Second, 15 * time.Second

// loading notes which files a member loads, or with "" that it has finished.
func (r *Roster) loading(m *member, files string) {
	m.loadingFiles = files
	switch {
	case m.seat.parked:
		r.gather()
	case m.seat.arriving:
		r.hosts.parkAt = r.now.Add(arrivalLoadGap)
	default:
		r.hosts.parkAt = r.now.Add(loadGap)
	}
}

// parkLoaders parks the hosts for which the epoch waits, if another rank is ready.
func (r *Roster) parkLoaders() {
	for _, s := range r.seats.ranks() {
		m, h := s.member, s.host
		isReady := func(o *seat) bool {
			return o.host != h && o.stays() && o.member.attached && o.member.loadingFiles == ""
		}
		mayBeLate := s.arriving || (h.label != r.hosts.head.label && h.arrival == nil && h.departure == nil)
		if m.loadingFiles != "" && !m.has[joined] && !s.parked && mayBeLate && slices.ContainsFunc(r.seats.all, isReady) {
			r.hostEvent(HostArriving, h, "is still loading "+m.loadingFiles, "the job goes on, and the host joins when it is ready")
			r.park(h)
		}
	}
}

// park ends the epoch, and leaves a host's new members out of the next ones.
func (r *Roster) park(h *host) {
	if h.arrival == nil {
		seats := filter(r.seats.ranks(), func(s *seat) bool { return s.host == h })
		h.arrival, h.barred = &arrival{fresh: true, late: true, ranks: len(seats), seats: seats}, true
		r.hosts.arriving = append(r.hosts.arriving, h)
		for _, s := range seats {
			s.arriving, s.member.required = true, !r.config.SkipUnreachable
		}
	}

	a := h.arrival
	a.parked, a.seats = a.seats, nil
	for _, s := range a.parked {
		s.parked, s.member.numbers = true, nil
	}
	r.endEpoch(AgentRank, "host "+h.Name+" is still loading")
}

// loadingFiles returns the files that a host's members still load, or "".
func (a *arrival) loadingFiles() string {
	for _, s := range slices.Concat(a.seats, a.parked) {
		if s.member != nil && s.member.loadingFiles != "" {
			return s.member.loadingFiles
		}
	}
	return ""
}

// isComing reports whether a host that arrives cannot join an epoch yet.
func (h *host) isComing() bool {
	return !h.running || (h.arrival.parked != nil && h.arrival.loadingFiles() != "")
}

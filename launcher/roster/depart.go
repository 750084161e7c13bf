package roster

import (
	"slices"
	"time"

	"halorun/launcher/control"
)

// departure is a host that leaves the job. Its agent may already be lost.
type departure struct {
	tickets []any
	began   time.Time
	slow    *sidelined // nil unless the host is to return
}

// remove begins the departure of hosts. Users need not repeat their user and port.
func (r *Roster) remove(named []*host, o Order) error {
	if len(named) == 0 && o.Host.User == "" && o.Host.Port == 0 {
		if i := slices.IndexFunc(r.hosts.all, func(h *host) bool { return h.Name == o.Host.Name && !h.reserve }); i >= 0 {
			named = r.hosts.all[i : i+1]
		}
	}
	running := filter(named, func(h *host) bool { return h.running })
	switch {
	case len(named) == 0 && o.Here, slices.Contains(named, r.hosts.head):
		return ErrHead
	case !slices.ContainsFunc(named, func(h *host) bool { return !h.left }):
		return ErrNoPart
	case slices.ContainsFunc(named, func(h *host) bool { return h.arrival != nil }):
		return ErrChanging
	case len(running) == 0:
		r.do(Answer{Ticket: o.Ticket})
	case !r.seats.anyStays(running...):
		return ErrLastHost
	}
	for _, h := range named {
		if h.running {
			r.depart(h, "is being removed")
			h.departure.tickets = append(h.departure.tickets, o.Ticket)
		} else { // it is lost, or was never used
			h.barred, h.left, h.unreached = true, true, ""
		}
	}
	return nil
}

// depart begins the departure of a host, unless that is under way.
func (r *Roster) depart(h *host, why string) {
	if h.departure == nil {
		r.hostEvent(HostDraining, h, why, "it hands over its work")
	} else {
		isParked := h.isParked()
		h.departure.slow = nil
		if isParked { // it cannot hand over its work in time
			Disconnected{Host: h.id, Cause: Slow, How: "is set aside"}.apply(r)
		}
	}
	r.beginDeparture(h)
}

// beginDeparture marks a host as departing, unless it is already. It reports no event.
func (r *Roster) beginDeparture(h *host) {
	if h.departure == nil {
		h.departure, r.hosts.departing = &departure{began: r.now}, append(r.hosts.departing, h)
	}
}

// advanceDepartures takes the next step of each seat that must leave, and reports whether that needs a
// new epoch. The seats of a host leave together.
func (r *Roster) advanceDepartures() (changed bool) {
	if !r.seats.anyStays() && len(r.hosts.arriving) == 0 {
		for _, s := range r.seats.ranks() {
			s.aside = s.aside && s.member.leaving // the ranks that were to do its work have gone
		}
	}
	if r.seats.head.aside && r.seats.anyStays() {
		r.replaceHead()
		changed = true
	}
	leaving := filter(r.seats.all, func(s *seat) bool { return s.member != nil && s.mustLeave() })
	busy := make(map[*host]bool)
	for _, s := range leaving {
		busy[s.host] = busy[s.host] || !s.member.drained
	}
	for _, s := range leaving {
		switch m := s.member; {
		case !busy[s.host]:
			r.seats.retiring, s.host.drained = append(r.seats.retiring, m), append(s.host.drained, s.Rank)
			s.Result, s.member, s.dropped, changed = m.result, nil, true, true
		case m.leaving:
		case r.seats.anyStays():
			m.leaving, changed = true, true
		default:
			s.relieved = false // the rank that took its place has gone
		}
	}
	return changed
}

// retireDrained ends the members that have handed over their work.
func (r *Roster) retireDrained() {
	for _, m := range r.seats.retiring {
		r.do(Vacated{m.Who, control.ErrStopped})
		if m.host.running && m.host.departure == nil {
			r.do(Send{m.host.id, &control.Retire{Member: m.Member}})
		}
	}
	r.seats.retiring = nil
}

// completeDepartures ends the drained members, and the agents of departing hosts that have no others.
func (r *Roster) completeDepartures() {
	r.retireDrained()
	for _, h := range r.hosts.departing {
		if slices.ContainsFunc(r.seats.all, func(s *seat) bool { return s.host == h && s.member != nil && s.Rank != HeadRank }) {
			continue
		}
		slow := h.departure.slow
		r.dismiss(h, "")
		if slow == nil {
			h.left = true
			r.hostEvent(HostLeft, h, "has left", "the job no longer needs it")
		}
		r.endDeparture(h)

		if slow != nil {
			r.beginRecall(h)
			h.recall.postpone()
		}
	}
}

// endDeparture answers the orders that wait for no other host.
func (r *Roster) endDeparture(h *host) {
	d := h.departure
	h.departure, r.hosts.departing = nil, without(r.hosts.departing, h)
	for _, t := range d.tickets {
		if !slices.ContainsFunc(r.hosts.departing, func(o *host) bool { return slices.Contains(o.departure.tickets, t) }) {
			r.do(Answer{Ticket: t})
		}
	}
}

// dismiss ends the agent of a host that has no members, and makes sure that it gets no new ones.
func (r *Roster) dismiss(h *host, refused string) {
	h.barred = true
	if h.running {
		r.hosts.disconnect(h)
		r.do(Dismiss{Host: h.id, Refused: refused})
	}
}

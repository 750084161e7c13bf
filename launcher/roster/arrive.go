package roster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/internal/readable"
)

// MaxRanks prevents a typing mistake from filling machines with processes.
const MaxRanks = 4096

// gatherTime is how long a connected host waits for others that are still connecting, since one epoch
// for all costs less than one for each.
const gatherTime = 300 * time.Millisecond

// arrival is a host that joins the job, or gets more ranks.
type arrival struct {
	ticket any  // of the Order; nil if the roster itself has called the host, such as a spare
	fresh  bool // the host had no agent
	ranks  int
	seats  []*seat // nil until an epoch begins with them
	parked []*seat // that wait for such an epoch; see loading.go

	late     bool  // see late.go
	required []int // the numbers of a required host's ranks
}

func (o Order) apply(r *Roster) {
	if o.Offered {
		o.Host.Name = r.hosts.freeName(o.Host.Name)
	}
	var err error
	switch named := r.hosts.named(o.Host); {
	case o.Remove:
		err = r.remove(named, o)
	case o.Here:
		err = r.add(r.hosts.head, o)
	case len(named) > 0:
		err = r.add(named[0], o)
	default:
		h := r.hosts.add(o.Host)
		if err = r.add(h, o); err != nil {
			r.hosts.all = r.hosts.all[:h.id] // or it would get lost ranks
		}
	}
	if err != nil {
		r.do(Answer{o.Ticket, err})
	}
}

// add begins the arrival of a host.
func (r *Roster) add(h *host, o Order) error {
	slots := max(1, o.Host.Slots)
	a := &arrival{ticket: o.Ticket, fresh: !h.running, ranks: slots - r.seats.load()[h]}
	all := len(r.epoch.members) + slots
	for _, other := range r.hosts.arriving {
		all += other.arrival.ranks - len(other.arrival.seats)
	}
	switch {
	case all > MaxRanks:
		return fmt.Errorf("%d slots are too many; the limit is %d ranks", slots, MaxRanks)
	case h.arrival != nil || h.departure != nil || h.reaching || h.recall.asked && o.Offered:
		return ErrChanging
	case a.ranks <= 0:
		return ErrWorking
	}
	if h.reserve && o.Ticket != nil {
		h.Host, h.reserve = o.Host, false
	}
	h.arrival, h.Slots, h.left, r.hosts.arriving = a, slots, false, append(r.hosts.arriving, h)
	if h.unreached == "" {
		r.hostEvent(HostArriving, h, "is arriving", "")
	}
	if a.fresh {
		h.offered, h.barred = o.Offered, true // other hosts may not reach it
		h.detours, h.fatalFailures = false, 0 // it may have been repaired
	}
	if a.fresh && !h.recall.asked {
		r.do(Reach{Host: h.id, Entry: h.Host, Arrives: true, Ticket: o.Ticket})
	}
	return nil
}

// arrivalReached handles the outcome of the attempt to connect to a host that arrives.
func (r *Roster) arrivalReached(h *host, err error) {
	switch {
	case err == nil:
		h.unreached = ""
		r.gather()
	case err.Error() == h.unreached: // a host that still boots is tried many times
		r.endArrival(h, err)
	default:
		h.unreached = err.Error()
		r.refuse(h, err)
	}
}

// seatArrivals makes seats for the connected hosts, and reports whether there are any.
func (r *Roster) seatArrivals() (seated bool) {
	gathers := !r.hosts.gatherBy.IsZero() || r.epoch.allHave(finished)
	if gathers && slices.ContainsFunc(r.hosts.arriving, (*host).isComing) {
		return false
	}
	for _, h := range r.hosts.arriving {
		if !h.isComing() && h.arrival.seats == nil {
			r.seatArrival(h)
			seated = true
		}
	}
	if seated {
		r.hosts.gap = min(2*r.hosts.gap, lastGap)
	}
	return seated
}

func (r *Roster) seatArrival(h *host) {
	a := h.arrival
	for _, s := range a.parked {
		s.parked, s.member.first = false, r.epoch.number+1
	}
	a.seats, a.parked = append(a.seats, a.parked...), nil

	for len(a.seats) < a.ranks {
		var rank int
		if a.required != nil {
			rank = a.required[len(a.seats)]
		} else {
			rank = r.seats.newRank()
		}
		s := r.seats.add(h, rank, r.config.Threads, r.epoch.number+1)
		s.arriving, s.member.required = true, a.required != nil
		a.seats = append(a.seats, s)
	}
}

// completeArrivals handles the hosts whose ranks have joined.
func (r *Roster) completeArrivals() {
	for _, h := range r.hosts.arriving {
		if h.arrival.seats == nil {
			continue
		}
		action := r.seats.relieve(h, r.hosts.head, h.arrival.ranks)
		h.unjoined = 0
		h.barred, h.joined = false, h != r.hosts.head && !h.isLate()
		r.do(Event{Time: r.now, Kind: HostJoined, Rank: AgentRank, Host: h.Name, What: "host " + h.Name + " has joined", Action: action, Routine: h.isLate()})
		r.endArrival(h, nil)
	}
}

// relieve lets each new rank of a host take the place of a crowded one, first of those on the head.
// A head with slots of its own keeps no crowded rank, however small the new host is.
func (ss *seats) relieve(h, head *host, newRanks int) (action string) {
	var crowded []*seat
	surplus := 0
	for _, s := range ss.ranks() {
		switch {
		case s.host == h:
			s.crowded = h.reserve
		case !s.crowded || s.mustLeave() || h.departure != nil:
		case s.host == head:
			crowded = slices.Insert(crowded, 0, s)
			if !s.host.reserve {
				surplus++
			}
		default:
			crowded = append(crowded, s)
		}
	}

	action = "it runs " + readable.Count(ss.load()[h], "rank")
	for _, s := range crowded[:min(len(crowded), max(surplus, newRanks))] {
		s.relieved = true
		action += fmt.Sprintf("; rank %d on host %s hands over its work", s.Rank, s.Host)
	}
	return action
}

func (r *Roster) endArrival(h *host, err error) {
	a := h.arrival
	h.arrival, r.hosts.arriving = nil, without(r.hosts.arriving, h)
	for _, s := range a.seats {
		s.arriving = false
	}
	if a.ticket != nil {
		r.do(Answer{a.ticket, err})
	}
}

// refuse ends an arrival that has failed. The job goes on as before.
func (r *Roster) refuse(h *host, err error) {
	if h.isLate() {
		r.recallSkipped(h)
	}
	if _, lost := err.(*RankDied); lost && h.arrival.required != nil && r.config.MaxRestarts == 0 {
		r.failure = cmp.Or(r.failure, err)
	}

	seats := slices.Concat(h.arrival.seats, h.arrival.parked)
	if len(seats) > 0 {
		h.unjoined++
	}
	for _, s := range seats {
		r.drop(s, err)
		s.parked = false
		r.rest = rest{owed: true}
	}
	if h.arrival.fresh {
		r.dismiss(h, err.Error())
	}
	r.do(Event{Time: r.now, Kind: HostRefused, Cause: causeOf(err), Rank: AgentRank, Host: h.Name, What: OfHost(h.Host, err).Error(), Words: notice.TextOf(OfHost(h.Host, err)), Action: "it does not join"})
	r.endArrival(h, err)
}

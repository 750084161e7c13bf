package roster

import (
	"errors"
	"slices"
	"time"
)

// hurryTime is how long a host with a notice waits for new ranks that are connecting.
const hurryTime = 2 * time.Second

// interrupted drains a host that will soon be taken away.
func (r *Roster) interrupted(h *host, why string) {
	if h == r.hosts.head {
		r.do(HeadInterrupted{why})
	}
	if r.isDecided() || h == r.hosts.head || (h.departure != nil && !h.isSidelined()) {
		return
	}
	needed := r.seats.load()[h] > 0
	if h.arrival != nil && h.arrival.seats == nil {
		r.refuse(h, errors.New("it "+why))
		needed = true // it may be a spare that was to take over
	}
	if h.running {
		r.depart(h, why)
		r.epoch.linkBy = r.now.Add(hurryTime)
	}
	if needed && r.hosts.head.running {
		r.takeOver()
	}
}

// makeWay refuses the hosts whose ranks keep the next epoch waiting because they cannot connect, as
// behind a firewall.
func (r *Roster) makeWay() {
	for _, h := range r.hosts.arriving {
		if h.arrival.seats != nil && !r.epoch.linked && !r.isDecided() {
			r.refuse(h, errors.New("its ranks had not connected when another host had to leave; add it again"))
		}
	}
}

// takeOver lets a spare host take the place of one that leaves. Without one, this machine does if no
// other rank stays.
func (r *Roster) takeOver() {
	spare := r.callSpare()
	// A spare that has not answered yet may never do so.
	if (spare == nil || !spare.running) && !r.seats.anyStays() {
		_ = r.add(r.hosts.head, Order{Host: r.hosts.head.Host}) // an error means that it is already changing
	}
}

// callSpare begins the arrival of a spare host, and returns it or nil. It prefers those that are connected.
func (r *Roster) callSpare() *host {
	unreached := filter(r.hosts.all, func(h *host) bool { return !h.running })
	for _, h := range slices.Concat(r.hosts.running, unreached) {
		if h.spare && !h.barred && h.mayJoin() && r.add(h, Order{Host: h.Host}) == nil {
			return h
		}
	}
	return nil
}

// retryTakeOver helps departures that wait for a rank which was lost before it had joined.
func (r *Roster) retryTakeOver() {
	switch hs := &r.hosts; {
	case r.seats.anyStays():
		hs.retried = 0
	case len(hs.departing) > 0 && len(hs.arriving) == 0 && hs.retried <= r.config.MaxRestarts:
		hs.retried++
		r.takeOver()
	}
}

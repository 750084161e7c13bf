package launcher

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"halorun/hostfiles"
	"halorun/internal/readable"
	"halorun/launcher/control"
)

// MaxRanks prevents a typing mistake from filling machines with processes.
const MaxRanks = 4096

// othersTime is how long a connected host waits for others that are still connecting, since one epoch
// for all costs less than one for each.
const othersTime = 300 * time.Millisecond

// arrival is a host that joins the job, or gets more ranks.
type arrival struct {
	host   int           // index of hosts
	agent  *agentProcess // nil while the host is being connected to
	fresh  bool          // the agent was started for this arrival
	ranks  int
	seats  []*seat // nil until an epoch begins with them
	answer func(error)
}

// connected is the outcome of the attempt to connect to a host that arrives.
type connected struct {
	arrival *arrival
	agent   *agentProcess
	err     error
}

// arrivalOf returns the arrival of a host, or nil.
func (j *job) arrivalOf(host int) *arrival {
	if i := slices.IndexFunc(j.arrivals, func(a *arrival) bool { return a.host == host }); i >= 0 {
		return j.arrivals[i]
	}
	return nil
}

// indexOf returns the index of a host, which it adds to the list if necessary.
func (j *job) indexOf(h hostfiles.Host, here bool) int {
	if i := slices.Index(j.isLocal, true); here && i >= 0 {
		return i
	}
	i := slices.IndexFunc(j.hosts, func(o hostfiles.Host) bool { return SameHost(o, h) })
	if i < 0 {
		i = len(j.hosts)
		j.hosts, j.of, j.down, j.isLocal = append(j.hosts, h), append(j.of, nil), append(j.down, false), append(j.isLocal, false)
	}
	if here {
		j.of[i], j.isLocal[i] = j.head, true
	}
	return i
}

// add begins the arrival of a host. conn leads to its agent, or is nil for ssh.
func (j *job) add(ctx context.Context, h hostfiles.Host, here bool, conn net.Conn, answer func(error)) error {
	h.Slots = max(1, h.Slots)
	ranks := len(j.current) + h.Slots
	for _, a := range j.arrivals {
		ranks += a.ranks - len(a.seats)
	}
	if ranks > MaxRanks {
		return fmt.Errorf("%d slots are too many; the limit is %d ranks", h.Slots, MaxRanks)
	}
	if conn != nil {
		h.Name = j.freeName(h.Name)
	}
	i := j.indexOf(h, here)
	agent := j.of[i]
	a := &arrival{host: i, agent: agent, fresh: agent == nil, ranks: h.Slots - len(j.seatsOf(agent)), answer: answer}
	switch {
	case j.arrivalOf(i) != nil || j.isDeparting(i):
		return ErrChanging
	case a.ranks <= 0:
		return ErrWorking
	}
	j.arrivals, j.hosts[i].Slots = append(j.arrivals, a), h.Slots
	delete(j.left, i)
	if j.unreached[i] == "" {
		j.hostEvent(ctx, HostArriving, h, "is arriving", "")
	} else {
		j.publish()
	}
	if !a.fresh {
		return nil
	}
	j.down[i] = true // lost ranks must not be sent there yet
	j.reaping.Go(func() {
		c := connected{arrival: a}
		if conn == nil {
			c.agent, c.err = j.remote(ctx, h, nil)
		} else {
			c.agent, c.err = j.acceptOffer(ctx, h, conn)
		}
		select {
		case j.connected <- c:
		case <-ctx.Done():
			if c.agent != nil {
				j.reap(c.agent)
			}
		}
	})
	return nil
}

// hostConnected handles the outcome of the attempt to connect to a host that arrives.
func (j *job) hostConnected(ctx context.Context, c connected) {
	a := c.arrival
	if c.err == nil {
		c.err = j.checkAlive(c.agent)
	}
	// A host that still boots is tried many times. Only a new reason is reported.
	if c.err != nil && c.err.Error() == j.unreached[a.host] {
		j.endArrival(a)
		j.publish()
		a.answer(c.err)
		return
	}
	j.result.Hosts = append(j.result.Hosts, newHostResult(j.hosts[a.host], c.agent, c.err))
	if c.err != nil {
		j.unreached[a.host] = c.err.Error()
		j.refuse(ctx, a, c.err)
		return
	}
	delete(j.unreached, a.host)
	a.agent, j.evicted[c.agent] = c.agent, true
	j.adopt(a.host, c.agent)
	if j.others == nil {
		j.others = time.After(othersTime)
	}
}

// seatArrivals makes seats for the connected hosts, and reports whether there are any.
func (j *job) seatArrivals() (seated bool) {
	if j.others != nil && slices.ContainsFunc(j.arrivals, func(a *arrival) bool { return a.agent == nil }) {
		return false
	}
	for _, a := range j.arrivals {
		for a.agent != nil && len(a.seats) < a.ranks {
			s := j.newSeat(a.agent, a.agent.label)
			s.arrival, a.seats, seated = a, append(a.seats, s), true
		}
	}
	return seated
}

// completeArrivals handles the hosts whose ranks have joined.
func (j *job) completeArrivals(ctx context.Context) {
	for _, a := range slices.Clone(j.arrivals) {
		if a.seats == nil {
			continue
		}
		j.endArrival(a)
		j.down[a.host] = false
		delete(j.evicted, a.agent)
		j.hostEvent(ctx, HostJoined, j.hosts[a.host], "has joined", "it runs "+readable.Count(len(j.seatsOf(a.agent)), "rank"))
		a.answer(nil)
	}
}

func (j *job) endArrival(a *arrival) {
	j.arrivals = slices.DeleteFunc(j.arrivals, func(o *arrival) bool { return o == a })
	for _, s := range a.seats {
		s.arrival = nil
	}
}

// refuse ends an arrival that has failed. The job goes on as before.
func (j *job) refuse(ctx context.Context, a *arrival, err error) {
	j.endArrival(a)
	for _, s := range a.seats {
		j.breakEpoch(s.member, howOf(err))
		j.drop(s)
	}
	if a.fresh && a.agent != nil {
		j.down[a.host] = true // also if its agent is already lost
		if a.agent.offered {
			a.agent.out.post(&control.Stop{Refused: err.Error()})
		}
		j.dismiss(a.agent)
	}
	h := j.hosts[a.host]
	j.event(ctx, Event{Time: time.Now(), Kind: HostRefused, Cause: causeOf(err), Rank: AgentRank, Host: h.Name, What: hostError(h, err).Error(), Action: "it does not join"})
	a.answer(err)
}

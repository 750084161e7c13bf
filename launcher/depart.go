package launcher

import (
	"context"
	"slices"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/control"
)

// departure is a host that leaves the job.
type departure struct{ waiting []func(error) }

func (d *departure) answer() {
	for _, answer := range d.waiting {
		answer(nil)
	}
}

// remove begins the departure of a host. Users need not repeat its user and port.
func (j *job) remove(ctx context.Context, h hostfiles.Host, here bool, answer func(error)) error {
	i := slices.IndexFunc(j.hosts, func(o hostfiles.Host) bool { return SameHost(o, h) })
	if i < 0 && h.User == "" && h.Port == 0 {
		i = slices.IndexFunc(j.hosts, func(o hostfiles.Host) bool { return o.Name == h.Name })
	}
	switch {
	case i < 0 && here, i >= 0 && j.isLocal[i]:
		return ErrHead
	case i < 0 || j.left[i]:
		return ErrNoPart
	case j.arrivalOf(i) != nil:
		return ErrChanging
	case j.of[i] == nil: // it is lost, or was never used
		j.down[i], j.left[i] = true, true
		delete(j.unreached, i)
		j.publish()
		answer(nil)
		return nil
	case !j.hasRanksBesides(j.of[i]):
		return ErrLastHost
	}
	d := j.depart(ctx, j.of[i], "is being removed")
	d.waiting = append(d.waiting, answer)
	return nil
}

// depart returns the departure of an agent's host, which it begins if necessary.
func (j *job) depart(ctx context.Context, a *agentProcess, why string) *departure {
	if j.departures[a] == nil {
		j.departures[a] = new(departure)
		j.hostEvent(ctx, HostDraining, a.host, why, "it hands over its work")
	}
	return j.departures[a]
}

// isDeparting reports whether the departure of a host is incomplete. Its agent may already be lost.
func (j *job) isDeparting(host int) bool {
	for a := range j.departures {
		if a == j.of[host] || SameHost(a.host, j.hosts[host]) {
			return true
		}
	}
	return false
}

// stays reports whether a seat has a rank on which the job can count.
func (j *job) stays(s *seat) bool {
	return s.member != nil && s.Rank != HeadRank && s.arrival == nil && j.departures[s.member.agent] == nil
}

func (j *job) hasRanksBesides(a *agentProcess) bool {
	return slices.ContainsFunc(j.seats, func(s *seat) bool { return j.stays(s) && s.member.agent != a })
}

// advanceDepartures takes the next step of each departure, and reports whether that needs a new epoch.
func (j *job) advanceDepartures() (changed bool) {
	for a := range j.departures {
		seats := j.seatsOf(a)
		drained := !slices.ContainsFunc(seats, func(s *seat) bool { return !s.member.drained })
		for _, s := range seats {
			switch {
			case drained:
				s.Result, s.member, s.dropped, changed = s.member.result, nil, true, true
			case !s.member.leaving && j.hasRanksBesides(a):
				s.member.leaving, changed = true, true
			}
		}
	}
	return changed
}

// completeDepartures handles the hosts that have no members any more.
func (j *job) completeDepartures(ctx context.Context) {
	for a, d := range j.departures {
		if len(j.seatsOf(a)) > 0 {
			continue
		}
		delete(j.departures, a)
		j.left[j.indexOf(a.host, false)] = true
		action := "the job no longer needs it"
		if a.relayed.inUse() {
			action = "it runs no ranks, but the connections to other hosts still pass through it"
		}
		j.dismiss(a)
		j.hostEvent(ctx, HostLeft, a.host, "has left", action)
		d.answer()
	}
}

// dismiss ends an agent that has no members, and makes sure that its host gets no new ones.
func (j *job) dismiss(a *agentProcess) {
	if i := slices.Index(j.of, a); i >= 0 {
		j.of[i], j.down[i] = nil, true
	}
	a.links.closeAll(errStopped)
	switch i := slices.Index(j.agents, a); {
	case i < 0: // it is lost
	case a.relayed.inUse():
		j.evicted[a] = true
		a.out.post(new(control.Start)) // ends its ranks
	default:
		j.agents = slices.Delete(slices.Clone(j.agents), i, i+1)
		a.out.post(&control.Stop{})
		j.reaping.Go(func() {
			defer time.AfterFunc(stopTime, a.kill).Stop()
			<-a.done
			a.wait()
		})
	}
}

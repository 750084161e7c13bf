package roster

import "time"

const (
	// A lost host is tried again after firstRecall. The wait doubles with each attempt, up to lastRecall.
	firstRecall, lastRecall = 2 * time.Second, 5 * time.Minute
	// A host flaps if it is lost within steadyTime of its return. Each flap makes the first wait flapFactor times as long.
	steadyTime, flapFactor = 10 * time.Minute, 4
)

// recall brings a lost host back.
type recall struct {
	ranks int           // that the host last worked with; without any, it returns idle
	first time.Duration // the wait after its latest loss
	wait  time.Duration // before the next attempt
	at    time.Time     // of that attempt; zero until it is planned
	asked bool          // Reach has not been answered
	back  time.Time     // when the host last returned
}

// rest follows an epoch that has ended because a host could not join or stay. The job must advance
// before it tries a lost host again, or hosts that stay apart could take turns and stop all work.
type rest struct {
	owed bool
	from mark // when the remaining ranks were connected; zero until then
}

// checkRest ends the rest if the job has advanced.
func (r *Roster) checkRest() {
	from := r.rest.from
	if !from.at.IsZero() && r.now.Sub(from.at) >= r.config.Heartbeat && r.mark().done != from.done {
		r.rest = rest{}
	}
}

// postpones reports whether a lost host must wait for the end of the rest.
func (r *Roster) postpones(h *host) bool { return r.rest.owed && h.recall.ranks > 0 && !r.inOutage() }

// flaps reports whether a host that is lost now has only just returned.
func (r *Roster) flaps(h *host) bool {
	return !h.recall.back.IsZero() && r.now.Sub(h.recall.back) < steadyTime
}

// noteRanks remembers with how many ranks the hosts would return.
func (r *Roster) noteRanks() {
	if r.config.FixedSize {
		return
	}
	for h, ranks := range r.seats.load() {
		h.recall.ranks = ranks
	}
}

// recalls reports whether the roster would try to bring a host back.
func (r *Roster) recalls(h *host) bool {
	return h != r.hosts.head && !h.offered && !r.config.Shrink && r.config.Recalls != nil && r.config.Recalls(h.Host)
}

// beginRecall notes that a host is lost. The attempts begin only if its ranks go elsewhere.
func (r *Roster) beginRecall(h *host) {
	c := &h.recall
	if c.wait > 0 || !r.recalls(h) {
		return
	}
	if c.first = min(c.first*flapFactor, lastRecall); !r.flaps(h) {
		c.first = firstRecall
	}
	c.wait, r.hosts.missed = c.first, append(r.hosts.missed, h)
}

// endRecall stops the attempts to bring a host back.
func (r *Roster) endRecall(h *host) {
	h.recall.wait, h.recall.at, r.hosts.missed = 0, time.Time{}, without(r.hosts.missed, h)
}

// recallHosts plans and makes the attempts.
func (r *Roster) recallHosts() {
	for _, h := range r.hosts.missed {
		switch c := &h.recall; {
		case h.left || h.departure != nil || h.running && !h.barred:
			r.endRecall(h)
		case !h.barred || h.arrival != nil || h.reaching || c.asked:
			c.at = time.Time{}
		case c.at.IsZero() && r.inOutage():
			c.at = r.now.Add(firstRecall)
		case c.at.IsZero():
			c.at, c.wait = r.now.Add(c.wait), min(2*c.wait, lastRecall)
		case r.postpones(h), !r.passed(&c.at):
		case h.running: // its ranks could not reach those of other hosts
			r.takeBack(h, &arrival{ranks: c.ranks})
		default:
			c.asked = true
			r.do(Reach{Host: h.id, Entry: h.Host})
		}
	}
}

// recalled handles a new agent on a lost host.
func (r *Roster) recalled(h *host) {
	if h.left || r.isDecided() {
		r.dismiss(h, "")
		return
	}
	r.takeBack(h, &arrival{ranks: h.recall.ranks, fresh: true})
	r.arrivalReached(h, nil)
}

// takeBack lets a lost host that has an agent join like an added one.
func (r *Roster) takeBack(h *host, a *arrival) {
	h.recall.back = r.now
	a.ranks = min(a.ranks, max(1, h.Slots)) // it may have taken over ranks during an outage, or have fewer slots by now
	if r.inOutage() {                       // the vacant seats come first
		h.barred, a.fresh = false, false
		a.ranks = max(0, a.ranks-r.seats.vacant())
	}
	if a.ranks == 0 {
		h.barred = false
		r.hostEvent(HostJoined, h, "answers again", "it is ready to take over lost ranks")
		return
	}
	h.arrival, r.hosts.arriving = a, append(r.hosts.arriving, h)
	r.hostEvent(HostArriving, h, "answers now, and is arriving", "")
}

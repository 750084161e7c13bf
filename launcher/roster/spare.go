package roster

import "halorun/hostfiles"

// BadSpare says that a spare host cannot do the job's work.
type BadSpare struct {
	Host int
	Err  error
}

// Spares returns the hosts that wait to replace others, by their index.
func (r *Roster) Spares() map[int]hostfiles.Host {
	spares := make(map[int]hostfiles.Host)
	for _, h := range filter(r.hosts.all, r.isWaiting) {
		spares[h.id] = h.Host
	}
	return spares
}

func (r *Roster) isWaiting(h *host) bool {
	return h.spare && !h.barred && !h.reaching && h.arrival == nil && h.departure == nil && r.seats.load()[h] == 0
}

// mayJoin reports whether a spare is worth calling. A refused spare keeps its agent, and would
// otherwise be called without end.
func (h *host) mayJoin() bool { return h.unjoined < 2 }

func (in BadSpare) apply(r *Roster) {
	h := r.hosts.all[in.Host]
	if r.isDecided() || !r.isWaiting(h) {
		return // its ranks report their own errors
	}
	h.spare = false
	if h == r.hosts.head {
		h.reserve = true
		r.hostFailure(HostRefused, h, in.Err, "it gets ranks only if no other host is left")
		return
	}
	r.dismiss(h, "")
	r.endRecall(h)
	r.hostFailure(HostRefused, h, in.Err, "the job goes on without this spare")
}

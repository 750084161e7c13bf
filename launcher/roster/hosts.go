package roster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"halorun/hostfiles"
)

// host is a place for an agent. The tasks of an engine on one node are hosts with the same name.
type host struct {
	hostfiles.Host
	id      int
	label   string // its name for ranks: that of the first agent on the same machine
	machine string
	spare   bool
	offered bool // its agent has connected to this machine, and cannot be reached again
	reserve bool // it is the head, and users have given it no slots

	running  bool      // it has an agent
	reaching bool      // it is to get one, for lost ranks
	barred   bool      // it gets no lost ranks
	joined   bool      // it has arrived while the job ran
	detours  bool      // its ranks work without a store that they cannot reach
	lostAt   time.Time // when its agent was last lost, or zero
	lostBy   Cause
	left     bool

	heard         uint64 // messages from its agents
	reaches       int    // agents for lost ranks since a member last attached there
	unstarted     int    // members that failed to start there in a row
	unjoined      int    // arrivals in a row whose ranks have failed to join
	fatalFailures int    // images that have ended its members, and then succeeded elsewhere
	unreached     string // why its latest arrival got no agent

	setAside []*member // members set aside while the host stays; their slots stay empty

	arrival   *arrival
	departure *departure
	recall    recall
	stall     stall
	trouble   trouble
	drained   []int // the ranks that have ended there on purpose
}

// isUnfit reports whether members do not start or stay on the host.
func (h *host) isUnfit() bool { return h.barred || h.departure != nil || h.unstarted > 1 }

// withheld returns how many slots have no rank, but are not free.
func (h *host) withheld() int {
	if a := h.arrival; a != nil {
		return len(h.setAside) + a.ranks - len(a.seats)
	}
	return len(h.setAside)
}

// hosts are all hosts that a job knows.
type hosts struct {
	all  []*host // by id
	head *host
	// A hostfile may list far more hosts than are in these lists, which most steps read.
	//
	// missed has the lost hosts that the roster tries to bring back (recall.go).
	running, arriving, departing, missed []*host
	gatherBy                             time.Time     // until then, connected arrivals wait for the others
	parkAt                               time.Time     // see loading.go
	gap                                  time.Duration // see firstGap
	retried                              int           // further tries to replace departing hosts
}

func newHosts(c Config) (hs hosts) {
	for _, start := range c.Hosts {
		h := hs.add(start.Host)
		h.spare, h.barred = start.Spare, start.Failed
	}
	hs.gap = firstGap
	hs.head = hs.all[c.Head]
	hs.head.reserve = hs.head.Slots == 0
	for _, h := range append([]*host{hs.head}, hs.all...) {
		if machine := c.Hosts[h.id].Machine; machine != "" && !h.running {
			hs.connect(h, machine)
		}
	}
	return hs
}

func (hs *hosts) add(entry hostfiles.Host) *host {
	h := &host{Host: entry, id: len(hs.all), label: entry.Name}
	hs.all = append(hs.all, h)
	return h
}

func (hs *hosts) connect(h *host, machine string) {
	h.running, h.machine, h.label, h.unstarted = true, machine, h.Name, 0
	if i := slices.IndexFunc(hs.running, func(o *host) bool { return o.machine == machine }); i >= 0 {
		h.label = hs.running[i].label
	}
	hs.running = append(hs.running, h)
}

func (hs *hosts) disconnect(h *host) { h.running, hs.running = false, without(hs.running, h) }

// named returns the hosts that users mean by an entry.
func (hs *hosts) named(entry hostfiles.Host) []*host {
	return filter(hs.all, func(h *host) bool { return SameHost(h.Host, entry) && !h.reserve })
}

// freeName returns name, with a number if another host has it. Copies of one machine often have the
// same hostname, and ranks with the same host name would look for each other on loopback.
func (hs *hosts) freeName(name string) string {
	taken := map[string]bool{"localhost": true}
	for _, h := range slices.Concat(hs.running, hs.arriving, hs.departing) {
		taken[h.Name], taken[h.label] = true, true
	}
	free := name
	for n := 2; taken[free]; n++ {
		free = fmt.Sprintf("%s-%d", name, n)
	}
	return free
}

// place returns the host for a rank that was lost on the host before, or nil. It prefers that host,
// then a free slot on a connected host, on a connected spare host, and on other hosts. Otherwise it
// takes the host with the fewest ranks per slot, which is then crowded.
func (hs *hosts) place(before *host, load map[*host]int) (best *host, crowded bool) {
	if !before.isUnfit() {
		return before, false
	}
	const free, freeSpare, full, doubtful, reserve, unfit = 0, 1, 2, 3, 4, 5
	slots := func(h *host) int { return max(1, h.Slots) }
	tier := func(h *host) int {
		switch {
		case h.isUnfit():
			return unfit
		case h.reserve:
			return reserve
		case h.trouble.givenUp: // it may still be apart from the others
			return doubtful
		case load[h]+h.withheld() >= slots(h):
			return full
		case h.spare:
			return freeSpare
		}
		return free
	}
	for _, h := range hs.running {
		order := -1
		if best != nil {
			order = cmp.Or(tier(h)-tier(best), (load[h]+1)*slots(best)-(load[best]+1)*slots(h))
		}
		if order == 0 && (h.label == before.label) != (best.label == before.label) { // a lost task leaves a core on its node
			order = 1
			if h.label == before.label {
				order = -1
			}
		}
		// Of two equally full hosts, the head has more to do.
		if !h.barred && (order < 0 || order == 0 && best == hs.head && tier(h) == full) {
			best = h
		}
	}
	if best != nil && tier(best) <= freeSpare {
		return best, false
	}
	for _, h := range hs.all {
		if !h.running && !h.barred && h != hs.head {
			return h, false
		}
	}
	return best, true
}

func filter[T any](all []T, wanted func(T) bool) (some []T) {
	for _, one := range all {
		if wanted(one) {
			some = append(some, one)
		}
	}
	return some
}

// without returns a new list, so that a loop over the old one may go on.
func without(all []*host, h *host) []*host { return filter(all, func(o *host) bool { return o != h }) }

package roster

import (
	"errors"
	"math/bits"
	"slices"
)

func (b Blame) apply(r *Roster) {
	m, second := r.seats.members[b.Member], r.seats.members[b.Second]
	if r.isDecided() || !m.isAlive() || m.seat.mustLeave() {
		return
	}
	where := "host " + second.Label
	if second.Label == m.Label {
		where = rankLabel(second.Rank)
	}
	r.do(Event{Time: r.now, Kind: Retried, Cause: Failed, Member: m.Member, Rank: m.Rank, Host: m.Label, What: b.Failure, Action: "it succeeded on " + where})
	// A single failure may be bad luck, and must not cost a long job one host after the other.
	m.failures = m.failures<<(max(0, b.Successes)+1) | 1
	if m.failures&0b11 != 0b11 && bits.OnesCount8(m.failures) < 3 {
		return
	}
	if second.Label == m.Label {
		r.setRankAside(m)
	} else {
		r.setHostAside(m, Failed, ", because its failures succeed on other hosts")
	}
}

// setRankAside makes a member leave whose host is the only one.
func (r *Roster) setRankAside(m *member) {
	m.seat.aside, m.host.setAside = true, append(m.host.setAside, m)
	r.do(Event{
		Time: r.now, Kind: SetAside, Cause: Failed, Member: m.Member, Rank: m.Rank, Host: m.Label,
		What: process(m.Rank, m.Label) + " is set aside, because its failures succeed on other ranks", Action: "the other ranks take over its work",
	})
}

// setHostAside makes all ranks on a member's machine leave. They hand over what they have finished.
func (r *Roster) setHostAside(m *member, cause Cause, why string) {
	for _, h := range filter(r.hosts.running, func(h *host) bool { return h.label == m.Label }) {
		if h.arrival != nil && h.arrival.seats == nil {
			r.refuse(h, errors.New("it is set aside"))
		}
		if h != r.hosts.head {
			if h.running {
				r.beginDeparture(h)
			}
			continue
		}
		h.reserve = true
		for _, s := range r.seats.ranks() {
			s.aside = s.aside || s.host == h
		}
	}
	told := len(r.actions)
	action := "the other hosts take over its work"
	if spare := r.callSpare(); spare != nil {
		action = "spare host " + spare.Name + " takes over"
	}
	r.actions = slices.Insert(r.actions, told, Action(Event{
		Time: r.now, Kind: SetAside, Cause: cause, Member: m.Member, Rank: AgentRank, Host: m.Label,
		What: "host " + m.Label + " is set aside" + why, Action: action,
	}))
}

// detoured handles a host that cannot reach the store, but can still work. It stays unless a spare can replace it,
// because on some clusters only the head can reach the store.
func (r *Roster) detoured(m *member, why string) {
	if r.isDecided() || m.seat.mustLeave() || slices.ContainsFunc(r.hosts.running, func(h *host) bool { return h.label == m.Label && h.detours }) {
		return
	}
	m.host.detours = true
	if slices.ContainsFunc(r.hosts.all, r.isWaiting) {
		r.setHostAside(m, CutOff, ": "+why)
		return
	}
	r.do(Event{
		Time: r.now, Kind: Detoured, Cause: CutOff, Member: m.Member, Rank: AgentRank, Host: m.Label,
		What: "host " + m.Label + ": " + why, Action: "it works without the store, which puts more load on the head",
	})
}

// cutOff gives up a host that cannot reach the store. Its ranks cannot hand over their work, so they count as lost.
func (r *Roster) cutOff(h *host, why string) {
	h.barred = true
	Disconnected{Host: h.id, Cause: CutOff, How: "is set aside: " + why}.apply(r)
}

// replaceHead gives INPUT and OUTPUT to a new process that does not compute, because the rank that has them must leave.
// Its checkpoints are on the same machine.
func (r *Roster) replaceHead() {
	old := r.seats.head
	r.drop(old, &RankDied{Rank: old.Rank, Host: old.Host, Cause: Failed, How: "is set aside"})
	old.host.drained = append(old.host.drained, old.Rank)
	r.seats.addHead(r.hosts.head, r.epoch.number+1)
}

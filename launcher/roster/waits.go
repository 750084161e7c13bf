package roster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"halorun/comm"
	"halorun/launcher/control"
)

// standstillTime is how long a job may stand still before it says for what it waits.
const standstillTime = time.Minute

// standstill is what surveys have found out.
type standstill struct {
	since time.Time // when a member last advanced; zero before the first survey
	asked time.Time // of the latest survey
	line  string    // for what the job has waited then, or ""

	// The latest standstill that had an event: its beginning, its length, and the end of its chain.
	toldSince time.Time
	toldFor   time.Duration
	toldEnd   chainEnd

	worked    time.Time // when a rank of an SPMD program last did anything
	suspected []string  // the possible deadlocks that had an event
}

// begin forgets how long the job has stood still.
func (s *standstill) begin(now time.Time) { s.since, s.worked = now, now }

// answers are a member's two latest answers to surveys.
type answers struct {
	latest, before control.Activity
	at             time.Time
}

// chainEnd is the member at the end of a chain of waits.
type chainEnd struct {
	*member
	state  string  // a sentence without its subject
	waiter *member // may be nil
}

func (Survey) apply(r *Roster) {
	r.checkRest()
	s := &r.standstill
	if s.since.IsZero() || r.epoch.broken || r.isDecided() { // recoveries have their own messages
		s.begin(r.now)
	}
	s.line = ""
	if r.epoch.allHave(finished) && r.AwaitsVerdicts() {
		h, doing := filter(r.hosts.arriving, (*host).isLate)[0], "starting"
		if files := h.arrival.loadingFiles(); files != "" {
			doing = "loading " + files
		}
		s.line = fmt.Sprintf("the work is done, but host %s is still %s", h.Name, doing)
	} else if s.since.Before(s.asked) {
		r.explainStandstill()
	}
	sample := min(r.now.Sub(s.asked), longestSample)
	if wait := r.config.OutageWait; r.cutOff.reaches(wait, sample, &r.hosts) && !r.isDecided() { // before the head takes over
		r.do(Event{
			Time: r.now, Kind: HostUnreached, Cause: Unconnected, Rank: AgentRank, Host: r.hosts.head.label,
			What: fmt.Sprintf("the head has reached no host for %.0f s", wait.Seconds()), Routine: true, CutOff: true,
		})
	}
	next := r.watchSlowness(sample)
	s.asked = r.now
	for _, h := range r.hosts.running {
		r.do(Send{h.id, h.surveyFor(next, r.now)})
	}
}

// Standstill says for what the job waits, if nothing has advanced for standstillTime.
func (r *Roster) Standstill() string {
	if r.now.Sub(r.standstill.since) < standstillTime {
		return ""
	}
	return r.standstill.line
}

func (r *Roster) answered(m *member, a *control.Activity) {
	s := &r.standstill
	if a.Steps != m.answers.latest.Steps {
		s.begin(s.asked)
		s.line = ""
	}
	if a.Epoch != r.epoch.number {
		a.Peers, a.Rest = nil, control.Rest{}
	}
	if m.Rank != HeadRank && a.Rest.State == "" {
		s.worked = r.now
	}
	if a.Load != nil {
		var ours comm.Stats
		if r.config.Traffic != nil {
			ours = r.config.Traffic(m.Member)
		}
		m.load.take(a, ours, &r.epoch, r.now)
	}
	m.answers = answers{latest: *a, before: m.answers.latest, at: r.now}
	if a.Rest.State != "" {
		r.checkDeadlock(m)
	}
}

func (r *Roster) explainStandstill() {
	s, end := &r.standstill, r.endOfWaits()
	if end.member == nil {
		s.since = s.asked
		return
	}
	lasted := r.now.Sub(s.since)
	chain := process(end.Rank, end.Label)
	if w := end.waiter; w != nil {
		chain = fmt.Sprintf("%s waits in %s for %s, which", process(w.Rank, w.Label), w.callFor(end.member), chain)
	}
	s.line = fmt.Sprintf("nothing has advanced for %.0f s: %s %s", lasted.Seconds(), chain, end.state)

	switch {
	case s.toldSince.Equal(s.since):
		s.toldFor = lasted
	case end == s.toldEnd && lasted < 2*s.toldFor: // a job whose steps take minutes would repeat itself
	case r.hangs(end.host) && end.host.stall.told: // an event has named its disk
	case lasted >= standstillTime:
		s.toldSince, s.toldFor, s.toldEnd = s.since, lasted, end
		r.do(Event{Time: r.now, Kind: Stalled, Member: end.Member, Rank: end.Rank, Host: end.Label, What: s.line, Action: "the job waits"})
	}
}

// endOfWaits returns no member if the job is idle, or waits for user code, which has its own message.
//
// Most ranks have a receive pending all the time, such as for the head's next plan. So calls alone
// do not show where the chain ends. The likeliest causes come first.
func (r *Roster) endOfWaits() chainEnd {
	// The head comes first, since other ranks may read and write through it.
	members := filter(append([]*member{r.seats.head.member}, r.epoch.members...), (*member).isAlive)
	waiters := make(map[*member]*member)
	for _, m := range members {
		for _, peer := range r.awaitedBy(m) {
			waiters[peer] = m
		}
	}

	for _, m := range members {
		if m.answers.at.Before(r.standstill.asked) {
			return chainEnd{m, "does not answer the launcher", waiters[m]}
		}
		if m.loadingFiles != "" {
			return chainEnd{m, "is loading " + m.loadingFiles, nil}
		}
	}
	for _, m := range members {
		for _, peer := range r.awaitedBy(m) {
			if isHeldUp(peer, m) || isHeldUp(m, peer) {
				return chainEnd{peer, "cannot exchange data with " + RankLabel(m.Rank), m}
			}
		}
	}
	if slices.ContainsFunc(members, func(m *member) bool { return m.answers.latest.InCode }) {
		return chainEnd{}
	}
	for _, m := range members {
		if doing := m.answers.latest.Doing; doing != "" {
			return chainEnd{m, "is " + doing, waiters[m]}
		}
	}
	for _, m := range members {
		if !m.has[joined] && !m.has[fenced] {
			return chainEnd{m, "is still starting, or connecting to its peers", nil}
		}
		if waiters[m] != nil && r.awaitedBy(m) == nil {
			return chainEnd{m, "waits for no other rank", waiters[m]}
		}
	}
	return r.findCycle(members, waiters)
}

// findCycle follows the waits until a member repeats. Each awaited member must wait itself.
func (r *Roster) findCycle(members []*member, waiters map[*member]*member) chainEnd {
	first := slices.IndexFunc(members, func(m *member) bool { return waiters[m] != nil })
	if first < 0 {
		return chainEnd{}
	}
	next := func(m *member) *member { return r.awaitedBy(m)[0] }
	m := members[first]
	for seen := make(map[*member]bool); !seen[m]; m = next(m) {
		seen[m] = true
	}

	// Ranks mostly wait in a collective call only because another one has not reached it.
	for o := next(m); o != m; o = next(o) {
		if strings.Contains(next(o).callFor(next(next(o))), "(tag ") {
			m = o
			break
		}
	}
	end, third := next(m), next(next(m))
	state := fmt.Sprintf("waits in %s for %s, in a cycle of waits", end.callFor(third), process(third.Rank, third.Label))
	return chainEnd{end, state, m}
}

// awaitedBy returns the living members for which a call of m waits.
func (r *Roster) awaitedBy(m *member) (peers []*member) {
	for _, p := range m.answers.latest.Peers {
		if peer := r.epoch.member(p.Rank); p.Call != "" && peer != nil && peer.isAlive() {
			peers = append(peers, peer)
		}
	}
	return peers
}

func (m *member) callFor(peer *member) string {
	link, _ := linkTo(peer, m.answers.latest)
	return link.Call
}

// isHeldUp reports whether bytes were under way between two surveys, and none of them has arrived.
func isHeldUp(from, to *member) bool {
	out, _ := linkTo(to, from.answers.before)
	before, known := linkTo(from, to.answers.before)
	now, _ := linkTo(from, to.answers.latest)
	return known && now.Received == before.Received && now.Received < out.Sent
}

func linkTo(peer *member, a control.Activity) (_ comm.Peer, known bool) {
	if i := slices.IndexFunc(a.Peers, func(p comm.Peer) bool { return p.Rank == peer.number() }); i >= 0 {
		return a.Peers[i], true
	}
	return comm.Peer{}, false
}

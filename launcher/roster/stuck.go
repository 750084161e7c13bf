package roster

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

// complaints come from ranks whose links have failed. Most often the reason is a lost process, which
// will be reported soon. Otherwise two hosts can reach this one but not each other. Their ranks then
// connect again, and keep their work. If the hosts stay apart, one of them is given up.
type complaints []complaint

type complaint struct {
	by, about *member // about may be nil
	message   *control.Stuck
	heard     [2]uint64 // messages from both hosts so far
}

// complain adds a complaint. More may follow before resolveStuck decides.
func (e *epoch) complain(m *member, s *control.Stuck, now time.Time) {
	c := complaint{by: m, about: e.member(s.Rank), message: s}
	if c.about != nil {
		c.heard = [2]uint64{c.by.host.heard, c.about.host.heard}
	}
	e.complaints, e.verdictAt = append(e.complaints, c), cmp.Or(e.verdictAt, now.Add(causeTime))
}

// relevant leaves out complaints about closed connections, unless all are: a stuck rank closes its own
// connections, and its peers then complain.
func (cs complaints) relevant() complaints {
	if some := filter(cs, func(c complaint) bool { return !c.message.Closed }); len(some) > 0 {
		return some
	}
	return cs
}

// isUnconfirmed reports whether one of the two hosts has yet to prove that it is still alive.
func (c complaint) isUnconfirmed() bool {
	return c.by.host.heard < c.heard[0]+2 || c.about.host.heard < c.heard[1]+2
}

// isVerdict reports whether a rank of a required host has not been able to connect.
func (c complaint) isVerdict() bool {
	isNew := func(m *member) bool { return m.required && m.seat.arriving }
	isGuest := func(m *member) bool { return !m.required && m.seat.arriving }
	ends := []*member{c.by, c.about}
	return c.message.Status == control.StatusStart && slices.ContainsFunc(ends, isNew) && !slices.ContainsFunc(ends, isGuest)
}

// resolveStuck decides about the complaints.
func (r *Roster) resolveStuck() {
	e := &r.epoch
	if e.broken || r.isDecided() {
		return
	}
	cs := e.complaints.relevant()
	first, pairs := cs[0], filter(cs, func(c complaint) bool { return c.about != nil })
	ofArrivals := complaints(filter(pairs, func(c complaint) bool { return c.by.seat.arriving || c.about.seat.arriving }))
	// If the ranks have never been connected, users must correct the network first.
	neverConnected := e.number == firstEpoch && first.message.Status == control.StatusStart
	if i := slices.IndexFunc(ofArrivals, complaint.isVerdict); i >= 0 {
		first, neverConnected = ofArrivals[i], true
	}
	switch {
	case len(ofArrivals) > 0 && !neverConnected:
		for out, why := range ofArrivals.toGiveUp(r.hosts.head) {
			r.refuse(out.host, why.Err())
		}
	case slices.ContainsFunc(pairs, complaint.isUnconfirmed):
		e.verdictAt = r.now.Add(causeTime / 3)
	case r.config.MaxRestarts == 0 || first.about == nil || neverConnected:
		by, s := first.by, first.message
		r.failed(by, &RankFailed{Rank: by.Rank, Host: by.Label, Status: s.Status, Message: s.Message}, false)
	default:
		r.mendLinks(pairs)
	}
}

// apartBeats is for how many heartbeat timeouts two hosts may be apart.
const apartBeats = 3

// trouble has the failures of a host's links. They are forgotten only when the job has advanced and
// no failure is recent, since a link that loses large packets connects well, and then fails again.
type trouble struct {
	since   map[*host]time.Time // when the link to another host first failed
	latest  mark
	givenUp bool // recently
}

// linksWork notes that all ranks are connected.
func (r *Roster) linksWork() {
	r.apartSince = time.Time{}
	if r.rest.owed && r.rest.from.at.IsZero() {
		r.rest.from = r.mark()
	}
}

// mendLinks ends the epoch. It gives up one host of each pair that has stayed apart.
func (r *Roster) mendLinks(cs complaints) {
	isNews := r.apartSince.IsZero()
	if isNews {
		r.apartSince = r.now
		if !cs[0].message.Closed { // silence takes time to notice
			r.apartSince = r.now.Add(-control.LinkTimeout(r.config.Heartbeat))
		}
	}
	now := r.mark()
	var lasting complaints
	for _, c := range cs {
		apart := min(r.noteTrouble(c.by.host, c.about.host, now), r.noteTrouble(c.about.host, c.by.host, now))
		if apart >= apartBeats*r.config.Heartbeat {
			lasting = append(lasting, c)
		}
	}

	if len(lasting) == 0 && isNews {
		by, text := cs[0].by, withoutAdvice(cs[0].message.Message)
		r.do(Event{
			Time: r.now, Kind: Reconnecting, Cause: Isolated, Member: by.Member, Rank: by.Rank, Host: by.Label,
			What: text.String(), Words: text, Action: "the ranks connect again",
		})
	}
	for out, why := range lasting.toGiveUp(r.hosts.head) {
		r.isolate(out, why)
	}
	r.endEpoch(AgentRank, "a link has failed: "+cs[0].message.Message.String())
}

// noteTrouble notes that the link from h to another host has failed, and returns how long it has been failing.
func (r *Roster) noteTrouble(h, other *host, now mark) time.Duration {
	t := &h.trouble
	if t.since == nil || (!r.isRecent(t.latest.at) && now.done > t.latest.done) {
		t.since = make(map[*host]time.Time)
	}
	t.latest, t.since[other] = now, cmp.Or(t.since[other], r.apartSince)
	return r.now.Sub(t.since[other])
}

// toGiveUp yields members of different hosts, each with a complaint, until every complaint concerns
// one of these hosts.
func (cs complaints) toGiveUp(head *host) iter.Seq2[*member, notice.Text] {
	return func(yield func(*member, notice.Text) bool) {
		for len(cs) > 0 {
			out, why := cs.leastConnected(head)
			if !yield(out, why) {
				return
			}
			cs = filter(cs, func(c complaint) bool { return c.by.host != out.host && c.about.host != out.host })
		}
	}
}

// leastConnected returns a member on the host that is apart from the most other hosts, now and else
// earlier. Ties go to the newest rank. But arriving members come first, and the head comes last.
func (cs complaints) leastConnected(head *host) (worst *member, why notice.Text) {
	apart, seen := make(map[*host]int), make(map[[2]*host]bool)
	for _, c := range cs {
		for _, pair := range [][2]*host{{c.by.host, c.about.host}, {c.about.host, c.by.host}} {
			if !seen[pair] {
				seen[pair] = true
				apart[pair[0]]++
			}
		}
	}
	weights := func(m *member) []int {
		dispensable := 1
		if m.seat.arriving {
			dispensable = 2
		} else if m.host == head {
			dispensable = 0
		}
		return []int{dispensable, apart[m.host], len(m.host.trouble.since), m.Rank}
	}

	for _, c := range cs {
		for _, m := range []*member{c.by, c.about} {
			if worst == nil || slices.Compare(weights(m), weights(worst)) > 0 {
				worst, why = m, c.message.Message
			}
		}
	}
	return worst, why
}

// isolate gives up a member's host, or only the member if both ends of its link are on the head.
func (r *Roster) isolate(out *member, why notice.Text) {
	h := out.host
	err := &RankDied{Rank: out.Rank, Host: out.Label, Cause: Isolated}
	err.How = "was given up: it cannot exchange data with other ranks (" + withoutAdvice(why) + ")"
	if h != r.hosts.head {
		h.barred, h.trouble.givenUp = true, true
		err.Rank = AgentRank
	}
	r.beginRecall(h)
	r.rest = rest{owed: true}
	for _, m := range r.epoch.members {
		if m == out || (m.host == h && h.barred) {
			r.lose(m, err)
		}
	}
}

// withoutAdvice leaves out the advice on firewalls, which does not fit a job that was connected.
func withoutAdvice(complaint notice.Text) notice.Text {
	fact, _ := complaint.Cut("; ")
	return fact
}

package roster

import (
	"cmp"
	"errors"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

// complaints come from ranks whose links have failed. Most often the reason is a lost process, which
// will be reported soon. Otherwise two hosts can reach this one but not each other. Their ranks then
// connect again, and keep all their work. If the hosts stay apart, one of them is given up.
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

// isConfirmed reports whether both hosts have proved since the complaint that they are alive.
func (c complaint) isConfirmed() bool {
	return c.by.host.heard >= c.heard[0]+2 && c.about.host.heard >= c.heard[1]+2
}

// resolveStuck decides about the complaints.
func (r *Roster) resolveStuck() {
	e := &r.epoch
	if e.broken || r.isDecided() {
		return
	}
	first := e.complaints.relevant()[0]
	by, about, text := first.by, first.about, first.message.Message
	// If the ranks have never been connected, users must correct the network first.
	neverConnected := e.number == firstEpoch && first.message.Status == control.StatusStart
	switch {
	case by.seat.arriving:
		r.refuse(by.host, text.Err())
	case about != nil && about.seat.arriving:
		r.refuse(about.host, text.Err())
	case about != nil && !first.isConfirmed():
		e.verdictAt = r.now.Add(causeTime / 3)
	case r.config.MaxRestarts == 0 || about == nil || neverConnected:
		r.failed(by, &RankFailed{Rank: by.Rank, Host: by.Label, Status: first.message.Status, Message: text}, false)
	default:
		r.mendLinks(filter(e.complaints.relevant(), func(c complaint) bool { return c.about != nil }))
	}
}

// apartBeats is for how many heartbeat timeouts two hosts may be apart.
const apartBeats = 3

// trouble has the failures of a host's links. They count until the job has advanced, and none is
// recent: a link that loses only large packets connects well, and then fails again.
type trouble struct {
	since   map[*host]time.Time // when the link to another host first failed
	latest  mark
	givenUp bool // since the ranks were last connected
}

// linksWork notes that all ranks are connected.
func (r *Roster) linksWork() {
	r.apartSince = time.Time{}
	for _, h := range r.hosts.running {
		h.trouble.givenUp = false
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
		by, text := cs[0].by, cs[0].message.Message
		r.do(Event{
			Time: r.now, Kind: Reconnecting, Cause: Isolated, Member: by.Member, Rank: by.Rank, Host: by.Label,
			What: text.String(), Words: text, Action: "the ranks connect again, and keep their work",
		})
	}
	for len(lasting) > 0 {
		out, why := lasting.leastConnected(r.hosts.head)
		r.isolate(out, why)
		lasting = filter(lasting, func(c complaint) bool { return c.by.host != out.host && c.about.host != out.host })
	}
	r.breakEpoch(cs[0].about, errors.New("has a link that has failed"))
}

// noteTrouble notes that the link from h to another host has failed, and returns for how long it does.
func (r *Roster) noteTrouble(h, other *host, now mark) time.Duration {
	t := &h.trouble
	if t.since == nil || (!r.isRecent(t.latest.at) && now.done > t.latest.done) {
		t.since = make(map[*host]time.Time)
	}
	t.latest, t.since[other] = now, cmp.Or(t.since[other], r.apartSince)
	return r.now.Sub(t.since[other])
}

// leastConnected returns a member on the host that has trouble with the most other hosts, and a
// complaint that concerns it. It prefers other hosts to the head, and then the highest rank number.
func (cs complaints) leastConnected(head *host) (worst *member, why notice.Text) {
	weight := func(m *member) int {
		if m.host == head {
			return 0
		}
		return len(m.host.trouble.since)
	}
	for _, c := range cs {
		for _, m := range []*member{c.by, c.about} {
			if worst == nil || cmp.Or(weight(m)-weight(worst), m.number()-worst.number()) > 0 {
				worst, why = m, c.message.Message
			}
		}
	}
	return worst, why
}

// isolate gives up a member's host, or only the member if both ends of its link are on the head.
func (r *Roster) isolate(out *member, why notice.Text) {
	h := out.host
	err := &RankDied{Rank: out.Rank, Host: out.Label, Cause: Isolated, How: "was given up: it cannot exchange data with other ranks (" + why + ")"}
	h.barred = h != r.hosts.head
	h.trouble.givenUp = h.barred
	r.beginRecall(h)
	for _, m := range r.epoch.members {
		if m == out || (m.host == h && h.barred) {
			r.lose(m, err)
		}
	}
}

package roster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"halorun/comm"
	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/launcher/control"
)

// suspectTime is how long a possible deadlock lasts before it gets a warning.
const suspectTime = 5 * time.Second

// checkDeadlock ends the job if no rank can ever continue. m has just answered a survey.
//
// This is termination detection by channel counting (Mattern 1987). If only a message can wake each
// rank, and each link has delivered all that was sent, no rank can be the first to wake. That holds
// although the ranks have answered at different times.
func (r *Roster) checkDeadlock(m *member) {
	s, e := &r.standstill, &r.epoch
	ranks := filter(e.members, func(m *member) bool { return m.Rank != HeadRank })
	mayWork := func(m *member) bool {
		// A peer without links has closed its world. The call then gets its message, or an error.
		awaitsClosed := slices.ContainsFunc(r.awaitedBy(m), func(peer *member) bool { return len(peer.answers.latest.Peers) == 0 })
		return m.answers.latest.Rest.State == "" || m.answers.latest.Epoch != e.number || awaitsClosed
	}
	if e.broken || e.allHave(finished) || slices.ContainsFunc(ranks, mayWork) || hasBytesUnderWay(ranks) {
		return
	}

	summary, calls := summarize(ranks), listCalls(ranks)
	doubter := slices.IndexFunc(ranks, func(m *member) bool { return m.answers.latest.Rest.Doubt != "" })
	if doubter < 0 {
		r.failed(m, &RankFailed{
			Rank: m.Rank, Host: m.Label, Status: control.StatusFailed, UserCode: true,
			Message: notice.Quote("deadlock: " + summary), Traceback: strings.Join(calls, "\n"),
		}, false)
		return
	}

	patience := suspectTime
	for _, m := range ranks {
		patience = max(patience, m.answers.latest.Rest.Patience)
	}
	if r.now.Sub(s.worked) >= patience && !slices.Contains(s.suspected, summary) {
		s.suspected = append(s.suspected, summary)
		m = ranks[doubter]
		what := "possible deadlock: " + summary
		if calls != nil {
			what += " (" + strings.Join(calls[:min(3, len(calls))], "; ") + ")"
		}
		r.do(Event{
			Time: r.now, Kind: Stalled, Member: m.Member, Rank: m.Rank, Host: m.Label,
			What:   what,
			Action: fmt.Sprintf("the job goes on, since rank %d has %s", m.Rank, m.answers.latest.Rest.Doubt),
		})
	}
}

func hasBytesUnderWay(ranks []*member) bool {
	type way struct{ from, to int }
	underWay := make(map[way]int64)
	for _, m := range ranks {
		for _, p := range m.answers.latest.Peers {
			underWay[way{m.number(), p.Rank}] += p.Sent
			underWay[way{p.Rank, m.number()}] -= p.Received
		}
	}
	for _, bytes := range underWay {
		if bytes != 0 {
			return true
		}
	}
	return false
}

// summarize names the ranks in each state, so that the odd one among many stands out.
func summarize(ranks []*member) string {
	var states []string
	members := make(map[string][]int)
	for _, m := range ranks {
		state := m.answers.latest.Rest.State
		if members[state] == nil {
			states = append(states, state)
		}
		members[state] = append(members[state], m.Rank)
	}
	for i, state := range states {
		format := "rank %s is %s"
		if len(members[state]) > 1 {
			format = "ranks %s are %s"
		}
		states[i] = fmt.Sprintf(format, readable.Ranges(members[state]), state)
	}
	return strings.Join(states, "; ")
}

// listCalls returns a line for each rank with its pending calls, and the messages that they do not match.
func listCalls(ranks []*member) (lines []string) {
	for _, m := range ranks {
		var calls, early []string
		for _, p := range m.answers.latest.Peers {
			if p.Call != "" {
				calls = append(calls, fmt.Sprintf("for rank %d in %s", p.Rank, p.Call))
			}
			if p.Early != "" && !m.awaitsTag(p.Early) {
				early = append(early, fmt.Sprintf("from rank %d (%s)", p.Rank, p.Early))
			}
		}
		if calls == nil {
			continue
		}
		line := fmt.Sprintf("%s waits %s", process(m.Rank, m.Label), notice.Enumerate(calls))
		if early != nil {
			line += "; no call receives the message " + notice.Enumerate(early)
		}
		lines = append(lines, line)
	}
	return lines
}

// awaitsTag reports whether the member is in the collective call that a tag belongs to.
func (m *member) awaitsTag(tag string) bool {
	isIn := func(p comm.Peer) bool { return strings.HasSuffix(p.Call, "("+tag+")") }
	return !strings.HasPrefix(tag, "tag ") && slices.ContainsFunc(m.answers.latest.Peers, isIn)
}

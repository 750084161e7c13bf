package roster

import (
	"fmt"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
)

const (
	// stallTime is how long a member may hang in a file system before its host is named.
	stallTime = 25 * time.Second
	// lastHostStallTime is how long the only host may hang before the head takes over. No other
	// host shows whether the file server still works.
	lastHostStallTime = 90 * time.Second
)

// stalled handles a member that hangs in a file system. Its host is set aside, unless the file
// server seems to hang for all hosts. Then the job waits, as the mounts do.
func (r *Roster) stalled(m *member, s *control.Stalled) {
	h := m.host
	if !r.hangs(h) {
		h.stall.told = false
	}
	h.stall.seen = r.now
	if s.Lasted < stallTime || r.isDecided() {
		return
	}

	why := fmt.Sprintf("its disk or mount has not answered for %.0f s (%s)", s.Lasted.Seconds(), s.File)
	othersWork := slices.ContainsFunc(r.seats.ranks(), func(o *seat) bool { return o.stays() && !r.hangs(o.host) })
	isLast := !slices.ContainsFunc(r.seats.ranks(), func(o *seat) bool { return o.host != h })
	replaceable := othersWork || (isLast && (r.hasSpare() || s.Lasted >= lastHostStallTime))
	switch {
	case replaceable && !r.hangs(r.hosts.head) && r.hasFewSuspects() && r.config.MaxRestarts > 0:
		r.suspects++
		r.abandon(h, Failed, notice.Quote(why))
	case !h.stall.told:
		h.stall.told = true
		r.do(Event{
			Time: r.now, Kind: Stalled, Cause: Silent, Member: m.Member, Rank: AgentRank, Host: m.Label,
			What: "host " + m.Label + ": " + why, Action: "the job waits, since the file server may be to blame",
		})
	}
}

// stall is what the roster knows of a host that hangs in a file system.
type stall struct {
	seen time.Time // when a member last reported it
	told bool
}

func (r *Roster) hangs(h *host) bool { return r.now.Sub(h.stall.seen) < 3*control.StallEvery }

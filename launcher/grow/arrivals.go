package grow

import (
	"fmt"
	"strings"
	"time"

	"halorun/hostfiles"
	"halorun/internal/readable"
)

// arrivals follows the machines that are requested and do not work yet.
type arrivals struct {
	booting time.Time // when more were requested; zero if that no longer measures the boot time
	awaited time.Time // since when growing waits for them, or zero
	late    int       // how many growing no longer waits for
}

// newMachine returns the machine for a host that the provider has printed for the first time. The
// machine counts as late if arrivals.late includes machines that the provider had not printed yet.
func (g *grower) newMachine(h hostfiles.Host) *machine {
	unprinted := g.arrivals.late
	for _, m := range g.machines {
		if m.late {
			unprinted--
		}
	}
	return &machine{Host: h, phase: joining, listed: true, late: unprinted > 0, requested: g.arrivals.booting, deadline: time.Now().Add(g.Script.Timeout)}
}

// arrived measures the boot time by a machine that has joined. A late machine sets the boot time
// only if it is the only one that works.
func (g *grower) arrived(m *machine) {
	if m.late {
		g.arrivals.late = max(0, g.arrivals.late-1)
	}
	if !m.requested.IsZero() && (!m.late || g.count(working) == 1) {
		g.policy.boot = time.Since(m.requested)
	}
	m.late, m.requested = false, time.Time{}
}

// followArrivals ends the wait for machines that take much longer than the boot time.
func (g *grower) followArrivals(now time.Time) {
	a, n := &g.arrivals, g.count(working)
	missing := max(0, g.asked-n)
	a.late = min(a.late, missing)
	switch {
	case missing == a.late:
		a.awaited = (time.Time{})
		if n > 0 {
			a.booting = time.Time{}
		}
	case g.failure != "", g.granted != g.asked: // a script may return only when its machines have booted
	case a.awaited.IsZero():
		a.awaited = now
	case now.Sub(a.awaited) >= g.policy.patience():
		a.late = missing
		g.warnUndelivered()
		g.markLate()
	}
}

func (g *grower) warnUndelivered() {
	if g.delivered < g.granted {
		g.warnOnce(fmt.Sprintf("the provider has delivered only %d of %s; check its quota and what %s prints",
			g.delivered, readable.Count(g.granted, "machine"), g.Script.Path))
	}
}

func (g *grower) markLate() {
	var names []string
	for _, m := range g.machines {
		if m.phase == joining {
			m.late, names = true, append(names, m.Name)
		}
	}
	if names != nil {
		g.warnOnce(fmt.Sprintf("growing no longer waits for %s; a host that does not join is given back within %v (--provider-timeout)",
			strings.Join(names, ", "), g.Script.Timeout))
	}
}

func (g *grower) warnOnce(text string) {
	if !g.warned[text] {
		g.warned[text] = true
		g.Log.Warn(text)
	}
}

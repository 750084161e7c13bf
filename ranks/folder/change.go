package folder

import (
	"errors"
	"slices"
)

// When members join or leave on purpose, small pictures go on. A large picture changes over:
//
//	Dispatcher   orderYield ─────────────► orderOver ──────────► orderLarge
//	members      finish their tiles, tellYielded    keep them    continue in the next epoch
//
// A member that leaves returns the pictures that it has not begun, and hands over its tiles. It then gets
// orderLeave.

// errReturned is why a member that leaves does not compute a picture.
var errReturned = errors.New("the picture is returned")

// yield lets the members finish their present tiles, because those of a later epoch are ready.
func (g *together) yield() {
	if g.yielded == nil && g.begun && !g.told {
		g.yielded, g.dispatcher.gone = make(map[*service]bool), max(g.dispatcher.gone, g.epoch)
		for s := range g.waits {
			s.post(order{Kind: orderYield})
		}
	}
	for s := range g.waits {
		if !g.yielded[s] {
			return
		}
	}
	g.over(order{Kind: orderOver})
}

// forgetLarge tells the members to drop what they have of a large picture. d.mu must be held.
func (d *Dispatcher) forgetLarge(done bool) {
	for _, s := range d.services {
		s.holds = false
		s.post(order{Kind: orderForget, Keep: done})
	}
}

// discardPaused gives up the tiles of the paused picture. d.mu must be held.
func (d *Dispatcher) discardPaused() {
	if out := d.paused.out; out != nil {
		out.abort()
	}
	d.paused = nil
	d.forgetLarge(false)
}

// drain makes sure that members who leave get no more pictures, and lets them go when they have none.
// d.mu must be held.
func (d *Dispatcher) drain() {
	for _, s := range d.services {
		if !s.place.Leaving {
			continue
		}
		s.lanes = 0
		d.requests = slices.DeleteFunc(d.requests, func(r *request) bool { return r.by == s })
		if len(s.has) == 0 && !s.holds && !s.drained {
			s.drained = true
			s.post(order{Kind: orderLeave})
		}
	}
}

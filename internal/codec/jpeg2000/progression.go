package jpeg2000

import (
	"image"
	"slices"
)

// The progressions name their loops from the outermost: layer, resolution, component and position.
const (
	orderLRCP = iota
	orderRLCP
	orderRPCL
	orderPCRL
	orderCPRL
)

// progressionChange is an entry of POC. It takes the packets within its limits that no earlier entry has taken.
type progressionChange struct {
	firstResolution, firstComponent int
	layers, resolutions, components int
	order                           int
}

// sortKey returns the place of a precinct in a progression. Precincts go through their layers together if the first
// shared numbers of their keys are equal.
func (t *tile) sortKey(p *precinct, order int) (key [4]int, shared int) {
	c, r := int(p.component), int(p.resolution)
	if order <= orderRLCP {
		return [4]int{r, c, p.index.Y, p.index.X}, order - orderLRCP
	}
	component := &t.components[c]
	at := times(times(p.index, component.resolutions[r].precinct), component.step).Mul(1 << (component.levels - r))
	at = image.Pt(max(at.X, t.bounds.Min.X), max(at.Y, t.bounds.Min.Y))
	switch order {
	case orderRPCL:
		return [4]int{r, at.Y, at.X, c}, 4
	case orderPCRL:
		return [4]int{at.Y, at.X, c, r}, 4
	}
	return [4]int{c, at.Y, at.X, r}, 4
}

// orderPackets lists the precinct of each packet, for at most the given number of packets.
func (t *tile) orderPackets(most int) error {
	changes := t.changes
	if changes == nil {
		changes = []progressionChange{{0, 0, t.layers, mostLevels + 1, mostComponents, t.progression}}
	}
	type entry struct {
		key      [4]int
		precinct int32
	}
	var entries []entry
	steps := 1<<20 + 32*(most+len(t.precincts)) // entries that overlap could otherwise take hours
	for _, change := range changes {
		layers, shared := min(change.layers, t.layers), 0
		entries, steps = entries[:0], steps-len(t.precincts)
		for i := range t.precincts {
			p := &t.precincts[i]
			c, r := int(p.component), int(p.resolution)
			inside := c >= change.firstComponent && c < change.components &&
				r >= change.firstResolution && r < change.resolutions
			if inside && int(p.packets) < layers {
				next := entry{precinct: int32(i)}
				next.key, shared = t.sortKey(p, change.order)
				entries = append(entries, next)
			}
		}
		slices.SortFunc(entries, func(a, b entry) int { return slices.Compare(a.key[:], b.key[:]) })
		for rest := entries; len(rest) > 0; {
			n, first := 0, layers
			for ; n < len(rest) && slices.Equal(rest[n].key[:shared], rest[0].key[:shared]); n++ {
				first = min(first, int(t.precincts[rest[n].precinct].packets))
			}
			for layer := first; layer < layers && steps >= 0; layer++ {
				steps -= n
				for _, e := range rest[:n] {
					p := &t.precincts[e.precinct]
					if int(p.packets) != layer {
						continue
					}
					if len(t.order) == most {
						t.short = true
						return nil
					}
					t.order, p.packets = append(t.order, e.precinct), p.packets+1
				}
			}
			rest = rest[n:]
		}
		if steps < 0 {
			return unsupported("%d changes of progression in a tile", len(changes))
		}
	}
	return nil
}

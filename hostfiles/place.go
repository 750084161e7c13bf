package hostfiles

import (
	"halorun/internal/option"
	"halorun/internal/readable"
)

// MapBy is the order in which ranks are assigned to hosts.
type MapBy string

const (
	BySlot MapBy = "slot" // fill each host before the next
	ByNode MapBy = "node" // one rank to each host in turn
)

// ParseMapBy parses "slot" or "node".
func ParseMapBy(s string) (MapBy, error) {
	switch m := MapBy(s); m {
	case BySlot, ByNode:
		return m, nil
	}
	return "", option.Errorf("map-by", " %q: use slot or node", s)
}

// Place returns the index of the host for each rank. If n is 0, there are as many ranks as slots.
// More ranks than slots require oversubscribe. Then the slots are filled first, and the remaining
// ranks are assigned in turn to hosts with fewer ranks than their MaxSlots.
func Place(hosts []Host, n int, by MapBy, oversubscribe bool) ([]int, error) {
	slots := Slots(hosts)
	if n == 0 {
		n = slots
	}
	if n > slots && !oversubscribe {
		return nil, option.Errorf("np", "=%d: only %s on %s; add slots, or use option oversubscribe", n, readable.Count(slots, "slot"), readable.Count(len(hosts), "host"))
	}
	ranks, err := share(hosts, n, by)
	if err != nil {
		return nil, err
	}
	placement := make([]int, 0, n)
	if by == BySlot {
		for h, count := range ranks {
			for range count {
				placement = append(placement, h)
			}
		}
		return placement, nil
	}
	for round := 0; len(placement) < n; round++ {
		for h, count := range ranks {
			if round < count {
				placement = append(placement, h)
			}
		}
	}
	return placement, nil
}

// share returns how many of n ranks each host gets.
func share(hosts []Host, n int, by MapBy) ([]int, error) {
	ranks := make([]int, len(hosts))
	left := n
	if by == BySlot {
		for h := range hosts {
			ranks[h] = min(left, hosts[h].Slots)
			left -= ranks[h]
		}
	}
	// Assign one rank to each host in turn, first within the slots, then beyond them.
	for _, room := range []func(Host) int{
		func(h Host) int { return h.Slots },
		func(h Host) int {
			if h.MaxSlots == 0 {
				return n
			}
			return h.MaxSlots
		},
	} {
		for progress := true; progress && left > 0; {
			progress = false
			for h := range hosts {
				if left > 0 && ranks[h] < room(hosts[h]) {
					ranks[h]++
					left--
					progress = true
				}
			}
		}
	}
	if left > 0 {
		return nil, option.Errorf("np", "=%d: max_slots allows only %d ranks on %d hosts", n, n-left, len(hosts))
	}
	return ranks, nil
}

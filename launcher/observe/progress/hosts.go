package progress

import (
	"fmt"
	"slices"
	"strings"

	"halorun/launcher/observe"
	"halorun/launcher/roster"
)

// mostNamed limits the hosts that Changes names for each state.
const mostNamed = 4

// Changes names the hosts that arrive, drain or have left, the latest first. It is empty if there
// are none.
func (st *Standing) Changes() string {
	hosts := slices.Clone(st.Fleet)
	slices.SortStableFunc(hosts, func(a, b observe.Host) int { return b.Since.Compare(a.Since) })
	var parts []string
	for _, state := range []roster.HostState{roster.StateArriving, roster.StateDraining, roster.StateLeft} {
		var names []string
		for _, h := range hosts {
			if h.State == state {
				names = append(names, h.Name)
			}
		}
		if more := len(names) - mostNamed; more > 0 {
			names = append(names[:mostNamed], fmt.Sprintf("%d more", more))
		}
		if len(names) > 0 {
			parts = append(parts, fmt.Sprintf("%s: %s", state, strings.Join(names, ", ")))
		}
	}
	return strings.Join(parts, "; ")
}

// Package inspect finds out whether anything but a message can wake a rank of an SPMD program. It
// looks at the process from outside its calls, so messages pay nothing for it.
//
// A goroutine that waits in comm needs a message. One that waits for a lock or a WaitGroup, or to
// send on a channel, needs another goroutine. Any other one may continue by itself, and a timer
// may start a new one.
package inspect

import (
	"cmp"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"time"

	"halorun/comm"
	"halorun/launcher/control"
)

// Rank says why the function of this process does nothing.
func Rank(world *comm.World) control.Rest {
	if world.Broken() != nil {
		return control.Rest{}
	}
	hasCall := slices.ContainsFunc(world.Peers(), func(p comm.Peer) bool { return p.Call != "" })
	for range 5 {
		before := goroutinesCreated()
		rest := judge(goroutines(), hasCall)
		if rest.State == "" || rest.Doubt != "" {
			return rest
		}
		rest.Doubt = pendingTimer(runtime.Version())
		if goroutinesCreated() == before { // otherwise a timer may have fired between the two looks
			return rest
		}
	}
	return control.Rest{}
}

func goroutinesCreated() uint64 {
	sample := []metrics.Sample{{Name: "/sched/goroutines-created:goroutines"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// judge reads the stacks. hasCall says that a call of the launcher's world is pending; a program may have other worlds.
func judge(all []goroutine, hasCall bool) (rest control.Rest) {
	var states []string
	for _, g := range all {
		isBusy := !hasPrefix(g.state, "select", "chan ", "IO wait", "sync.WaitGroup", "sync.Cond")
		waits := g.calls("halorun/comm.(*link).wait", "halorun/comm.(*link).sendAnnounced")
		switch {
		case g.calls("halorun/comm.") && (isBusy || g.calls("halorun/comm.(*link).write", "halorun/comm.(*link).connect")):
			return control.Rest{}
		case g.calls("halorun/launcher/spmd/program.ask"): // the launcher will answer Save and Restore
			return control.Rest{}
		case !g.isUsers():
		case waits && !hasCall:
			return control.Rest{}
		case g.calls("halorun/launcher/spmd/program.afterGoexit"):
			states = append(states, "gone after runtime.Goexit"+g.site())
		case g.calls("halorun/launcher/client.(*Membership).Next"):
			states = append(states, "done, since the function has returned")
		case waits:
			states = append(states, "waiting in "+g.commCall()+g.site())
		case g.needsAnother():
		case g.runsFunction() && !g.receives():
			return control.Rest{} // it computes or sleeps while its messages wait
		default:
			rest.Doubt = cmp.Or(rest.Doubt, "a goroutine"+g.site()+" that may still send")
		}
	}
	if states == nil {
		return outsideComm(all)
	}
	slices.Sort(states)
	rest.State = strings.Join(slices.Compact(states), " and ")
	return rest
}

// longestSleep is how long a wait is taken for a sleep, if a timer may end it.
const longestSleep = time.Minute

// outsideComm says where the function waits, if no goroutine of the user computes or sleeps. What a lock
// or a channel waits for is unknown, so that is never a certain deadlock.
func outsideComm(all []goroutine) control.Rest {
	rest := control.Rest{Doubt: "no call of comm, and something else may end its wait"}
	for _, g := range all {
		switch {
		case !g.isUsers() || g.needsAnother():
		case g.receives():
			rest.Patience = longestSleep
		default:
			return control.Rest{}
		}
		if g.runsFunction() {
			reason, _, _ := strings.Cut(g.state, ",")
			rest.State = "waiting in " + reason + g.site()
		}
	}
	if rest.State != "" && pendingTimer(runtime.Version()) != "" {
		rest.Patience = longestSleep
	}
	return rest
}

// needsAnother reports whether only another goroutine can wake g.
func (g goroutine) needsAnother() bool {
	return hasPrefix(g.state, "sync.", "chan send", "select (no cases)", "coroutine")
}

func (g goroutine) receives() bool { return hasPrefix(g.state, "chan receive", "select") }

func hasPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}

// isOwn reports whether a function is Halorun's.
func isOwn(function string) bool {
	return hasPrefix(function, "halorun/comm.", "halorun/launcher/", "halorun/internal/")
}

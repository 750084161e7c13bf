package inspect

import (
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// goroutine is an entry of runtime.Stack.
type goroutine struct {
	state  string  // such as "chan receive, 2 minutes"
	frames []frame // from the innermost call to the go statement
}

type frame struct{ function, line string }

var (
	statePattern = regexp.MustCompile(`^goroutine .*?\[(.*)\]`)
	framePattern = regexp.MustCompile(`(?m)^(?:created by )?(.+)\n\t(.+:\d+)`)
	// callPattern finds Recv in "halorun/comm.(*World).Recv(…)" and in "halorun/comm.Recv[...](…)".
	callPattern = regexp.MustCompile(`^halorun/comm\.(?:\(\*\w+\)\.)?([A-Z]\w*)`)
)

// goroutines returns all goroutines at one instant. With many thousands it returns none, since the
// process stands still meanwhile.
func goroutines() (all []goroutine) {
	count := runtime.NumGoroutine()
	if count > 20000 {
		return nil
	}
	dump := make([]byte, 64<<10+count*8<<10)
	n := runtime.Stack(dump, true)
	if n == len(dump) {
		return nil
	}

	for entry := range strings.SplitSeq(string(dump[:n]), "\n\n") {
		var g goroutine
		if m := statePattern.FindStringSubmatch(entry); m != nil {
			g.state = m[1]
		}
		for _, m := range framePattern.FindAllStringSubmatch(entry, -1) {
			g.frames = append(g.frames, frame{m[1], path.Base(m[2])})
		}
		all = append(all, g)
	}
	return all
}

// calls reports whether the goroutine is in a function with one of these prefixes.
func (g goroutine) calls(prefixes ...string) bool {
	return slices.ContainsFunc(g.frames, func(f frame) bool { return hasPrefix(f.function, prefixes...) })
}

// runsFunction reports whether the goroutine is in the function that was given to spmd.Main.
func (g goroutine) runsFunction() bool { return g.calls("halorun/launcher/spmd/program.(*rank).call") }

// isUsers reports whether the goroutine may run code of the user. One with only library frames counts, too.
func (g goroutine) isUsers() bool {
	if g.runsFunction() || g.calls("halorun/comm.(*Mover)") {
		return true
	}
	for _, f := range slices.Backward(g.frames) {
		if !f.isLibrary() {
			return !isOwn(f.function) && !hasPrefix(f.function, "os/signal.Notify.")
		}
	}
	return true
}

// isLibrary reports whether the function only starts or blocks goroutines for its callers.
func (f frame) isLibrary() bool {
	return hasPrefix(f.function, "runtime.", "internal/", "sync.", "time.", "context.", "golang.org/x/sync/")
}

// commCall returns the name under which the user has called comm.
func (g goroutine) commCall() (name string) {
	for _, f := range g.frames {
		if m := callPattern.FindStringSubmatch(f.function); m != nil {
			name = m[1]
		}
	}
	return name
}

// site returns the user's innermost line, as " at main.go:12", or "".
func (g goroutine) site() string {
	inComm := slices.IndexFunc(g.frames, func(f frame) bool { return callPattern.MatchString(f.function) })
	for _, f := range g.frames[inComm+1:] {
		if !f.isLibrary() && !isOwn(f.function) {
			return " at " + f.line
		}
	}
	return ""
}

package transport

import (
	"context"
	"testing"
	"time"
)

func TestChoiceOfSources(t *testing.T) {
	const machine = "x86_64"
	var s *sources
	// begin returns nil for a host that has to wait.
	begin := func(machine string, canFetch bool) *transfer {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began, _ := s.begin(ctx, machine, canFetch)
		return began
	}
	fromLauncher := func(began *transfer) bool { return began != nil && began.from == nil }
	share := func(began *transfer) *source {
		added := &source{machine: began.machine, until: time.Now().Add(time.Hour)}
		s.end(began, added, false)
		return added
	}
	seed := func() (first []*transfer) {
		s = newSources(seeds, perSource)
		for range seeds {
			first = append(first, begin(machine, true))
		}
		return first
	}

	first := seed()
	if !fromLauncher(first[seeds-1]) || s.wanted() {
		t.Error("a few hosts pass the program on")
	}
	if begin(machine, true) != nil || !s.wanted() {
		t.Error("one more host does not wait for a source")
	}
	if !fromLauncher(begin(machine, false)) {
		t.Error("a host that cannot fetch waits")
	}
	a, b := share(first[0]), share(first[1])
	if !fromLauncher(begin("aarch64", true)) {
		t.Error("the first host of another architecture does not get the program from the launcher")
	}
	var fetching []*transfer
	for i := range 2 * perSource {
		if fetching = append(fetching, begin(machine, true)); fetching[i].from != []*source{a, b}[i%2] {
			t.Errorf("host %d does not get the least busy source", i)
		}
	}
	if begin(machine, true) != nil {
		t.Error("a host does not wait while all sources are busy")
	}
	for i := 0; i < len(fetching); i += 2 {
		s.fallBack(fetching[i])
		s.end(fetching[i], nil, false)
	}
	if begin(machine, true) != nil {
		t.Error("a dead source is used again, or counts as more than one failure")
	}
	s.fallBack(fetching[1])
	s.end(first[2], nil, true)
	share(first[3])
	if !fromLauncher(begin(machine, true)) || s.wanted() {
		t.Error("hosts pass the program on after repeated failures")
	}

	for _, began := range seed() {
		share(began).until = time.Now()
	}
	if !fromLauncher(begin(machine, true)) {
		t.Error("a host does not get the program from the launcher after all sources have closed")
	}
}

package transport

import (
	"context"
	"testing"
)

const someMachine = "Linux/x86_64"

// begin returns nil for a host that has to wait.
func begin(t *transfer) *transfer {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if t.choose(ctx) != nil {
		return nil
	}
	return t
}

func (t *transfer) isFromLauncher() bool { return t != nil && t.from == nil }

func (t *transfer) succeed() *Holder {
	h := newHolder("", new(Agent))
	t.add(t.content, h)
	t.end(true)
	return h
}

func TestChoiceOfSources(t *testing.T) {
	s := newSources(2)
	next := func() *transfer { return begin(s.newTransfer(someMachine, true)) }
	first, second := next(), next()
	if !first.isFromLauncher() || !second.isFromLauncher() {
		t.Fatal("the launcher does not supply the first hosts")
	}
	if next() != nil {
		t.Error("one more host does not wait for a source")
	}

	a, b := first.succeed(), second.succeed()
	if !begin(s.newTransfer("Linux/aarch64", true)).isFromLauncher() {
		t.Error("the first host of another architecture does not get the program from the launcher")
	}
	unable := begin(s.newTransfer(someMachine, false))
	if !unable.isFromLauncher() {
		t.Fatal("a host that cannot fetch does not get the program from the launcher")
	}
	unable.succeed().Close()

	third, fourth := next(), next()
	if third.from != a || fourth.from != b {
		t.Error("the hosts do not get the free sources")
	}
	if next() != nil {
		t.Error("a host gets a source that is busy or lost")
	}
	third.end(false)
	if begin(third) != nil {
		t.Error("a source that has failed is used again")
	}
	fourth.succeed()
	if begin(third).isFromLauncher() {
		t.Error("a host does not try a second source")
	}
	third.end(false)
	if !begin(third).isFromLauncher() {
		t.Error("a host tries a third source")
	}
}

// A few failures do not make the launcher supply everybody, and a firewall does not make hosts wait for each other.
func TestFailuresOfSources(t *testing.T) {
	for failEvery, want := range map[int]struct{ copies, fetches int }{5: {seeds, 75}, 1: {64, maxSources * maxFailures}} {
		s, copies, fetches := newSources(seeds), 0, 0
		for range 64 {
			host := s.newTransfer(someMachine, true)
			for !begin(host).isFromLauncher() {
				fetches++
				if fetches%failEvery != 0 {
					break
				}
				host.end(false)
			}
			if host.isFromLauncher() {
				copies++
			}
			host.succeed()
		}
		if copies != want.copies || fetches > want.fetches {
			t.Errorf("one fetch in %d fails: %d copies and %d fetches; want %v", failEvery, copies, fetches, want)
		}
	}
}

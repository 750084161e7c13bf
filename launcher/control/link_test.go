package control

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"testing"

	"halorun/internal/testutil/testsample"
)

// joined returns the two ends of a link whose messages arrive at once.
func joined(t *testing.T) (a, b *Link) {
	a = NewLink(1, func(m Message) error { return b.Deliver(m) })
	b = NewLink(1, func(m Message) error { return a.Deliver(m) })
	return a, b
}

// TestLinkKeepsOrder checks the law of links: every message arrives once and in order, however fast
// either end is, and no more than the window are on their way.
func TestLinkKeepsOrder(t *testing.T) {
	t.Parallel()
	first := testsample.Seed(t)
	for seed := first; seed < first+20; seed++ {
		a, b := joined(t)
		const messages = 5 * linkWindow
		errs := make(chan error)
		for _, l := range []*Link{a, b} {
			go func() {
				for i := range messages {
					if err := l.Send(t.Context(), []byte(strconv.Itoa(i))); err != nil {
						errs <- err
						return
					}
				}
				errs <- nil
			}()
		}
		rng := rand.New(rand.NewPCG(seed, 3))
		next := map[*Link]int{a: 0, b: 0}
		for next[a] < messages || next[b] < messages {
			l := []*Link{a, b}[rng.IntN(2)]
			for range min(rng.IntN(2*linkWindow), messages-next[l]) {
				m, err := l.Recv(t.Context())
				if err != nil || string(m) != strconv.Itoa(next[l]) {
					t.Fatalf("seed %d: message %d is %q, %v", seed, next[l], m, err)
				}
				next[l]++
			}
		}
		if err := errors.Join(<-errs, <-errs); err != nil {
			t.Error(err)
		}
	}
}

// What has arrived before the end of a link is not lost.
func TestLinkEnds(t *testing.T) {
	a, b := joined(t)
	for range linkWindow {
		if err := a.Send(t.Context(), []byte{7}); err != nil {
			t.Fatal(err)
		}
	}
	why := errors.New("lost")
	a.Close(why)
	b.Close(why)
	if err := a.Send(t.Context(), nil); err != why {
		t.Errorf("sent after the end: %v", err)
	}
	for range linkWindow {
		if m, err := b.Recv(t.Context()); err != nil || len(m) != 1 {
			t.Fatalf("got %v, %v", m, err)
		}
	}
	if _, err := b.Recv(t.Context()); err != why {
		t.Errorf("got %v; want %v", err, why)
	}
}

// A peer that ignores the window is refused and cannot block the reader.
func TestLinkRefusesFlood(t *testing.T) {
	l := NewLink(1, func(Message) error { return nil })
	for i := range linkWindow + 1 {
		if err := l.Deliver(&Data{}); (err != nil) != (i == linkWindow) {
			t.Errorf("message %d: %v", i, err)
		}
	}
	if err := l.Deliver(&Credit{Messages: 1 << 40}); err != errWindow {
		t.Errorf("credit that was not due: %v", err)
	}
}

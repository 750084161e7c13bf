package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

func TestHolderSendsOneRequestInEachPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		h, calls := m.hold(t, web.New()), m.count("")
		h.Note([]byte("2"))
		pass(10*Period + Period/2)
		must(t, h.Check(t.Context()))
		expect(t, "requests", calls.Load(), 10)
		expect(t, "fresh", h.IsFresh(), true)
		expect(t, "content", string(m.state().Content), "2")

		must(t, h.Set([]byte("3")))
		pass(Period - 1)
		expect(t, "requests after Set", calls.Load(), 11)
	})
}

func TestFormerHolderChangesNothing(t *testing.T) {
	losses := map[string]func(*memory){
		"taken":   func(m *memory) { m.set(folder+Suffix, encode(State{Holder: rivalName})) },
		"removed": (*memory).empty,
		"removed where a write revives it": func(m *memory) {
			m.revives = true
			m.empty()
		},
	}
	writes := map[string]func(*Lease) error{
		"Confirm": (*Lease).Confirm, "Release": (*Lease).Release, "Retire": (*Lease).Retire,
		"SetJournal": func(l *Lease) error { return l.SetJournal([]Piece{{From: 1}}) },
		"Insist":     func(l *Lease) error { return l.Insist(context.Background()) },
	}
	for loss, lose := range losses {
		for name, write := range writes {
			simulate(t, loss+"/"+name, func(t *testing.T) {
				m := newMemory()
				h := m.hold(t, waitingClient(t.Context()))
				lose(m)
				before := m.state()
				expectError(t, name, write(h.Lease), ErrLost)
				expectError(t, "Check", h.Check(t.Context()), ErrLost)
				expectError(t, "Set", h.Set([]byte("2")), ErrLost)
				expectError(t, "Confirm", h.Confirm(), ErrLost)
				expect(t, "fresh", h.IsFresh(), false)
				expect(t, "calls of Lost", h.losses.Load(), 1)
				expect(t, "lease", m.state(), before)
			})
		}
	}
}

func TestHolderThatHasSleptDoesNotWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		h := m.hold(t, nil)
		h.stop()
		pass(4 * Period)
		expect(t, "fresh shortly before a rival may take over", h.IsFresh(), false)
		m.empty()
		calls := m.count("")
		expectError(t, "Set", h.Set([]byte("2")), ErrLost)
		expect(t, "requests", calls.Load(), 1)
	})
}

func TestWriteThatArrivesAfterTheRemovalIsUndone(t *testing.T) {
	for name, c := range map[string]struct {
		next func(*memory)
		left []string
	}{
		"alone":         {next: func(*memory) {}},
		"removed again": {next: (*memory).empty},
		"taken":         {next: func(m *memory) { m.set(folder+Suffix, encode(State{})) }, left: []string{folder + Suffix}},
	} {
		simulate(t, name, func(t *testing.T) {
			m := newMemory()
			m.revives = true
			h := m.hold(t, nil)
			h.stop()
			m.intercept(func(_ context.Context, _ string, do func() error) error {
				m.intercept(nil)
				time.Sleep(silence * Period)
				m.empty()
				defer c.next(m)
				return do()
			})
			expectError(t, "Set", h.Set([]byte("2")), ErrLost)
			expect(t, "objects", m.names(), c.left)
		})
	}
}

func TestFreshnessCountsFromTheStartOfAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		h := m.hold(t, nil)
		h.stop()
		m.intercept(func(_ context.Context, _ string, do func() error) error {
			defer time.Sleep(silence * Period)
			return do()
		})
		must(t, h.Set([]byte("2")))
		expect(t, "fresh", h.IsFresh(), false)
	})
}

// The k-th call fails, before or after the store has carried it out.
func TestOneFailedCallCostsTheHolderNothing(t *testing.T) {
	for k := range 5 {
		for _, arrives := range []bool{false, true} {
			simulate(t, fmt.Sprint(k, arrives), func(t *testing.T) {
				m, calls, pieces := newMemory(), 0, []Piece{{Holder: formerName, From: 9}}
				h := m.hold(t, web.New())
				m.intercept(func(_ context.Context, _ string, do func() error) error {
					if calls++; calls != k+1 {
						return do()
					}
					if arrives {
						must(t, do())
					}
					return errBroken
				})
				must(t, errors.Join(h.Set([]byte("2")), h.SetJournal(pieces), h.Release()))
				expectError(t, "Confirm after Release", h.Confirm(), ErrLost)
				expect(t, "objects", m.names(), []string{folder + Suffix})

				next := m.hold(t, nil)
				_, journal := next.Journal()
				expect(t, "journal", journal, pieces)
				expect(t, "content", string(next.Content()), "2")
				expect(t, "contested", next.Contested, false)
			})
		}
	}
}

func TestRefusedConditionIsNotYetALoss(t *testing.T) {
	for name, c := range map[string]struct {
		arrives       bool
		reading, want error
	}{
		"an earlier attempt has arrived": {arrives: true},
		"for no reason":                  {want: remote.ErrCondition},
		"the lease is unreadable":        {reading: errBroken, want: errBroken},
	} {
		simulate(t, name, func(t *testing.T) {
			m := newMemory()
			h := m.hold(t, nil)
			m.intercept(func(_ context.Context, call string, do func() error) error {
				if strings.HasPrefix(call, "get") {
					return cmp.Or(c.reading, do())
				}
				if c.arrives {
					must(t, do())
				}
				return remote.ErrCondition
			})
			expectError(t, "Set", h.Set([]byte("2")), c.want)
			m.intercept(nil)
			must(t, h.Confirm())
			expect(t, "content", string(m.state().Content), "2")
		})
	}
}

func TestInvalidContentDoesNotDamageTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		h := m.hold(t, nil)
		before := m.state()
		expect(t, "failed", h.Set([]byte("{")) != nil, true)
		expect(t, "lease", m.state(), before)
	})
}

func TestEndIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		h := m.hold(t, nil)
		must(t, h.End([]byte("2")))
		pass(time.Hour)
		must(t, errors.Join(h.Confirm(), h.Check(t.Context())))
		expectError(t, "Set", h.Set([]byte("3")), ErrLost)
		expect(t, "content", string(m.state().Content), "2")
	})
}

func TestThrottlingStoreGetsOneWriteInEachPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		m.throttles = true
		h := m.hold(t, nil)
		h.stop()
		began := time.Now()
		must(t, errors.Join(h.Confirm(), h.Confirm()))
		expect(t, "time", time.Since(began), 2*Period)
	})
}

package jobs

import (
	"context"
	"io/fs"
	"log/slog"
	"os"
	"testing"
	"time"

	"halorun/internal/storage/lease"
)

// standby is a call of StandBy in the background. Its fields are valid after done is closed.
type standby struct {
	turn
	err    error
	levels []slog.Level
	done   chan struct{}
}

// standBy waits for up to 20 periods.
func standBy(t *testing.T, c Candidate) *standby {
	s := &standby{done: make(chan struct{})}
	pass(lease.Period / 7) // so that it never reads at the moment of a renewal
	go func() {
		defer close(s.done)
		ctx, cancel := context.WithTimeout(t.Context(), 20*lease.Period+1)
		defer cancel()
		s.head, s.outcome, s.err = c.StandBy(ctx, Watcher{
			Head:    func(string, string) { s.levels = append(s.levels, slog.LevelInfo) },
			Trouble: func(error) { s.levels = append(s.levels, slog.LevelWarn) },
		})
	}()
	t.Cleanup(func() {
		if <-s.done; s.head != nil {
			leave(s.head, nil)
		}
	})
	pass(lease.Period / 7)
	return s
}

func TestStandbyTakesOver(t *testing.T) {
	for name, c := range map[string]struct {
		former         func(*testing.T, Candidate)
		waited, seized bool
		job            string
	}{
		"no head":       {former: func(*testing.T, Candidate) {}, job: "own"},
		"a silent head": {former: func(t *testing.T, c Candidate) { suspended(t, c) }, waited: true, seized: true, job: jobID},
		"a nameless head": {waited: true, seized: true, job: "own", former: func(t *testing.T, c Candidate) {
			suspended(t, candidate(c.Place, ""))
		}},
		"a head that leaves": {waited: true, job: jobID, former: func(t *testing.T, c Candidate) {
			h := become(t, c.Lead)
			time.AfterFunc(10*lease.Period+1, func() { leave(h, nil) })
		}},
	} {
		everywhere(t, name, func(t *testing.T, p Place) {
			c.former(t, candidate(p, "old"))
			next := candidate(p, "next")
			next.Job = "own"
			s := standBy(t, next)
			<-s.done
			must(t, s.err)
			expect(t, "waited", s.head.Succeeds(), c.waited)
			expect(t, "seized", s.head.HasSeized(), c.seized)
			expect(t, "job", s.head.Job, c.job)
			expect(t, "the lease names it", next.isHolder(t.Context()), true)
			expect(t, "it is its own standby", s.head.HasStandby(), false)
		})
	}
}

func TestStandbyGetsTheOutcomeAfterItsReceiptWasPruned(t *testing.T) {
	everywhere(t, "outcome", func(t *testing.T, p Place) {
		h := become(t, candidate(p, "head").Lead)
		s := standBy(t, candidate(p, "next"))
		must(t, p.Store.Remove(t.Context(), p.Folder(ReceiptPrefix+h.standbyPrefix()+"next")))
		pass(10 * lease.Period)
		leave(h, &Outcome{Status: 3})
		<-s.done
		expect(t, "result", s.turn, turn{outcome: &Outcome{Status: 3}})
		expect(t, "messages", s.levels, []slog.Level{slog.LevelInfo})
	})
}

func TestStandbyDoesNotRepeatAJobThatMayHaveEnded(t *testing.T) {
	for name, c := range map[string]struct {
		receipt string
		outcome *Outcome
		err     error
		levels  []slog.Level
	}{
		"told":       {receipt: `{"outcome": {"status": 3}}`, outcome: &Outcome{Status: 3}, levels: []slog.Level{slog.LevelInfo}},
		"unreadable": {receipt: "{", err: context.DeadlineExceeded, levels: []slog.Level{slog.LevelInfo, slog.LevelWarn}},
	} {
		inStore(t, name, func(t *testing.T, d direct) {
			old, _ := suspended(t, candidate(d.place(), "old"))
			s := standBy(t, candidate(d.place(), "next"))
			d.server.Set(old.Place.Folder(ReceiptPrefix+old.standbyPrefix()+"next"), []byte(c.receipt))
			<-s.done
			expectError(t, "StandBy", s.err, c.err)
			expect(t, "result", s.turn, turn{outcome: c.outcome})
			expect(t, "messages", s.levels, c.levels)
			expect(t, "the lease stays for the former head", hasLease(t, old.Candidate), c.outcome == nil)
			expect(t, "the receipt stays", old.HasStandby(), false)
		})
	}
}

func TestStandbyFailsIfItCouldNeverTakeOver(t *testing.T) {
	for want, spoil := range map[error]func(direct){
		fs.ErrPermission: func(d direct) { d.server.ReadOnly = true },
		lease.ErrDamaged: func(d direct) { d.server.Set(candidate(d.place(), "").address()+lease.Suffix, []byte("{")) },
	} {
		inStore(t, want.Error(), func(t *testing.T, d direct) {
			spoil(d)
			s := standBy(t, candidate(d.place(), "next"))
			<-s.done
			expectError(t, "StandBy", s.err, want)
		})
	}
}

func TestHeadRemembersAStandbyThatItCanNoLongerSee(t *testing.T) {
	everywhere(t, "watch", func(t *testing.T, p Place) {
		c := candidate(p, "head")
		c.Grows = p.Store.Remote != nil // other heads in a store never need the answer
		h := become(t, c.Lead)
		pass(2 * lease.Period)
		receipt := addStandby(t, c)
		pass(6 * lease.Period)
		must(t, p.Store.Remove(t.Context(), p.Folder(ReceiptPrefix+receipt)))
		expect(t, "has a standby", h.HasStandby(), true)
	})
}

func TestWhoInheritsTheMachinesOfAHead(t *testing.T) {
	for name, c := range map[string]struct {
		standby, leads, damaged bool
		successor               *Candidate // takes over after three periods
		inherited               bool
		periods                 time.Duration
		err                     error
	}{
		"no standby":                     {},
		"the head still leads":           {standby: true, leads: true},
		"a dead standby":                 {standby: true, periods: 15},
		"a successor with a provider":    {standby: true, successor: &Candidate{Run: "next", Grows: true}, inherited: true, periods: 3},
		"a successor without a provider": {standby: true, successor: &Candidate{Run: "next"}, periods: 3},
		"unknown, without a standby":     {damaged: true},
		"unknown, with a standby":        {damaged: true, standby: true, periods: 15, err: lease.ErrDamaged},
	} {
		inStore(t, name, func(t *testing.T, d direct) {
			self := candidate(d.place(), "head")
			self.Grows = true
			h := self.Dead()
			if c.standby {
				addStandby(t, self)
			}
			switch {
			case c.leads:
				h = become(t, self.Lead)
			case c.damaged:
				d.server.Set(self.address()+lease.Suffix, []byte("{"))
			case c.successor != nil:
				time.AfterFunc(3*lease.Period-1, func() { d.setLease(headPrefix+self.Key, lease.State{}, c.successor) })
			}
			began := time.Now()
			inherited, err := h.Inherited()
			expectError(t, "Inherited", err, c.err)
			expect(t, "inherited", inherited, c.inherited)
			expect(t, "time", time.Since(began), c.periods*lease.Period)
		})
	}
}

func TestHeadThatHasLeftSendsNoRequests(t *testing.T) {
	inStore(t, "leave", func(t *testing.T, d direct) {
		c := candidate(d.place(), "head")
		c.Grows = true
		h := become(t, c.Seize)
		entries, _ := os.ReadDir(".")
		expect(t, "local files", len(entries), 0)

		leave(h, nil)
		before := d.server.Counts()
		leave(h, &Outcome{})
		pass(time.Minute)
		expect(t, "requests", d.server.Counts(), before)
	})
}

func TestLongerSilenceOfEitherSideKeepsAPausedHead(t *testing.T) {
	const long = 12 * time.Second
	for name, c := range map[string]struct{ head, standby time.Duration }{"the head's": {head: long}, "the standby's": {standby: long}} {
		everywhere(t, name, func(t *testing.T, p Place) {
			old, next := candidate(p, "old"), candidate(p, "next")
			old.Silence, next.Silence = c.head, c.standby
			suspended(t, old)
			began := time.Now()
			s := standBy(t, next)
			<-s.done
			must(t, s.err)
			expect(t, "seconds until the takeover", time.Since(began).Truncate(time.Second), long)
		})
	}
}

func TestStandbyIsToldWhileTheHeadKeepsItsLease(t *testing.T) {
	everywhere(t, "tell", func(t *testing.T, p Place) {
		h := become(t, candidate(p, "head").Lead)
		s := standBy(t, candidate(p, "next"))
		h.Tell(t.Context(), &Outcome{Job: jobID})
		<-s.done
		expect(t, "result", s.turn, turn{outcome: &Outcome{Job: jobID}})
		expect(t, "replaced", h.IsReplaced(), false)
	})
}

func TestDeposedHeadReturnsUnlessItsSuccessorWorks(t *testing.T) {
	for name, c := range map[string]struct {
		successor func(*Head)
		returns   bool
	}{
		"it works":                {successor: (*Head).RanksWork},
		"it has finished":         {successor: func(h *Head) { leave(h, new(Outcome)) }},
		"it has failed":           {successor: func(h *Head) { leave(h, nil) }, returns: true},
		"it fails after a while":  {successor: func(h *Head) { time.AfterFunc(10*lease.Period+1, func() { leave(h, nil) }) }, returns: true},
		"it works, and then ends": {successor: func(h *Head) { h.RanksWork(); pass(2 * lease.Period); leave(h, nil) }, returns: true},
	} {
		everywhere(t, name, func(t *testing.T, p Place) {
			old, _ := suspended(t, candidate(p, "old"))
			c.successor(become(t, candidate(p, "next").Seize))
			pass(lease.Period / 7)
			expect(t, "replaced", old.IsReplaced(), true)
			leave(old, nil)

			again := old.Return(t.Context(), func() {}, func(string, string) {})
			expect(t, "returns", again != nil, c.returns)
			if again != nil {
				expect(t, "seized", again.HasSeized(), true)
				leave(again, new(Outcome))
			}
		})
	}
}

package jobs

import (
	"fmt"
	"os"
	"testing"
	"time"

	"halorun/internal/files/filestest"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
)

func TestHeadWithAStaleLeaseFindsOutThatItWasReplaced(t *testing.T) {
	for name, finished := range map[string]bool{"the successor runs": false, "the successor has finished": true} {
		everywhere(t, name, func(t *testing.T, p Place) {
			c, losses := candidate(p, "old"), 0
			c.Lost = func() { losses++ }
			old, _ := suspended(t, c)
			pass(time.Minute)
			expect(t, "replaced without a rival", old.IsReplaced(), false)
			expect(t, "insists without a rival", old.Insist() == nil, true)

			next := become(t, candidate(p, "next").Seize)
			if finished {
				leave(next, nil)
			}
			expect(t, "replaced", old.IsReplaced(), true)
			expect(t, "calls of Lost", losses, 1)
			expect(t, "insists", old.Insist() == nil, false)
			expect(t, "the successor has left", next.IsReplaced(), finished)
		})
	}
}

func TestHeadWithAFreshLeaseSendsNoRequest(t *testing.T) {
	inStore(t, "fresh", func(t *testing.T, d direct) {
		h := become(t, candidate(d.place(), "head").Lead)
		before := d.server.Counts()
		h.SetJob(jobID)
		expect(t, "replaced", h.IsReplaced(), false)
		expect(t, "requests", d.server.Counts(), before)
	})
}

func TestNilHeadHasNoRivals(t *testing.T) {
	var h *Head
	h.SetJob(jobID)
	expect(t, "replaced", h.IsReplaced(), false)
	expect(t, "insists", h.Insist() == nil, true)
}

func TestHeadThatCannotRenewItsLease(t *testing.T) {
	for name, c := range map[string]struct{ standby, unreadable, yieldsOnDisk bool }{
		"full":                       {},
		"full, with a standby":       {standby: true},
		"unreadable":                 {unreadable: true},
		"unreadable, with a standby": {standby: true, unreadable: true, yieldsOnDisk: true},
	} {
		everywhere(t, name, func(t *testing.T, p Place) {
			h, m := suspended(t, candidate(p, "head"))
			if c.standby {
				addStandby(t, h.Candidate)
			}
			expect(t, "has a standby", h.HasStandby(), c.standby)
			m.full.Store(true)
			if c.unreadable {
				must(t, m.Remove(t.Context(), h.address()+lease.Suffix))
			}
			pass(time.Minute)
			yields := c.yieldsOnDisk && p.Store.Remote == nil
			expect(t, "replaced", h.IsReplaced(), yields)
			expect(t, "insists", h.Insist() == nil, !yields)
			leave(h, nil)
			expect(t, "the lease stays", hasLease(t, h.Candidate), false)
		})
	}
}

// hangOnce makes the next read of a lease on a disk hang until the test ends. It first calls meanwhile.
func hangOnce(t *testing.T, p Place, meanwhile func()) {
	filestest.Elsewhere(t, p.Root, func() error {
		meanwhile()
		<-t.Context().Done()
		return nil
	})
}

func TestHangingDiskEndsAJobOnlyIfAStandbyWaits(t *testing.T) {
	for _, standby := range []bool{false, true} {
		simulate(t, fmt.Sprint("standby ", standby), func(t *testing.T) {
			h, m := suspended(t, candidate(Place{Root: t.TempDir()}, "head"))
			h.election.hasStandby = standby
			m.full.Store(true)
			pass(time.Minute)
			for _, limit := range []time.Duration{headTime, hurriedTime} {
				hangOnce(t, h.Place, func() {})
				began := time.Now()
				expect(t, "replaced", h.IsReplaced(), standby)
				expect(t, "time", time.Since(began), limit)
			}
			if !standby {
				hangOnce(t, h.Place, func() {})
				began := time.Now()
				leave(h, nil)
				expect(t, "time to leave", time.Since(began), hurriedTime)
			}
		})
	}
}

func TestInsistWaitsForTheAnswerOfAHangingDisk(t *testing.T) {
	for _, removed := range []bool{false, true} {
		simulate(t, fmt.Sprint("removed ", removed), func(t *testing.T) {
			h, m := suspended(t, candidate(Place{Root: t.TempDir()}, "head"))
			m.full.Store(true)
			pass(time.Minute)
			hangOnce(t, h.Place, func() {
				m.full.Store(false)
				if removed {
					expectError(t, "removal", os.RemoveAll(h.address()), nil)
				}
			})
			expect(t, "insists", h.Insist() == nil, !removed)
		})
	}
}

func TestReplacedHeadLeavesItsSuccessorAlone(t *testing.T) {
	for name, c := range map[string]struct {
		successor string
		full      bool
	}{"replaced": {"next", false}, "unable to write": {"next", true}, "the lease still names its run": {"old", false}} {
		everywhere(t, name, func(t *testing.T, p Place) {
			old, m := suspended(t, candidate(p, "old"))
			receipt := addStandby(t, old.Candidate)
			o := storage.LockOptions{Patient: true, AtOnce: true}
			next, err := lease.Take(t.Context(), old.medium(), old.address(), o)
			must(t, err)
			must(t, next.Set(candidate(p, c.successor).content()))

			m.full.Store(c.full)
			leave(old, &Outcome{Status: 1})
			expect(t, "receipt", p.Receipt(t.Context(), receipt), &Receipt{})
			must(t, next.Release())
		})
	}
}

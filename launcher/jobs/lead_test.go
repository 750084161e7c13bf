package jobs

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/files/filestest"
	"halorun/internal/platform"
	"halorun/internal/storage/lease"
	"halorun/internal/testutil/testfacts"
)

func TestSecondCommandLearnsWhichJobRuns(t *testing.T) {
	everywhere(t, "lead", func(t *testing.T, p Place) {
		h := become(t, candidate(p, "first").Lead)
		h.SetJob("11111111")
		_, err := candidate(p, "second").Lead(t.Context())
		here, _ := os.Hostname()
		expect[error](t, "error", err, &RunningError{Job: "11111111", Host: here})
		must(t, h.lease.Confirm())

		leave(h, nil)
		become(t, candidate(p, "second").Lead)
	})
	err := &RunningError{Job: jobID, Host: "another-host"}
	expect(t, "the error names the job and its host", testfacts.States(err, err.Job, err.Host), true)
}

func TestLeadSparesALiveHeadThatHasLostItsLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Place{Root: t.TempDir()}
		h := become(t, candidate(p, "first").Lead)
		BreakLock(h.address())
		_, err := candidate(p, "second").Lead(t.Context())
		expectError(t, "Lead", err, ErrRuns)
		expect(t, "locked", p.Store.IsLocked(t.Context(), h.address()), false)
		must(t, h.lease.Confirm())
	})
}

func TestFailedLeadLeavesNoLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := candidate(Place{Root: t.TempDir()}, "head")
		create(t, c.address()+"/2", c.address()+"/3/obstacle")
		_, err := c.Lead(t.Context())
		expect(t, "failed", err != nil, true)
		expect(t, "locked", c.Place.Store.IsLocked(t.Context(), c.address()), false)
	})
}

func TestHeadThatDiedWhileLeavingIsSucceeded(t *testing.T) {
	everywhere(t, "lead", func(t *testing.T, p Place) {
		old, _ := suspended(t, candidate(p, "old"))
		must(t, old.lease.Retire())
		began := time.Now()
		become(t, candidate(p, "next").Lead)
		expect(t, "the former head had time to remove its lease", time.Since(began) >= 4*lease.Period, true)
	})
}

func TestLeadGivesUpOnALeaseThatCannotBeRemoved(t *testing.T) {
	inStore(t, "lead", func(t *testing.T, d direct) {
		old, _ := suspended(t, candidate(d.place(), "old"))
		must(t, old.lease.Retire())
		d.server.ReadOnly = true
		_, err := candidate(d.place(), "next").Lead(t.Context())
		expectError(t, "Lead", err, lease.ErrOver)
	})
}

func TestLeadInAStoreLeavesSeizingToTheRecordOfTheJob(t *testing.T) {
	inStore(t, "lead", func(t *testing.T, d direct) {
		c := candidate(d.place(), "next")
		d.setLease(headPrefix+c.Key, lease.State{Host: "elsewhere", Processes: "another boot"}, Candidate{Run: "old"})
		expect(t, "seized", become(t, c.Lead).HasSeized(), false)
	})
}

func TestSeizeTakesTheLockOfASilentHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := Place{Root: t.TempDir()}
		old, _ := suspended(t, candidate(p, "old"))
		unlock, err := Lock(p.Root, headPrefix+old.Key)
		must(t, err)
		next := become(t, candidate(p, "next").Seize)
		unlock()
		expect(t, "locked by the successor", p.Store.IsLocked(t.Context(), old.address()), true)
		next.unlock()
		next.unlock = func() {}
		expect(t, "locked after its end", p.Store.IsLocked(t.Context(), old.address()), false)
	})
}

func TestOnlyOldLeasesOfDeadHeadsArePruned(t *testing.T) {
	everywhere(t, "prune", func(t *testing.T, p Place) {
		live, dead, foreign := candidate(p, "live"), candidate(p, "dead"), candidate(p, "foreign")
		dead.Key, foreign.Key = "cd", "notes"
		become(t, live.Lead)
		suspended(t, dead)
		suspended(t, foreign)
		now := time.Now()
		if st, err := os.Stat(p.Root); err == nil {
			now = st.ModTime() // files have the real time
		}
		for _, age := range []time.Duration{MaxAge / 2, 2 * MaxAge} {
			p.Prune(t.Context(), "", now.Add(age), func(line string) { t.Error(line) })
			expect(t, "live", hasLease(t, live), true)
			expect(t, "foreign", hasLease(t, foreign), true)
			expect(t, "dead", hasLease(t, dead), age < MaxAge)
		}
	})
}

func TestJobWithoutAValidKeyIsNotDeposed(t *testing.T) {
	for _, key := range []string{"", "notes"} {
		synctest.Test(t, func(t *testing.T) {
			c, j := formerHead{otherBoot: true, otherHost: true, locks: true}.leave(t)
			must(t, os.Rename(c.address(), c.Place.Folder(headPrefix+key)))
			j.Head = key
			c.Place.Depose(t.Context(), j)
			expectError(t, "Remove", c.Place.Remove(t.Context(), j.ID), ErrRuns)
		})
	}
}

func TestLockOnALocalDiskCountsWithoutALease(t *testing.T) {
	p := Place{Root: t.TempDir()}
	unlock, err := Lock(p.Root, jobID)
	must(t, err)
	defer unlock()
	disk, _ := platform.DiskAt(p.Root)
	expect(t, "runs", p.Running(t.Context(), []*Job{{ID: jobID, Head: "ab"}})[jobID], !disk.Incoherent)
}

func TestJobKeepsItsLockIfTheLeaseCannotBeRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := formerHead{otherBoot: true, otherHost: true, locks: true}.leave(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		filestest.Elsewhere(t, c.address()+"/lock", func() error { cancel(); return nil })
		c.Place.Depose(ctx, j)
		expectError(t, "Remove", c.Place.Remove(t.Context(), j.ID), ErrRuns)
	})
}

package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/files/filestest"
	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage/lease"
)

// formerHead describes who has a job's lease.
type formerHead struct {
	otherBoot, otherHost, locks, renews bool
}

// leave writes what such a head leaves in a new place. It needs synctest's clock.
func (f formerHead) leave(t *testing.T) (Candidate, *Job) {
	c := Candidate{Place: Place{Root: t.TempDir()}, Key: "ab", Run: "new", Lost: func() {}}
	j := &Job{ID: "0123abcd", Head: c.Key}
	st := lease.State{Format: 1, Holder: "0123456789abcdef", Processes: platform.ProcessesID(), PID: os.Getpid(), Host: "elsewhere"}
	if f.otherBoot {
		st.Processes = "another boot"
	}
	if !f.otherHost {
		st.Host, _ = os.Hostname()
	}

	for _, name := range []string{j.ID, headPrefix + c.Key} {
		unlock, err := Lock(c.Place.Root, name)
		if err != nil {
			t.Fatal(err)
		}
		if f.locks {
			t.Cleanup(unlock)
		} else {
			unlock()
		}
	}

	b, _ := json.Marshal(st)
	write := func(version int) {
		if err := os.WriteFile(fmt.Sprint(c.address(), "/", version), b, 0o600); err != nil {
			t.Error(err)
		}
	}
	write(1)
	go func() {
		for version := 2; f.renews && sleep.For(t.Context(), lease.Period+time.Millisecond); version++ {
			write(version)
		}
	}()
	return c, j
}

func TestLeaseCountsForMoreThanTheLockOfAnotherMachine(t *testing.T) {
	for name, c := range map[string]struct {
		formerHead
		runs, seized bool
	}{
		"dead on NFS 3":                   {formerHead: formerHead{otherBoot: true, otherHost: true, locks: true}, seized: true},
		"dead, with this machine's name":  {formerHead: formerHead{otherBoot: true, locks: true}, seized: true},
		"cut off on NFS 4":                {formerHead: formerHead{otherBoot: true, otherHost: true}, seized: true},
		"alive on another machine":        {formerHead: formerHead{otherBoot: true, otherHost: true, locks: true, renews: true}, runs: true},
		"suspended on this machine":       {formerHead: formerHead{locks: true}, runs: true},
		"before this machine's last boot": {formerHead: formerHead{otherBoot: true}},
	} {
		synctest.Test(t, func(t *testing.T) {
			self, j := c.leave(t)
			if runs := self.Place.Running(t.Context(), []*Job{j})[j.ID]; runs != c.runs {
				t.Errorf("%s: listed as running: %t", name, runs)
			}
			head, err := self.Lead(t.Context())
			if errors.Is(err, ErrRuns) != c.runs {
				t.Errorf("%s: resuming: %v", name, err)
			}
			if (head != nil && head.HasSeized()) != c.seized {
				t.Errorf("%s: the successor is %+v", name, head)
			}
			if head != nil {
				leave(head, nil)
			}

			self, j = c.leave(t)
			self.Place.Depose(t.Context(), j)
			if err := self.Place.Remove(t.Context(), j.ID); (err != nil) != c.runs {
				t.Errorf("%s: removing: %v", name, err)
			}
		})
	}
}

func TestDraftThatAnotherHostWritesIsSpared(t *testing.T) {
	mark, prefix := Mark("ab"), t.TempDir()+"/.a.png.halorun-"
	dead, alive := prefix+mark.Sign("00000000"), prefix+mark.Sign("11111111")
	if err := errors.Join(os.WriteFile(dead, nil, 0o666), os.WriteFile(alive, nil, 0o666)); err != nil {
		t.Fatal(err)
	}
	orphans := mark.Drafts(prefix)
	filestest.Elsewhere(t, alive, func() error { return os.Chtimes(alive, time.Time{}, time.Now().Add(time.Hour)) })
	orphans.Remove()
	if left, _ := filepath.Glob(prefix + "*"); !slices.Equal(left, []string{alive}) {
		t.Errorf("left are %v", left)
	}
}

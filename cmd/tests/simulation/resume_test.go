package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"halorun/internal/platform"
	"halorun/internal/version"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
	"halorun/ranks/plan"
)

var errHeadDied = errors.New("the head has died")

// recoveries lists jobs that save their work in different ways. Seeds take them in turn.
var recoveries = []struct {
	kind  string
	ranks int    // on the head alone; 0 keeps the hosts
	mode  string // "" is any
	tears bool   // a power cut tears the draft, and spares the ledger
}{
	{"halo", 0, checkpoint.Auto, true},
	{"stream", 2, checkpoint.Auto, true},
	{"stream", plan.FewRanks + 1, "", false},
	{"threshold", 0, "", false},
	{"blocks", 0, checkpoint.All, false},
	{"decoded", 0, checkpoint.Auto, true},
	{"folder", 0, "", false},
	{"halo", 0, "", false},
	{"pyramid", 0, checkpoint.All, false},
	{"stream", 0, "", false},
	{"rotation", 0, checkpoint.Every, true},
	{"decoded", 0, checkpoint.Auto, false},
	{"zarr", 0, "", false},
}

// drawRecovery makes a job lose its head after it has saved some work. It may lose ranks before and after that.
func (s *schedule) drawRecovery(r *rand.Rand, turn uint64) {
	job := recoveries[turn%uint64(len(recoveries))]
	s.Kind, s.Checkpoint, s.Hosts = job.kind, job.mode, min(s.Hosts, 4)
	if s.Hosts > 2 { // otherwise all ranks would finish their few tiles at once
		s.Slots = 1
	}
	if job.mode == "" {
		s.Checkpoint = oneOf(r, checkpoint.Auto, checkpoint.Every, checkpoint.All)
	}
	if job.ranks > 0 {
		s.useOneHost(job.ranks)
	}
	s.Resume = r.IntN(2) == 0

	// Mode auto records nothing in a rank's first two seconds.
	s.Pace = between(r, 20*time.Millisecond, 300*time.Millisecond)
	again := *s
	if s.Checkpoint == checkpoint.Auto {
		s.Pace = between(r, 300*time.Millisecond, 500*time.Millisecond) * time.Duration(len(s.placed())*s.Slots)
	}

	death := s.drawDeath(r)
	if job.tears {
		death.Kind, death.After, death.Drafts, death.Ledgers = powerOff, "most", torn, ""
	}
	s.Faults = append(s.drawMore(r), death)

	again.Resume, s.Then = true, &again
	if job.ranks <= plan.FewRanks && r.IntN(4) == 0 {
		again.useOneHost(oneOf(r, 1, 2, plan.FewRanks+1))
	} else if job.ranks == 2 && r.IntN(4) == 0 {
		again.Hosts = 2
	}
	last := again
	again.Faults = again.drawMore(r)
	if r.IntN(4) == 0 {
		death = again.drawDeath(r)
		death.After = oneOf(r, "attached", "first tile", "first tile", "finish", "end")
		again.Faults, again.Then = append(again.Faults, death), &last
	}
}

func (s *schedule) useOneHost(ranks int) {
	s.Hosts, s.Slots, s.IdleHead, s.Spare, s.Encrypt = 1, ranks, false, false, false
}

// drawMore returns one fault or none.
func (s *schedule) drawMore(r *rand.Rand) []fault {
	switch n := r.IntN(6); {
	case n < 2:
		return []fault{s.drawLoss(r)}
	case n == 2 && s.Hosts > 1:
		return []fault{s.drawFault(r)}
	}
	return nil
}

// drawDeath kills all processes of the head, or cuts the power of the head or of all hosts.
func (s *schedule) drawDeath(r *rand.Rand) fault {
	f := fault{Kind: killAll, Hosts: []int{head}, After: oneOf(r, "half", "most", "most", "most", "last tile")}
	if r.IntN(6) == 0 {
		f.After = oneOf(r, "finish", "end")
	}
	f.At = between(r, s.Pace/10, s.Pace)
	if f.After == "finish" {
		f.At = between(r, s.Latency/4, 4*s.Latency)
	}
	if r.IntN(3) > 0 {
		f.Kind, f.Hosts = powerOff, oneOf(r, f.Hosts, r.Perm(s.Hosts))
		f.drawDamage(r)
	}
	return f
}

// attempt is what the head's disk has of an earlier attempt. Any part may be missing.
type attempt struct {
	job    string
	draft  string
	images int // of a folder, that the journal lists
}

func (c *cluster) findEarlier() (a attempt) {
	all, _ := jobs.List(c.jobsRoot())
	if len(all) == 0 {
		return a
	}
	j := all[0]
	a.job = j.ID
	if _, err := os.Stat(j.Remove[0]); err == nil {
		a.draft = j.Remove[0]
	}
	if f, err := os.Open(filepath.Join(c.jobsRoot(), j.ID, journalName)); err == nil {
		defer f.Close()
		images, _ := folder.ReadEarlier(f, journal.ID(j.Ledger), platform.Boot(), version.Exact())
		a.images = images.Len()
	}
	return a
}

// journalName is the file that lists the finished images of a folder.
const journalName = "pictures.seg"

// hadNothingToDo reports whether a resumed job has started no rank.
func (c *cluster) hadNothingToDo() bool { return c.Resume && !c.moments["attached"] }

// checkResumed checks that a job which has succeeded has continued the earlier attempt.
func (c *cluster) checkResumed() error {
	switch r := c.report; {
	case c.earlier.job == "" || c.hadNothingToDo():
	case r.Job != c.earlier.job:
		return fmt.Errorf("job %s was not resumed", c.earlier.job)
	case c.earlier.images > 0 && r.Images.Resumed < c.earlier.images:
		return fmt.Errorf("the journal had %d images, but the job reports %+v", c.earlier.images, r.Images)
	}
	return nil
}

// blackout returns a job that loses all that its hosts have not synced, and is resumed.
func blackout(kind, moment string) schedule {
	s := plain(kind, fault{Kind: powerOff, Hosts: []int{head, 1}, Drafts: lost, Ledgers: lost})
	s.Hosts, s.Pace, s.Resume, s.Faults[0].After = 2, 100*time.Millisecond, true, moment
	again := s
	again.Faults, s.Then = nil, &again
	return s
}

func TestPowerCutCostsNoTileThatWasSynced(t *testing.T) {
	for _, kind := range []string{"halo", "stream", "threshold", "blocks"} {
		s := blackout(kind, "last tile")
		const unfinished = 2 // of each rank: those of a chunk row, or one that is on its way to the head
		if c := simulate(t, s); c.tiles == 0 || c.tiles > unfinished*s.Hosts {
			t.Errorf("%s: the resumed job has computed %d of %d tiles", kind, c.tiles, c.want.tiles)
		}
	}
}

func TestFinishedJobOutlastsAPowerCut(t *testing.T) {
	for _, kind := range []string{"halo", "stream"} {
		s := blackout(kind, "end")
		s.Checkpoint = checkpoint.Auto
		if c := simulate(t, s); c.tiles > 0 {
			t.Errorf("%s: %d tiles were computed again", kind, c.tiles)
		}
	}
}

func TestDamagedChunksAreComputedAgain(t *testing.T) {
	s := blackout("blocks", "last tile")
	s.Checkpoint, s.Pace, s.Faults[0].Ledgers = checkpoint.Auto, 450*time.Millisecond, cutShort // before the first sync
	c := simulate(t, s)
	if !c.ways[damagedLedger] || len(c.events) > 0 {
		t.Errorf("the ways are %v, and the events %v", c.ways, c.events)
	}
}

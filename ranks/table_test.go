package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"halorun/comm/commtest"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// withTable returns the job with a new file for its table, which has bytes of an earlier head.
func withTable(t *testing.T, job ranks.Job) ranks.Job {
	job.Table = emptyOutput(t, "csv")
	if err := os.WriteFile(job.Table.Path, make([]byte, 1<<16), 0o666); err != nil {
		t.Fatal(err)
	}
	return job
}

// The table has the bytes of one rank, whichever members die, join or leave, and after resuming a job whose
// OUTPUT is complete.
func TestSameTable(t *testing.T) {
	t.Parallel()
	cases := uint64(10)
	if testing.Short() {
		cases = 3
	}
	ppm, png := filepath.Join(t.TempDir(), "in.ppm"), filepath.Join(t.TempDir(), "in.png")
	testImage(t, ppm, 67, 90, 3, 4)
	if err := os.WriteFile(png, run(t, ranks.Job{Input: ranks.File{Name: ppm, Path: ppm}, Recipe: recipe.Recipe{Format: "png"}}, setup{size: 1}), 0o666); err != nil {
		t.Fatal(err)
	}
	inputs := []string{ppm, png, inBlocks(t, ppm, blocks{width: 32, height: 16}), inBlocks(t, ppm, blocks{height: 7})}
	chains := [][]string{
		{"gray", "otsu", "components:connectivity=4"},
		{"gray", "threshold", "components:min-area=3,largest=9,edge=drop"},
		{"rotate:angle=90", "gray", "threshold", "components"},
		{"gray", "threshold", "components", "components:by=value,show=colours", "flip:axis=y"},
		{"gray", "threshold", "components:min-area=100000"},
	}
	first := testsample.Seed(t)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 79))
			in := inputs[seed%4]
			job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: chains[seed%5], Format: []string{"npy", "tiff", "cog"}[rng.IntN(3)]}}
			if job.Format == "cog" {
				job.Block = 16
			}
			if seed%3 == 0 {
				job = anyStack(t, rng, job.Ops)
			}
			job.Outlines = seed%2 == 0
			mustHaveSameTable(t, rng, job)
		})
	}
}

// mustHaveSameTable compares OUTPUT and the table with those of one rank, after changes and after deaths.
func mustHaveSameTable(t *testing.T, rng *rand.Rand, job ranks.Job) {
	alone := withTable(t, job)
	output := run(t, alone, setup{size: 1})
	want := content(t, alone.Table.Path)
	check := func(how string, job ranks.Job) {
		if got := content(t, job.Table.Path); !bytes.Equal(got, want) || !bytes.Equal(content(t, job.Output.Path), output) {
			t.Errorf("%s, %+v: OUTPUT or the table differs:\n%.500s\nwant\n%.500s", how, job, got, want)
		}
	}
	job.TileRows, job.Threads, job.Memory = []int{0, 1, 2, 7}[rng.IntN(4)], 1+rng.IntN(3), int64(rng.IntN(2))

	c := newChanging(t, withTable(t, job))
	c.private, c.eager = rng.IntN(2) == 0, rng.IntN(2) == 0
	c.join(2)
	for range 3 {
		c.join(rng.IntN(2))
		c.runEpoch(t, 1+rng.Int64N(1<<rng.IntN(9)), rng.IntN(min(2, len(c.members))))
	}
	c.runEpoch(t, 0, 0)
	check("changes", c.job)

	job.Output, job.Read.MaxPixels = emptyOutput(t, job.Format), 1<<30
	job.Checkpoint = checkpoint.Options{Mode: checkpoint.Every, Every: time.Hour, Dir: t.TempDir()}
	for attempt := range 2 {
		job = withTable(t, job)
		job.Outlines = alone.Outlines != (attempt == 0 && rng.IntN(3) == 0) // its records must not be mixed with others
		job.Ranks, job.Checkpoint.Name, job.Checkpoint.Resume = 1+rng.IntN(4), fmt.Sprint("attempt", attempt), attempt > 0
		job.Head = rng.IntN(job.Ranks + 1)
		d := &disaster{setup: setup{size: job.Ranks, head: job.Head, hosts: 1 + rng.IntN(2), private: rng.IntN(2) == 0, eager: rng.IntN(2) == 0}, job: job}
		d.members, d.fates = make([]*ranks.Rank, d.setup.members()), make([]*commtest.Fate, d.setup.members())
		for m := range d.members {
			d.startMember(m)
		}
		for epoch, done := 0, false; !done; epoch++ {
			steps := make(map[int]int64)
			if epoch < 3 {
				steps[rng.IntN(len(d.members))] = 1 + rng.Int64N(1<<rng.IntN(9))
			}
			done = d.attempt(t, steps)
		}
		for _, m := range d.members {
			m.Close()
		}
		if job.Outlines == alone.Outlines {
			check(job.Checkpoint.Name, job)
		}
	}
}

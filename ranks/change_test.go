package ranks_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
)

// changing is a job whose members join and leave. The first member is the head.
type changing struct {
	job     ranks.Job
	bucket  *bucket
	private bool // only the head can open the files
	eager   bool // as in setup
	members []*ranks.Rank
	all     []*ranks.Rank // also those that have left
	epoch   uint32
	steps   atomic.Int64  // until the change is due
	due     chan struct{} // closed then
}

func (c *changing) join(n int) {
	for range n {
		r := ranks.New(time.Now(), meter.Probe{Turn: 1, Gain: gain(c.eager), Unit: 256, At: func(string, int) {
			if c.steps.Add(-1) == 0 {
				close(c.due)
			}
		}})
		c.members, c.all = append(c.members, r), append(c.all, r)
	}
}

// runEpoch runs an epoch for some steps, or to its end for 0. The last members leave.
func (c *changing) runEpoch(t *testing.T, steps int64, leaving int) {
	c.epoch++
	c.due = make(chan struct{})
	c.steps.Store(steps)
	n := len(c.members)
	var hosts []string
	for _, m := range c.members {
		hosts = append(hosts, fmt.Sprintf("%p", m))
	}
	var closed, ended sync.WaitGroup
	closed.Add(n)
	ended.Add(n)
	var drained atomic.Int64
	errs := commtest.Each(n, commtest.Options{Memory: true, Config: func(w *comm.Config) {
		w.Host, w.Hosts, w.Epoch, w.Member = hosts[w.Rank], hosts, c.epoch, uint32(slices.Index(c.all, c.members[w.Rank]))
	}}, func(ctx context.Context, w *comm.World) error {
		ctx, cancel := context.WithCancel(ctx)
		job := c.job
		job.Ranks, job.Leaving, job.Gate, job.Drained = n, leaving, ranks.NewGate(), func() { drained.Add(1) }
		job.Checkpoint.Dir = filepath.Join(job.Checkpoint.Dir, fmt.Sprint(w.Member()))
		if c.private && w.Rank() > 0 {
			job.Input.Path, job.Output.Path = "/nowhere", "/nowhere"
		}
		c.bucket.direct(&job)
		var err error
		done := make(chan struct{})
		go func() {
			defer close(done)
			err = c.members[w.Rank()].Run(ctx, w, []byte("a key for all ranks of the test."), job)
		}()
		select {
		case <-c.due:
		case <-done:
		}
		job.Gate.Close(ctx)
		closed.Done()
		closed.Wait()
		cancel()
		<-done
		ended.Done()
		ended.Wait()
		w.Abandon()
		if err != nil && steps == 0 {
			t.Error(err)
		}
		return nil
	})
	if drained.Load() != int64(leaving) {
		t.Fatalf("%d of %d members are drained: %v", drained.Load(), leaving, errs)
	}
	c.members = c.members[:n-leaving]
}

// newChanging returns a job with an empty OUTPUT and without members.
func newChanging(t *testing.T, job ranks.Job) *changing {
	job.Output, job.Read.MaxPixels, job.Quality = emptyOutput(t, job.Format), 1<<30, 90
	job.Caller.Workers = new(mirror)
	c := &changing{job: job}
	t.Cleanup(func() {
		for _, r := range c.all {
			r.Close()
		}
	})
	return c
}

// The law of planned changes: the bytes are those of a single rank, and each row is computed once.
func TestChangesCostNothing(t *testing.T) {
	t.Parallel()
	cases := uint64(12)
	if testing.Short() {
		cases = 3
	}
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 67, 191, 3, 4)
	inputs := []string{in, inBlocks(t, in, blocks{width: 32, height: 16})}
	first := testsample.Seed(t)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 78))
			in := inputs[seed%2]
			job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: anyRecipe(rng)}
			stack := seed%3 == 0
			if stack {
				job = anyStack(t, rng, perhapsAlongZ(rng, job.Ops))
			} else if seed%6 == 1 {
				job = anySparse(t, rng)
			}
			want := run(t, whole(job), setup{size: 1})
			job.TileRows, job.Threads, job.Memory = []int{0, 1, 2, 7}[rng.IntN(4)], 1+rng.IntN(2), int64(rng.IntN(2))
			job.Checkpoint = checkpoint.Options{Mode: []string{checkpoint.Off, checkpoint.Every}[rng.IntN(2)], Every: time.Hour, Dir: t.TempDir(), Name: "a"}
			c := newChanging(t, job)
			c.private, c.eager = rng.IntN(2) == 0, rng.IntN(2) == 0
			c.bucket = anyBucket(t, rng, job.Format)
			c.join(1)
			for range 6 {
				c.join(rng.IntN(3))
				others := c.members[1:]
				rng.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
				c.runEpoch(t, 1+rng.Int64N(1<<rng.IntN(8)), rng.IntN(min(3, len(c.members))))
			}
			c.runEpoch(t, 0, 0)
			var computed, redone int64
			for _, r := range c.all {
				computed, redone = computed+r.Result().Computed, redone+r.Report().TilesRedone
			}
			got := c.bucket.content(t, c.job.Output.Path)
			exact := !c.eager || job.Block == 0 && !stack // when idle threads take over rows, the others lose the band that they collect
			if rows := c.all[0].Result().All; !bytes.Equal(got, want) || exact && (computed != rows || redone > 0) {
				t.Errorf("%+v: same bytes: %v; %d rows computed, want %d; %d tiles redone", job, bytes.Equal(got, want), computed, rows, redone)
			}
		})
	}
}

// A job that is resumed on the head alone still has the tiles of a host that had left.
func TestResumeAfterLeaving(t *testing.T) {
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 67, 640, 3, 4)
	for format, lost := range map[string]int64{"jpeg": 0, "ppm": 16} { // a tile that two hosts write has no record
		job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: format}}
		want := run(t, job, setup{size: 1})
		job.TileRows, job.Checkpoint = 16, checkpoint.Options{Mode: checkpoint.Every, Every: time.Hour, Dir: t.TempDir(), Name: "a"}
		c := newChanging(t, job)
		c.join(2)
		c.runEpoch(t, 0, 0)
		c.runEpoch(t, 0, 1)
		resumed := newChanging(t, job)
		resumed.job.Output, resumed.job.Checkpoint.Name, resumed.job.Checkpoint.Resume = c.job.Output, "b", true
		resumed.join(1)
		resumed.runEpoch(t, 0, 0)
		if got, err := os.ReadFile(c.job.Output.Path); !bytes.Equal(got, want) || resumed.all[0].Result().Computed > lost {
			t.Errorf("%s: %v, %+v", format, err, resumed.all[0].Result())
		}
	}
}

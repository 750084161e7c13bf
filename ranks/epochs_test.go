package ranks_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
)

// disaster is a job whose members die.
type disaster struct {
	setup
	job     ranks.Job
	bucket  *bucket
	members []*ranks.Rank
	fates   []*commtest.Fate
	nextID  uint32
	epoch   uint32
}

// startMember replaces the member with the given number by a new one.
func (d *disaster) startMember(number int) {
	f := commtest.NewFate()
	d.fates[number] = f
	d.members[number] = ranks.New(time.Now().Add(-time.Hour), meter.Probe{Unit: 256, Turn: 1, Gain: gain(d.eager), At: func(string, int) { f.Step() }})
}

var errDead = errors.New("this member is dead")

// attempt runs one epoch. The given members die after the given number of steps. It reports whether
// all others finished.
func (d *disaster) attempt(t *testing.T, steps map[int]int64) bool {
	t.Helper()
	d.epoch++
	n := len(d.members)
	var hosts []string
	for m := range n {
		host := m
		if d.hosts > 0 {
			host %= d.hosts
		}
		hosts = append(hosts, fmt.Sprint(host))
	}
	var mu sync.Mutex
	worlds := make(map[int]*comm.World)
	dead := make(map[int]bool)
	lose := func(lost int) {
		mu.Lock()
		defer mu.Unlock()
		dead[lost] = true
		for m, w := range worlds {
			if m != lost {
				w.Lose(lost, errDead)
			}
		}
	}
	options := commtest.Options{Memory: true, Config: func(c *comm.Config) {
		c.Host, c.Hosts, c.Epoch, c.Member = hosts[c.Rank], hosts, d.epoch, d.nextID+uint32(c.Rank)
	}}
	var all sync.WaitGroup // no member may leave a world while others still use it
	all.Add(n)
	errs := commtest.Each(n, options, func(ctx context.Context, w *comm.World) error {
		self := w.Rank()
		mu.Lock()
		worlds[self] = w
		for lost := range dead {
			w.Lose(lost, errDead)
		}
		mu.Unlock()
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		die := func() {
			cancel(errDead)
			lose(self)
			w.Abandon()
		}
		d.fates[self].By(die)
		if k, ok := steps[self]; ok {
			d.fates[self].After(k)
		}
		job := d.job
		if job.Caller.Workers == nil {
			job.Caller.Workers = new(mirror)
		}
		if d.private && self != d.head {
			job.Input.Path, job.Output.Path = "/nowhere", "/nowhere"
		}
		d.bucket.direct(&job)
		job.Checkpoint.Dir = filepath.Join(job.Checkpoint.Dir, hosts[self])
		err := d.members[self].Run(ctx, w, []byte("a key for all ranks of the test."), job)
		all.Done()
		all.Wait()
		w.Abandon()
		return err
	})
	done := true
	for m, err := range errs {
		var lost *comm.RankError
		switch {
		case dead[m]:
			d.members[m].Close()
			d.nextID += uint32(n)
			d.startMember(m)
			done = false
		case errors.Is(err, comm.ErrClosed) && !errors.As(err, &lost):
		case err != nil && len(dead) > 0 && errors.As(err, &lost):
			done = false
		case err != nil && len(dead) > 0 && errors.Is(err, errDead):
			done = false
		case err != nil:
			t.Fatalf("epoch %d: member %d: %v", d.epoch, m, err)
		}
	}
	d.nextID += uint32(n)
	return done
}

// mustAddUp compares the members' results. In the latest epoch, all members report the same number
// of rows left at its start. Together they compute at most that many, and exactly that many if they
// finish.
func (d *disaster) mustAddUp(t *testing.T, done bool) {
	t.Helper()
	if !done && strings.Contains(fmt.Sprint(d.job.Ops), "exec") {
		return // blocks count before their rows are computed
	}
	var all []*ranks.Result
	epoch := uint32(0)
	for _, m := range d.members {
		all = append(all, m.Result())
		epoch = max(epoch, all[len(all)-1].Epoch)
	}
	var latest *ranks.Result
	since := int64(0)
	for _, r := range all {
		if r.Epoch != epoch || epoch == 0 {
			continue
		}
		if latest == nil {
			latest = r
		}
		if r.Left != latest.Left || r.Left > 0 && r.All != latest.All || r.Left > r.All || r.Since < 0 || r.Since > r.Computed {
			t.Errorf("epoch %d: results differ: %+v, %+v", epoch, r, latest)
		}
		since += r.Since
	}
	// A new plan for blocks may need fewer bands than the first one, such as a last band of one row that came with
	// the band above.
	exact := done && (!d.eager || d.job.Block == 0)
	if latest != nil && (since > latest.Left || exact && since != latest.Left) {
		t.Errorf("epoch %d: %d rows were left, %d were computed; done: %v", epoch, latest.Left, since, done)
	}
}

// TestDeathsDoNotMatter checks the law of the ledger and of epochs: the bytes are those of a single
// rank, whichever members die at any time. The job may even be stopped and resumed by other
// members.
func TestDeathsDoNotMatter(t *testing.T) {
	t.Parallel()
	cases := uint64(60)
	if testing.Short() {
		cases = 15
	}
	first := testsample.Seed(t)
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 67, 90, 3, 4)
	gray := filepath.Join(t.TempDir(), "in.pgm")
	testImage(t, gray, 50, 81, 1, 4)
	var mu sync.Mutex
	tiled := inBlocks(t, in, blocks{width: 32, height: 16})
	wants := make(map[string][]byte)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 77))
			path := []string{in, gray, tiled}[rng.IntN(3)]
			job := ranks.Job{
				Input: ranks.File{Name: path, Path: path}, Recipe: anyRecipe(rng),
			}
			if seed%3 == 0 {
				job = anyStack(t, rng, perhapsAlongZ(rng, job.Ops))
				path = job.Input.Name
			} else if seed%6 == 1 {
				job = anySparse(t, rng)
				path = job.Input.Name
			}
			key := fmt.Sprint(path, job.Ops, job.Format)
			mu.Lock()
			want := wants[key]
			mu.Unlock()
			if want == nil {
				want = run(t, whole(job), setup{size: 1})
				mu.Lock()
				wants[key] = want
				mu.Unlock()
			}
			job.Output = emptyOutput(t, job.Format)
			job.Read.MaxPixels, job.Quality = 1<<30, 90
			job.Checkpoint = checkpoint.Options{
				Mode: []string{checkpoint.Off, checkpoint.Every, checkpoint.Auto}[rng.IntN(3)], Every: time.Millisecond,
				Dir: t.TempDir(), Name: "first", Eager: seed%4 != 0,
			}
			bucket := anyBucket(t, rng, job.Format)
			for attempt := range 3 {
				size := 1 + rng.IntN(5)
				job.Ranks, job.Head = size, rng.IntN(size+1)
				job.Memory = []int64{0, 1}[rng.IntN(2)]
				job.TileRows, job.Threads = []int{0, 1, 2, 7, 30}[rng.IntN(5)], 1+rng.IntN(3)
				d := &disaster{setup: setup{size: size, head: job.Head, hosts: 1 + rng.IntN(3), private: rng.IntN(3) == 0, eager: rng.IntN(2) == 0}, job: job, bucket: bucket}
				d.members, d.fates = make([]*ranks.Rank, d.setup.members()), make([]*commtest.Fate, d.setup.members())
				for m := range d.members {
					d.startMember(m)
				}
				done := false
				for epoch := 0; !done && (epoch < 4 || attempt == 2); epoch++ {
					steps := make(map[int]int64)
					if epoch < 4 {
						for range 1 + rng.IntN(2) {
							steps[rng.IntN(len(d.members))] = 1 + rng.Int64N(1<<rng.IntN(9))
						}
					}
					done = d.attempt(t, steps)
					d.mustAddUp(t, done)
				}
				for _, m := range d.members {
					m.Close()
				}
				if done {
					break
				}
				bucket.launch(t)
				job.Checkpoint.Resume, job.Checkpoint.Name = job.Checkpoint.Mode != checkpoint.Off, fmt.Sprint("attempt", attempt)
			}
			if got := bucket.content(t, job.Output.Path); !bytes.Equal(got, want) {
				at := 0
				for at < min(len(got), len(want)) && got[at] == want[at] {
					at++
				}
				t.Errorf("%s of %s to %s, %+v: the file differs from that of one rank from byte %d of %d on (it has %d)", job.Ops, path, job.Format, job, at, len(want), len(got))
			}
		})
	}
}

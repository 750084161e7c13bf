package ranks_test

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/jpeg"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm/commtest"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
)

// mirror stands in for user code. Its result has one band, which depends on the block's place, its size and all of its
// halo.
type mirror struct {
	before func(worker.Block) // may be nil

	mu     sync.Mutex
	calls  map[string]int // by command and place
	trials int
}

func (m *mirror) Start(context.Context, []kernels.UserCode) error { return nil }

func (m *mirror) Try(context.Context, kernels.UserCode, worker.Block) (worker.Result, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.trials++
	return worker.Result{Type: dtype.Uint8, Bands: 1}, nil
}

func (m *mirror) Call(_ context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	for i, b := range blocks {
		m.compute(code, b, results[i])
		for at := 0; at < len(results[i]) && code.Images > 0; at++ { // the batch must show in the result
			results[i][at] += blocks[(i+1)%len(blocks)].Samples[at]
		}
	}
	return make([]worker.Result, len(blocks)), nil
}

func (m *mirror) compute(code kernels.UserCode, b worker.Block, result []byte) {
	if m.before != nil {
		m.before(b)
	}
	m.mu.Lock()
	if m.calls == nil {
		m.calls = make(map[string]int)
	}
	m.calls[fmt.Sprint(code.Command, b.X, b.Y, b.Z)]++
	m.mu.Unlock()
	if code.Returns == kernels.ReturnsLabels {
		renumber(b, result)
		return
	}
	sum := byte(b.X + 3*b.Y + 5*b.Z)
	for i, v := range b.Samples {
		sum += v * byte(i|1)
	}
	for i := range result {
		result[i] = b.Samples[len(b.Samples)-1-i*b.Bands%len(b.Samples)] + sum%16
	}
}

func (m *mirror) mustCallOnce(t *testing.T) {
	t.Helper()
	if most := slices.Max(slices.Collect(maps.Values(m.calls))); most > 1 {
		t.Errorf("blocks were computed again: %v", m.calls)
	}
}

func codeJob(in string, m *mirror, format string, ops ...string) ranks.Job {
	return ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: ops, Format: format}, Caller: compute.Caller{Workers: m}}
}

// The result is that of cutting the reflected image into blocks, for any halo.
func TestBlocksOfUserCode(t *testing.T) {
	t.Parallel()
	rng, in := rand.New(rand.NewPCG(testsample.Seed(t), 1)), filepath.Join(t.TempDir(), "in.ppm")
	for range 20 {
		width, height, block, halo := 1+rng.IntN(70), 1+rng.IntN(70), 16+rng.IntN(20), rng.IntN(1<<rng.IntN(7))
		testImage(t, in, width, height, 3, 1)
		file, err := os.ReadFile(in)
		must(t, err)
		pixels, want := file[len(file)-3*width*height:], make([]byte, width*height)
		for top := 0; top < height; top += block {
			for left := 0; left < width; left += block {
				b := worker.Block{Height: min(block, height-top) + 2*halo, Width: min(block, width-left) + 2*halo, Bands: 3, Info: worker.Info{X: left, Y: top}}
				for i := range b.Height * b.Width {
					y, x := kernels.BorderReflect101.At(top-halo+i/b.Width, height), kernels.BorderReflect101.At(left-halo+i%b.Width, width)
					b.Samples = append(b.Samples, pixels[3*(y*width+x):][:3]...)
				}
				result := make([]byte, b.Height*b.Width)
				new(mirror).compute(kernels.UserCode{}, b, result)
				for y := range b.Height - 2*halo {
					copy(want[(top+y)*width+left:], result[(y+halo)*b.Width+halo:][:b.Width-2*halo])
				}
			}
		}
		op := fmt.Sprintf("exec:command=a,block=%d,halo=%d", block, halo)
		if got := run(t, codeJob(in, new(mirror), "raw", op), setup{size: 2}); !bytes.Equal(got, want) {
			t.Errorf("%s of %d×%d pixels differs from the reference", op, width, height)
		}
	}
}

// Each block is computed once, and the bytes are those of one rank, whatever is before and after the code.
func TestEachCallOnce(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 67, 191, 3, 4)
	png := filepath.Join(t.TempDir(), "in.png")
	must(t, os.WriteFile(png, run(t, codeJob(in, nil, "png"), setup{size: 1}), 0o666))
	inputs, first := []string{in, png, inBlocks(t, in, blocks{width: 32, height: 16})}, testsample.Seed(t)
	cases := uint64(20)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 2))
			pick := func(all ...string) []string { return strings.Fields(all[rng.IntN(len(all))]) }
			job := codeJob(inputs[rng.IntN(3)], new(mirror), "")
			job.Recipe = anyRecipe(rng)
			job.Ops = slices.Concat(
				pick("", "", "blur:size=7", "crop:x=3,y=5", "rotate:angle=90", "otsu", "resize:height=150%"),
				pick("exec:command=a,block=16,halo=3", "exec:command=a,block=32,halo=20", "exec:command=a,block=21", "exec:command=a,block=whole",
					"exec:command=a,block=8,halo=1,batch=5", "exec:command=a,block=16,halo=3,zoom=3", "exec:command=a,block=16,halo=1,batch=2,zoom=1/2",
					"exec:command=a,block=whole,zoom=50x70"),
				pick("", "", "invert", "blur:size=5", "otsu", "edges", "flip:axis=y", "crop:y=20", "exec:command=b,block=24,halo=2"),
			)
			want, size := run(t, job, setup{size: 1}), 2+rng.IntN(4)
			m := &mirror{before: func(b worker.Block) {
				if b.Y < 64 {
					time.Sleep(time.Millisecond) // because slow first rows make other ranks borrow; no check depends on it
				}
			}}
			job.Caller.Workers = m
			s := setup{
				size: size, head: rng.IntN(size + 1), threads: 1 + rng.IntN(3), tileRows: []int{0, 1, 7, 50}[rng.IntN(4)], hosts: 1 + rng.IntN(2),
				private: rng.IntN(2) == 0, eager: true, stream: job.Block == 0 && rng.IntN(4) == 0,
			}
			if got := run(t, job, s); !bytes.Equal(got, want) || m.trials != strings.Count(fmt.Sprint(job.Ops), "exec") {
				t.Errorf("%v to %s, %+v: same bytes: %v; %d trial calls", job.Ops, job.Format, s, bytes.Equal(got, want), m.trials)
			}
			m.mustCallOnce(t)
		})
	}
}

// While one rank is busy with its first block, the others do all other blocks.
func TestIdleRanksBorrowBlocks(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 3*16, 12*16, 3, 4)
	var others sync.WaitGroup
	others.Add(35)
	m := &mirror{before: func(b worker.Block) {
		if b.X == 0 && b.Y == 0 {
			others.Wait()
		} else {
			others.Done()
		}
	}}
	run(t, codeJob(in, m, "ppm", "exec:command=a,block=16,halo=2"), setup{size: 3, hosts: 1})
	m.mustCallOnce(t)
}

// A host that has waited for its own rows would wait longer for those of others.
func TestStarvedRankBorrowsNothing(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 3*16, 4*16, 3, 4)
	for sending, borrows := range map[time.Duration]bool{0: true, time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			pause := func(d time.Duration) { time.Sleep(d) } // on the clock of synctest
			code := []*mirror{{before: func(worker.Block) { pause(3 * time.Second) }}, {before: func(worker.Block) { pause(time.Second / 100) }}}
			runWorld(t, codeJob(in, new(mirror), "ppm", "exec:command=a,block=16"), setup{size: 2}, func(m int) member {
				withCode := func(j ranks.Job) ranks.Job {
					j.Caller.Workers = code[m]
					if m > 0 {
						j.Input.Path = "/nowhere"
					}
					return j
				}
				at := func(step string, _ int) {
					if m == 0 && step == "scatter" {
						pause(sending)
					}
				}
				return member{host: fmt.Sprint(m), job: withCode, probe: meter.Probe{At: at, Gain: time.Hour}}
			})
			if calls := len(code[1].calls); (calls > 6) != borrows {
				t.Errorf("with %v for a message, the other host has made %d of 12 calls", sending, calls)
			}
		})
	}
}

// A host that has waited only for the start of its rows lends their calls.
func TestHostLendsAfterItsRowsHaveArrived(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 12*16, 2*16, 3, 4)
	synctest.Test(t, func(t *testing.T) {
		m := &mirror{before: func(worker.Block) { time.Sleep(time.Second) }} // on the clock of synctest
		at := func(step string, _ int) {
			if step == "scatter" {
				time.Sleep(time.Second / 10) // on the clock of synctest
			}
		}
		began := time.Now()
		runWorld(t, codeJob(in, m, "ppm", "exec:command=a,block=16"), setup{size: 8}, func(rank int) member {
			withoutFile := func(j ranks.Job) ranks.Job {
				if rank > 0 {
					j.Input.Path = "/nowhere"
				}
				return j
			}
			return member{host: fmt.Sprint(rank), job: withoutFile, probe: meter.Probe{At: at, Gain: time.Hour}}
		})
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("8 ranks take %v for 24 calls of a second", took)
		}
	})
}

// One rank reads a JPEG from the top and keeps its rows, and several read their own. Their checkpoints are the same.
func TestCallsOnAJPEGAreResumedByAnyNumberOfRanks(t *testing.T) {
	t.Parallel()
	picture, in := filepath.Join(t.TempDir(), "in.ppm"), filepath.Join(t.TempDir(), "in.jpg")
	testImage(t, picture, 3*32, 8*32, 3, 4)
	file, err := os.ReadFile(picture)
	must(t, err)
	var encoded bytes.Buffer
	must(t, jpeg.Encode(&encoded, &image.Gray{Pix: file[len(file)-96*256:], Stride: 96, Rect: image.Rect(0, 0, 96, 256)}, nil))
	must(t, os.WriteFile(in, encoded.Bytes(), 0o666))
	want := run(t, codeJob(in, new(mirror), "png", "exec:command=a,block=32,halo=5"), setup{size: 1})

	for _, sizes := range [][]int{{1, 3}, {3, 1}} {
		m, dir := new(mirror), t.TempDir()
		for attempt, size := range sizes {
			job := codeJob(in, m, "png", "exec:command=a,block=32,halo=5")
			job.Read.Parallel = size > 1
			job.Checkpoint = checkpoint.Options{Mode: checkpoint.Every, Every: time.Hour, Dir: dir, Name: fmt.Sprint("a", attempt), Resume: attempt > 0}
			if !bytes.Equal(run(t, job, setup{size: size, hosts: 1}), want) {
				t.Errorf("%v ranks: attempt %d has other bytes", sizes, attempt)
			}
		}
		m.mustCallOnce(t)
	}
}

// As many ranks as there are blocks compute them all at the same time.
func TestEachRankGetsABlock(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 4*16, 2*16, 3, 4)
	var all sync.WaitGroup
	all.Add(8)
	m := &mirror{before: func(worker.Block) {
		all.Done()
		all.Wait()
	}}
	run(t, codeJob(in, m, "ppm", "exec:command=a,block=16,halo=2"), setup{size: 8, hosts: 2})
}

// A member that leaves or dies costs only the block that it has begun.
func TestLossCostsABlock(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 12*8, 5*8, 3, 4)
	first, cases := testsample.Seed(t), uint64(8)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng, m, lost := rand.New(rand.NewPCG(seed, 3)), new(mirror), 0
			job := codeJob(in, new(mirror), "raw", "exec:command=a,block=8,halo=2")
			if rng.IntN(2) == 0 {
				job.Ops = []string{"gray", "otsu", "components", job.Ops[0] + ",returns=labels"}
			} else {
				job.Ops[0] += ",zoom=" + []string{"1", "3", "1/2"}[rng.IntN(3)]
			}
			want := run(t, job, setup{size: 1})
			if seed%2 == 0 {
				c := newChanging(t, job)
				c.job.Caller.Workers = m
				c.join(2)
				for range 5 {
					c.join(rng.IntN(3))
					leaving := rng.IntN(min(3, len(c.members)))
					c.runEpoch(t, 1+rng.Int64N(6), leaving)
					lost += leaving
				}
				c.runEpoch(t, 0, 0)
				job = c.job
			} else {
				job.Caller.Workers, job.Read.MaxPixels, job.Output = m, 1<<30, emptyOutput(t, job.Format)
				job.Ranks, job.Checkpoint = 3, checkpoint.Options{Mode: checkpoint.Every, Every: time.Hour, Dir: t.TempDir(), Name: "a"}
				d := &disaster{setup: setup{size: 3, hosts: 1}, job: job, members: make([]*ranks.Rank, 3), fates: make([]*commtest.Fate, 3)}
				for i := range d.members {
					d.startMember(i)
				}
				for ; lost < 4 && !d.attempt(t, map[int]int64{rng.IntN(3): 1 + rng.Int64N(12)}); lost++ {
				}
				d.attempt(t, nil)
				for _, r := range d.members {
					r.Close()
				}
			}
			again := -12 * 5
			for _, n := range m.calls {
				again += n
			}
			if got, err := os.ReadFile(job.Output.Path); err != nil || !bytes.Equal(got, want) || again > lost {
				t.Errorf("%v: same bytes: %v (%v); %d calls again for %d members", job.Ops, bytes.Equal(got, want), err, again, lost)
			}
		})
	}
}

// Hosts that write one file leave the bytes at their borders to the head. Those rows need checkpoints, too.
func TestBlocksAtBordersOfHostsAreRecorded(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 19, 6*16, 3, 4)
	job := codeJob(in, new(mirror), "pgm", "exec:command=a,block=16,halo=2")
	want := run(t, job, setup{size: 1})
	job.Ranks, job.Read.MaxPixels, job.Output = 3, 1<<30, emptyOutput(t, job.Format)
	for i, name := range []string{"first", "second"} {
		job.Checkpoint = checkpoint.Options{Mode: checkpoint.Auto, Dir: filepath.Dir(in), Name: name, Resume: i > 0}
		d := &disaster{setup: setup{size: 3}, job: job, members: make([]*ranks.Rank, 3), fates: make([]*commtest.Fate, 3)}
		for m := range d.members {
			d.startMember(m)
		}
		d.attempt(t, nil)
		for _, m := range d.members {
			if rows := m.Result().Computed; i > 0 && rows > 0 {
				t.Errorf("a rank computed %d rows again", rows)
			}
			m.Close()
		}
	}
	if got, err := os.ReadFile(job.Output.Path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the resumed result differs from that of one rank (%v)", err)
	}
}

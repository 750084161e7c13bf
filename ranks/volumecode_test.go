package ranks_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/ranks"
)

// boxes is a grid of blocks over volumes of uint8. Its arrays are by z, y and x.
type boxes struct {
	size, block, halo [3]int
	flat              bool // blocks have no axis z
	// masked says for each plane of all volumes which of its blocks a mask leaves out. It may be nil.
	masked [][]bool
}

func (g boxes) count(axis int) int { return (g.size[axis] + g.block[axis] - 1) / g.block[axis] }

// eachVoxel calls do for the places in a box, in the order of an array.
func eachVoxel(size [3]int, do func(z, y, x int)) {
	for i := range size[0] * size[1] * size[2] {
		do(i/size[2]/size[1], i/size[2]%size[1], i%size[2])
	}
}

// reference returns what mirror makes of the volumes, and the number of its calls.
func (g boxes) reference(samples []byte) (result []byte, calls int) {
	result, voxels := make([]byte, len(samples)), g.size[0]*g.size[1]*g.size[2]
	for t := range len(samples) / voxels {
		index := func(at [3]int) (i int) {
			for axis, side := range g.size {
				i = i*side + kernels.BorderReflect101.At(at[axis], side)
			}
			return t*voxels + i
		}
		eachVoxel([3]int{g.count(0), g.count(1), g.count(2)}, func(slab, row, column int) {
			var first, inner, outer [3]int
			for axis, i := range [...]int{slab, row, column} {
				first[axis] = i * g.block[axis]
				inner[axis] = min(g.block[axis], g.size[axis]-first[axis])
				outer[axis] = inner[axis] + 2*g.halo[axis]
			}
			wanted := func(plane []bool) bool { return !plane[row*g.count(2)+column] }
			if g.masked != nil && !slices.ContainsFunc(g.masked[t*g.size[0]+first[0]:][:inner[0]], wanted) {
				return
			}
			b := worker.Block{Bands: 1, Info: worker.Info{X: first[2], Y: first[1]}}
			if !g.flat {
				b.Z = first[0]
			}
			eachVoxel(outer, func(z, y, x int) {
				b.Samples = append(b.Samples, samples[index([3]int{first[0] + z - g.halo[0], first[1] + y - g.halo[1], first[2] + x - g.halo[2]})])
			})
			own := make([]byte, len(b.Samples))
			new(mirror).compute(kernels.UserCode{}, b, own)
			eachVoxel(inner, func(z, y, x int) {
				result[index([3]int{first[0] + z, first[1] + y, first[2] + x})] = own[((z+g.halo[0])*outer[1]+y+g.halo[1])*outer[2]+x+g.halo[2]]
			})
			calls++
		})
	}
	return result, calls
}

// mask draws g.masked for so many planes, and returns it as a job has it.
func (g *boxes) mask(rng *rand.Rand, planes int) *recipe.Skips {
	skips := new(recipe.Skips)
	for plane := range planes {
		var runs []byte
		skipped := make([]bool, g.count(1)*g.count(2))
		for i := range skipped {
			skipped[i] = rng.IntN(6) > 0
		}
		for rest, now := skipped, false; len(rest) > 0; now = !now {
			n := slices.Index(append(slices.Clip(rest), !now), !now)
			runs, rest = binary.AppendUvarint(runs, uint64(n)), rest[n:]
		}
		g.masked, skips.Sets, skips.Of = append(g.masked, skipped), append(skips.Sets, [][]byte{runs}), append(skips.Of, plane)
	}
	return skips
}

// trialKeeper is a mirror that keeps its trial block.
type trialKeeper struct {
	mirror
	trial worker.Block
}

func (k *trialKeeper) Try(ctx context.Context, code kernels.UserCode, b worker.Block) (worker.Result, error) {
	k.trial = b
	return k.mirror.Try(ctx, code, b)
}

// The result is that of cutting each reflected volume into blocks, for any ranks and masks, and whichever members die, join
// or leave. Each block that the mask leaves is computed once.
func TestBlocksOfVolumes(t *testing.T) {
	t.Parallel()
	first, cases := testsample.Seed(t), uint64(12)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 530))
			z, side, halo := teststack.Any(rng, 13+rng.IntN(20), 11+rng.IntN(30)), 6+rng.IntN(12), rng.IntN(1<<rng.IntN(5))
			g := boxes{size: [3]int(z.Shape[1:]), block: [3]int{1 + rng.IntN(4), side, side}, halo: [3]int{rng.IntN(1 << rng.IntN(4)), halo, halo}}
			code := fmt.Sprintf("exec:command=a,block=%d,halo=%d,batch=%d", side, halo, 3*rng.IntN(2))
			before := []string{"invert", "blur:size=5", "median:size=3,size-z=3", "otsu:over=volume", "equalize"}
			if seed%4 == 0 { // single planes in a chain that works along z
				g.flat, g.block[0], g.halo[0], before = true, 1, 0, before[2:4]
			} else {
				code += fmt.Sprintf(",block-z=%d,halo-z=%d", g.block[0], g.halo[0])
			}
			job := ranks.Job{Input: stackFile(t, z), Recipe: recipe.Recipe{Format: "npy", Ops: []string{before[rng.IntN(len(before))]}}}
			in := arrayOf(run(t, job, setup{size: 1}))
			if rng.IntN(2) == 0 {
				job.Skips = g.mask(rng, z.Shape[0]*z.Shape[1])
			}
			want, calls := g.reference(in)

			m := new(trialKeeper)
			job.Ops, job.Caller.Workers = append(job.Ops, code), m
			s := setup{size: 1 + rng.IntN(4), threads: 1 + rng.IntN(2), hosts: rng.IntN(2), private: rng.IntN(2) == 0}
			s.head = rng.IntN(s.size + 1)
			got := run(t, job, s)
			for _, n := range m.calls {
				calls -= n
			}
			if !bytes.Equal(arrayOf(got), want) || calls != 0 {
				t.Fatalf("%+v, %s, %+v: same samples: %v; %d calls are missing", z, job.Ops, s, bytes.Equal(arrayOf(got), want), calls)
			}
			b := m.trial
			if !g.flat && job.Skips == nil && (b.Depth != min(g.block[0], g.size[0])+2*g.halo[0] || b.Planes != g.size[0]) {
				t.Errorf("%s: the trial block has %d of %d planes", job.Ops, b.Depth, b.Planes)
			}
			if seed%3 == 0 {
				job.Ops = append(job.Ops, "otsu", "components", fmt.Sprintf("exec:command=b,returns=labels,block=%d,halo=1,block-z=2,halo-z=1", side))
				for i := 0; job.Skips != nil && i < len(job.Skips.Sets); i++ {
					job.Skips.Sets[i] = slices.Repeat(job.Skips.Sets[i], 2)
				}
				job.Results = []recipe.Kind{{Bands: 1}} // a trial call would refuse the tight memory of some cases
				mustHaveSameTable(t, rng, job)
			}
		})
	}
}

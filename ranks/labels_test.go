package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels/dtype"
)

// renumber stands in for code that gets labels, and gives them other numbers in each block.
func renumber(b worker.Block, result []byte) {
	for i, label := range dtype.View[uint32](b.Samples) {
		dtype.View[uint32](result)[i] = label * uint32(1+b.X+b.Y)
	}
}

// Code that returns the objects of components changes neither OUTPUT nor the table, whichever members die, join or leave.
func TestLabelsOfUserCode(t *testing.T) {
	t.Parallel()
	cases := uint64(4)
	in, first := filepath.Join(t.TempDir(), "in.ppm"), testsample.Seed(t)
	testImage(t, in, 67, 90, 3, 4)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 52))
			before, after := []string{"gray", "otsu", "components"}, [][]string{nil, {"flip:axis=y"}, {"resize:width=50%"}}[rng.IntN(3)]
			job := codeJob(in, nil, []string{"npy", "tiff", "cog"}[rng.IntN(3)], slices.Concat(before, after)...)
			if job.Format == "cog" {
				job.Block = 16
			}
			if seed%4 == 0 {
				job = anyStack(t, rng, job.Ops)
			}
			job.Outlines, job.Caller.Workers = rng.IntN(2) == 0, new(mirror)
			plain := withTable(t, job)
			want := run(t, plain, setup{size: 1})

			code := fmt.Sprintf("exec:command=a,returns=labels,block=%d,halo=%d,batch=%d", 12+rng.IntN(20), 1+rng.IntN(30), 5*rng.IntN(3))
			job.Ops = slices.Concat(before, []string{code}, after)
			joined := withTable(t, job)
			if got := run(t, joined, setup{size: 3}); !bytes.Equal(got, want) || !bytes.Equal(content(t, joined.Table.Path), content(t, plain.Table.Path)) {
				t.Errorf("%v to %s: OUTPUT or the table differs from that of components", job.Ops, job.Format)
			}
			mustHaveSameTable(t, rng, job)
		})
	}
}

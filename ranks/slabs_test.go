package ranks_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/ranks"
)

// Deep chunks have the samples of flat ones, and each chunk of INPUT is decoded once. Level 1 is read with half the planes,
// and auto does not choose it.
func TestDeepChunksAreReadBack(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(uint64(testsample.Seed(t)), 64))
	asArray := func(in ranks.File, level int, ops ...string) []byte {
		r := recipe.Recipe{Format: "npy", Ops: ops, Read: raster.Options{Request: raster.Request{Copy: source.Copy{Level: level}}}}
		return arrayOf(run(t, ranks.Job{Input: in, Recipe: r}, setup{size: 1}))
	}
	for i, ops := range [][]string{nil, {"blur:size=15"}, {"otsu"}, {"median:size=3,size-z=3"}} {
		const width, height = 20, 138
		z := teststack.Any(rng, width, height)
		z.Shape[1] *= 2
		in := stackFile(t, z)
		tiling := raster.Tiling{Block: 16, BlockZ: 2 + rng.IntN(4)}
		job := ranks.Job{Input: in, Recipe: recipe.Recipe{Ops: ops, Format: []string{"ome-zarr", "ome-zarr-0.4"}[i%2], Tiling: tiling}}
		s, written := setup{size: 2 + rng.IntN(3), threads: 1 + rng.IntN(2), tight: rng.IntN(2) == 0}, t.TempDir()
		s.reports = make([]*rankstats.Report, s.members())
		runWorld(t, job, s, func(int) member {
			return member{job: func(job ranks.Job) ranks.Job {
				job.Output = ranks.File{Name: written, Path: written}
				return job
			}}
		})
		out, full := zarrFile(t, written), asArray(in, 0, ops...)
		half := make([]byte, len(full)/8)
		for v := range half {
			first, sum := 2*(v%(width/2))+2*width*(v/(width/2)%(height/2))+2*width*height*(v/(width*height/4)), 4
			for corner := range 8 {
				sum += int(full[first+corner%2+corner/2%2*width+corner/4*width*height])
			}
			half[v] = byte(sum / 8)
		}
		const small = "resize:width=2,height=9"
		same := [...]bool{
			bytes.Equal(asArray(out, 0), full), bytes.Equal(asArray(out, 1), half), bytes.Equal(asArray(out, source.AutoLevel, small), asArray(out, 0, small)),
		}
		if same != [...]bool{true, true, true} || s.decoded() != int64(len(full)) {
			t.Errorf("%+v, %s, %+v, %+v: level 0, 1 and auto are right: %v; %d of %d pixels decoded", z, ops, tiling, s, same, s.decoded(), len(full))
		}
	}
}

package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/kernels"
	"halorun/ranks"
)

// anySparse returns a job on a tiled image that is mostly empty space. It may know that, and may have sections.
func anySparse(t *testing.T, rng *rand.Rand) ranks.Job {
	width, height := 280+rng.IntN(30), 130+rng.IntN(20) // an object of anyBucket has at most 50,000 bytes
	if rng.IntN(2) == 0 {
		width, height = height, width
	}
	o := &kernels.Occupied{Blank: []byte{byte(200 * rng.IntN(2))}}
	pixels := bytes.Repeat(o.Blank, width*height)
	for range rng.IntN(3) {
		x, y := rng.IntN(width-20), rng.IntN(height-20)
		o.Areas = append(o.Areas, kernels.Area{Rows: kernels.Rows{Lo: y, Hi: y + 20}, Columns: kernels.Rows{Lo: x, Hi: x + 20}})
		for i := range 20 * 20 {
			pixels[(y+i/20)*width+x+i%20] = byte(rng.IntN(256))
		}
	}
	in := filepath.Join(t.TempDir(), "in.pgm")
	must(t, os.WriteFile(in, append(fmt.Appendf(nil, "P5\n%d %d\n255\n", width, height), pixels...), 0o666))
	in = inBlocks(t, in, blocks{width: 32, height: 16})
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Section: []int{0, 1, 70}[rng.IntN(3)]}
	job.Recipe = recipe.Recipe{Format: []string{"tiff", "cog", "ome-zarr-0.4", "dzi", "pgm"}[rng.IntN(5)]}
	job.Ops = [][]string{nil, {"blur:size=5"}, {"crop:x=9,y=3", "median", "invert"}, {"resize:width=60%"}, {"edges"}}[rng.IntN(5)]
	if job.Format != "pgm" {
		job.Tiling = raster.Tiling{Block: 32}
	}
	if rng.IntN(4) > 0 {
		job.Occupied = o
	}
	return job
}

// whole returns a job that computes all pixels, in whole rows.
func whole(job ranks.Job) ranks.Job {
	job.Occupied, job.Section = nil, ranks.WholeRows
	return job
}

// All ranks share an image of one chunk row, and empty space is not decoded.
func TestSectionsAndEmptySpaceSpareWork(t *testing.T) {
	t.Parallel()
	const width, height, ranksOfJob = 4096, 16, 4
	in := filepath.Join(t.TempDir(), "in.pgm")
	must(t, os.WriteFile(in, append(fmt.Appendf(nil, "P5\n%d %d\n255\n", width, height), make([]byte, width*height)...), 0o666))
	in = inBlocks(t, in, blocks{width: 16, height: 16})
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Section: 512}
	job.Recipe = recipe.Recipe{Ops: []string{"blur:size=3"}, Format: "tiff", Tiling: raster.Tiling{Block: 16}}
	s := setup{size: ranksOfJob, reports: make([]*rankstats.Report, ranksOfJob)}
	want := run(t, job, s)
	for rank, r := range s.reports {
		if r.Tiles == 0 || r.DecodedPixels > width*height/ranksOfJob*5/4 {
			t.Errorf("rank %d: %d tiles, %d pixels decoded", rank, r.Tiles, r.DecodedPixels)
		}
	}
	job.Occupied = &kernels.Occupied{Areas: []kernels.Area{{Rows: kernels.Rows{Hi: 1}, Columns: kernels.Rows{Lo: 700, Hi: 701}}}, Blank: []byte{0}}
	if got := run(t, job, s); !bytes.Equal(got, want) || s.decoded() > width*height/16 {
		t.Errorf("the same bytes: %t; %d pixels decoded", bytes.Equal(got, want), s.decoded())
	}
}

// The planes of a wide stack have sections, too, whenever ranks join and leave.
func TestSectionsOfAStack(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 55))
	for _, format := range []string{"ome-zarr-0.4", "ome-tiff"} {
		z := teststack.Zarr{Shape: [4]int{2, 2, 17 + rng.IntN(30), 70 + rng.IntN(30)}, Chunk: [4]int{1, 1, 10, 20}}
		job := ranks.Job{Input: stackFile(t, z), Section: 1 + rng.IntN(32)}
		job.Recipe = recipe.Recipe{Ops: []string{"blur:size=5"}, Format: format, Tiling: raster.Tiling{Block: 16, Pyramid: true}}
		c := newChanging(t, job)
		c.join(3)
		c.runEpoch(t, 1+rng.Int64N(20), 0)
		c.runEpoch(t, 1+rng.Int64N(20), 1)
		c.runEpoch(t, 0, 0)
		same := bytes.Equal(content(t, c.job.Output.Path), run(t, whole(job), setup{size: 1}))
		var finished int64
		for _, r := range c.all {
			finished += r.Result().Images
		}
		// A last chunk row of one row is made with the one above it, and then no thread may count the plane.
		counted := finished == 4 || finished < 4 && z.Shape[2]%16 == 1
		rows := c.all[0].Result().All
		if !same || !counted || rows < int64(3*4*z.Shape[2]) {
			t.Errorf("%+v to %s: the same bytes: %t; %d planes, %d rows", z, format, same, finished, rows)
		}
	}
}

// A stack that stores nothing is done before its first plan, but that is not the work of an earlier attempt.
func TestEmptyStackIsNotResumed(t *testing.T) {
	t.Parallel()
	for _, section := range []int{0, 32} {
		z := teststack.Zarr{Shape: [4]int{1, 2, 40, 90}, Chunk: [4]int{1, 1, 20, 30}}
		job := ranks.Job{Input: stackFile(t, z), Section: section}
		job.Recipe = recipe.Recipe{Ops: []string{"invert"}, Format: "ome-tiff", Tiling: raster.Tiling{Block: 16}}
		job.Occupied = &kernels.Occupied{Blank: []byte{0}}
		c := newChanging(t, job)
		c.join(1)
		c.runEpoch(t, 0, 0)
		result := c.all[0].Result()
		if result.Computed > 0 || len(result.Resumed) > 0 {
			t.Errorf("sections of %d: %d rows are computed, and the planes %v resumed", section, result.Computed, result.Resumed)
		}
	}
}

// A stack leaves out what none of its planes stores.
func TestEmptySpaceOfAStack(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 56))
	for _, format := range []string{"ome-zarr-0.4", "ome-tiff", "npy"} {
		z := teststack.Zarr{Shape: [4]int{1, 3, 400, 1000}, Chunk: [4]int{1, 1, 100, 100}}
		dir := z.Write(t, t.TempDir())
		for plane := range z.Shape[1] {
			kept := 10*rng.IntN(4) + rng.IntN(2) // on the left
			for chunk := range 40 {
				if chunk != kept {
					must(t, os.Remove(filepath.Join(dir, fmt.Sprintf("0.%d.%d.%d", plane, chunk/10, chunk%10))))
				}
			}
		}
		job := ranks.Job{Input: zarrFile(t, dir), Section: 128 * rng.IntN(2)}
		job.Recipe = recipe.Recipe{Ops: []string{"blur:size=5"}, Format: format, Read: raster.Options{
			Request:      raster.Request{MaxPixels: 1 << 21},
			StackOptions: raster.StackOptions{Planes: raster.AllPlanes},
		}}
		if format != "npy" {
			job.Tiling = raster.Tiling{Block: 64}
		}
		f, err := job.Input.Links.Open(t.Context(), local.Store{})
		must(t, err)
		defer f.Close()
		_, job.Findings, err = job.Inspect(t.Context(), f)
		must(t, err)
		s := setup{size: 3, reports: make([]*rankstats.Report, 3)}
		same := bytes.Equal(run(t, job, s), run(t, whole(job), setup{size: 1}))
		if job.Occupied == nil || !same || job.Section == 0 && s.decoded() > 3*400*500 {
			t.Errorf("%s: the same bytes: %t; occupied: %v; %d pixels decoded", format, same, job.Occupied, s.decoded())
		}
	}
}

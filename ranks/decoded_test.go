package ranks_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

// The law of reading: all ranks together decode each block that the job needs once, and no other block.
func TestEachChunkIsDecodedOnce(t *testing.T) {
	t.Parallel()
	const width, height = 150, 1300
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, width, height, 3, 3)
	cases, seed := 8, testsample.Seed(t)
	if testing.Short() {
		cases = 1
	}
	for i, file := range []blocks{
		{width: 16, height: 16}, {width: 64, height: 48, planar: true}, {width: 32, height: 512}, {height: 1}, {height: 37},
		{width: 32, height: 32, orientation: 3}, // its blocks begin at the bottom right
	} {
		in, rng := inBlocks(t, ppm, file), rand.New(rand.NewPCG(seed, uint64(i)))
		var upright []string
		if file.orientation == 3 {
			upright = []string{"rotate:angle=180"}
		}
		under := func(at, n, block, side int) int64 {
			if file.orientation == 3 {
				at = side - at - n
			}
			return int64(min(side, (at+n+block-1)/block*block) - at/block*block)
		}
		for range cases {
			job := ranks.Job{Input: ranks.File{Path: ppm}, Recipe: recipe.Recipe{Format: []string{"png", "jpeg", "ppm"}[rng.IntN(3)]}}
			job.Read.Strip = true
			ops, needed := chains[rng.IntN(len(chains))], int64(width*height)
			if rng.IntN(3) == 0 {
				x, y := rng.IntN(width), rng.IntN(height)
				w, h := 1+rng.IntN(width-x), 1+rng.IntN(height-y)
				ops = append([]string{fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", x, y, w, h)}, ops...)
				needed = under(x, w, cmp.Or(file.width, width), width) * under(y, h, file.height, height)
			}
			job.Ops = slices.Concat(upright, ops)
			want := run(t, job, setup{size: 1})
			job.Input.Path, job.Ops = in, ops
			s := setup{
				size: 1 + rng.IntN(5), threads: 1 + rng.IntN(3), tileRows: []int{0, 3, 20, 100}[rng.IntN(4)], hosts: rng.IntN(2),
				private: rng.IntN(3) == 0, tight: rng.IntN(3) == 0, stream: rng.IntN(3) == 0,
			}
			s.head = rng.IntN(s.size + 1)
			s.reports = make([]*rankstats.Report, s.members())
			if got := run(t, job, s); !bytes.Equal(got, want) || s.decoded() != needed {
				t.Errorf("%+v, %s to %s, %+v: same bytes: %v; %d pixels decoded, want %d", file, ops, job.Format, s, bytes.Equal(got, want), s.decoded(), needed)
			}
		}
	}
}

// A leading crop reads only its own columns of wide uncompressed rows.
func TestCropOfWideRows(t *testing.T) {
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 6000, 30, 3, 3)
	job := ranks.Job{Input: ranks.File{Path: in}, Recipe: recipe.Recipe{Format: "ppm"}}
	job.Ops = []string{"invert", "crop:x=5007,y=5,width=20,height=10"}
	want := run(t, job, setup{size: 1})
	job.Ops = []string{"crop:x=5000,y=2", "crop:x=7,y=3,width=20,height=10", "invert"}
	s := setup{size: 2, reports: make([]*rankstats.Report, 2)}
	if got := run(t, job, s); !bytes.Equal(got, want) || s.decoded() != 200 {
		t.Errorf("same bytes: %v; %d pixels read", bytes.Equal(got, want), s.decoded())
	}
}

// Tiles that the file's orientation transposes give the pixels of strips, and a crop decodes only its own.
func TestTransposedTiles(t *testing.T) {
	t.Parallel()
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, 150, 110, 3, 3)
	for orientation := 5; orientation <= 8; orientation++ {
		tiles := inBlocks(t, ppm, blocks{width: 32, height: 16, orientation: orientation})
		strips := inBlocks(t, ppm, blocks{height: 8, orientation: orientation})
		for op, needed := range map[string]int64{"blur:size=5": 150 * 110, "crop:x=50,y=70,width=5,height=5": 32 * 16} {
			job := ranks.Job{Input: ranks.File{Path: strips}, Recipe: recipe.Recipe{Format: "ppm", Ops: []string{op}}}
			want, s := run(t, job, setup{size: 1}), setup{size: 3, hosts: 1, reports: make([]*rankstats.Report, 3)}
			job.Input.Path = tiles
			if !bytes.Equal(run(t, job, s), want) || s.decoded() != needed {
				t.Errorf("orientation %d, %s: other bytes, or %d pixels decoded", orientation, op, s.decoded())
			}
		}
	}
}

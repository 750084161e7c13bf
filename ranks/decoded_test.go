package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

// tool runs a program of libtiff.
func tool(t testing.TB, args ...string) {
	t.Helper()
	testsample.Need(t, args[0])
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// inBlocks returns a compressed TIFF of a PPM. The layout is given in options of tiffcp.
func inBlocks(t testing.TB, ppm, layout string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "in.tif")
	tool(t, "ppm2tiff", ppm, path+".plain")
	tool(t, slices.Concat([]string{"tiffcp", "-c", "zip"}, strings.Fields(layout), []string{path + ".plain", path})...)
	return path
}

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
	for i, file := range []struct {
		layout string
		w, h   int  // of a block
		turned bool // by 180 degrees, so that the blocks begin at the bottom right
	}{
		{"-t -w 16 -l 16", 16, 16, false}, {"-t -w 64 -l 48 -p separate", 64, 48, false}, {"-t -w 32 -l 512", 32, 512, false},
		{"-r 1", width, 1, false}, {"-r 37", width, 37, false}, {"-t -w 32 -l 32", 32, 32, true},
	} {
		in, rng := inBlocks(t, ppm, file.layout), rand.New(rand.NewPCG(seed, uint64(i)))
		var upright []string
		if file.turned {
			tool(t, "tiffset", "-s", "274", "3", in)
			upright = []string{"rotate:angle=180"}
		}
		under := func(at, n, block, side int) int64 {
			if file.turned {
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
				needed = under(x, w, file.w, width) * under(y, h, file.h, height)
			}
			job.Ops = slices.Concat(upright, ops)
			want := run(t, job, setup{size: 1})
			job.Input.Path, job.Ops = in, ops
			s := setup{
				size: 1 + rng.IntN(5), threads: 1 + rng.IntN(3), tileRows: []int{0, 3, 20, 100}[rng.IntN(4)], hosts: rng.IntN(2),
				private: rng.IntN(3) == 0, tight: rng.IntN(3) == 0, stream: rng.IntN(3) == 0,
			}
			s.head = rng.IntN(s.size + 1)
			s.reports = make([]*ranks.Report, s.members())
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
	s := setup{size: 2, reports: make([]*ranks.Report, 2)}
	if got := run(t, job, s); !bytes.Equal(got, want) || s.decoded() != 200 {
		t.Errorf("same bytes: %v; %d pixels read", bytes.Equal(got, want), s.decoded())
	}
}

// Tiles that the file's orientation transposes give the pixels of strips, and a crop decodes only its own.
func TestTransposedTiles(t *testing.T) {
	t.Parallel()
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, 150, 110, 3, 3)
	tiles, strips := inBlocks(t, ppm, "-t -w 32 -l 16"), inBlocks(t, ppm, "-r 8")
	for _, orientation := range []string{"5", "6", "7", "8"} {
		tool(t, "tiffset", "-s", "274", orientation, tiles)
		tool(t, "tiffset", "-s", "274", orientation, strips)
		for op, needed := range map[string]int64{"blur:size=5": 150 * 110, "crop:x=50,y=70,width=5,height=5": 32 * 16} {
			job := ranks.Job{Input: ranks.File{Path: strips}, Recipe: recipe.Recipe{Format: "ppm", Ops: []string{op}}}
			want, s := run(t, job, setup{size: 1}), setup{size: 3, hosts: 1, reports: make([]*ranks.Report, 3)}
			job.Input.Path = tiles
			if !bytes.Equal(run(t, job, s), want) || s.decoded() != needed {
				t.Errorf("orientation %s, %s: other bytes, or %d pixels decoded", orientation, op, s.decoded())
			}
		}
	}
}

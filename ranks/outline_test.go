package ranks_test

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"halorun/internal/machine"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

func inspect(t *testing.T, job ranks.Job) *recipe.Image {
	t.Helper()
	f, err := os.Open(job.Input.Path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	p, found, err := job.Inspect(t.Context(), local.Read(t.Context(), f))
	job.Findings = found
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// An outline matches the plan of the job: the same ranks compute the same rows, whichever ranks
// read and write.
func TestOutline(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 45, 70, 3, 3)
	for _, format := range []string{"ppm", "png"} {
		for _, ops := range append(chains, []string{"gray", "gray", "edges", "gray", "invert"}) {
			job := ranks.Job{
				Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: ops, Format: format, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 30}}, Quality: 90},
				Ranks: 3, Resources: machine.Resources{Threads: 2}, Options: ranks.Options{TileRows: 4},
			}
			p := inspect(t, job)
			o := job.Outline(p, 1)
			var decided plan.Plan
			runWorld(t, job, setup{size: 3, threads: 2, tileRows: 4, head: 3}, func(m int) member {
				return member{
					host: "host", job: func(job ranks.Job) ranks.Job { return job },
					probe: meter.Probe{Plan: func(p plan.Plan) {
						if m == 3 {
							decided = p
						}
					}},
				}
			})
			// An outline lacks stages that have nothing to compute.
			decided.Stages = slices.DeleteFunc(decided.Stages, func(s plan.Stage) bool { return len(slices.Concat(s.Runs...)) == 0 })
			if o.Threads != decided.Threads || len(o.Stages) != len(decided.Stages) {
				t.Fatalf("%s, %s: %+v for %+v", format, ops, o, decided)
			}
			var all []string
			for i, s := range o.Stages {
				all = append(all, s.Ops...)
				rows, height := 0, 0
				for rank, share := range s.Ranks {
					want := ranks.Share{Lo: math.MaxInt}
					for _, runs := range decided.Stages[i].Runs[rank*2 : rank*2+2] {
						for _, run := range runs {
							want.Lo, want.Hi = min(want.Lo, run.Lo), max(want.Hi, run.Hi)
							want.Rows += run.Len()
							want.Tiles += (run.Len() + s.TileRows - 1) / s.TileRows
						}
					}
					if want.Rows == 0 {
						want = ranks.Share{}
					}
					want.Planes, want.Columns = share.Planes, share.Columns
					want.Pixels = int64(want.Rows * share.Columns[1])
					if share != want {
						t.Errorf("%s, %s: stage %d, rank %d: %+v, not %+v", format, ops, i, rank, share, want)
					}
					rows, height = rows+share.Rows, max(height, share.Hi)
				}
				if rows == 0 || rows != height || len(s.Ranks) != 3 || format == "ppm" && s.TileRows != 4 {
					t.Errorf("%s, %s: stage %d: %+v", format, ops, i, s)
				}
			}
			if !slices.Equal(all, p.Ops) {
				t.Errorf("%s, %s: the stages' operations are %s", format, ops, all)
			}
		}
	}
}

// An outline has the rows of all sections, except for empty space.
func TestOutlineOfSectionsAndEmptySpace(t *testing.T) {
	testsample.Slow(t)
	const width, height, block, sections = 256, 256, 16, 4
	in := filepath.Join(t.TempDir(), "in.pgm")
	testImage(t, in, width, height, 1, 3)
	in = inBlocks(t, in, blocks{width: 16, height: 16})
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Section: width / sections, Ranks: 3}
	job.Recipe = recipe.Recipe{Format: "tiff", Tiling: raster.Tiling{Block: block}, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 30}}}
	dot := kernels.Area{Rows: kernels.Rows{Lo: 40, Hi: 41}, Columns: kernels.Rows{Lo: 100, Hi: 101}}
	for _, c := range []struct {
		occupied    *kernels.Occupied
		least, most int // rows that ranks compute; some around an occupied pixel count as occupied, too
	}{
		{nil, sections * height, sections * height},
		{&kernels.Occupied{Areas: []kernels.Area{dot}, Blank: []byte{0}}, block, height},
		{&kernels.Occupied{Blank: []byte{0}}, 0, 0},
	} {
		job.Occupied = c.occupied
		o, rows := job.Outline(compute.InSections(inspect(t, job), job.Section), 1), 0
		for _, share := range o.Stages[0].Ranks {
			rows += share.Rows
			if share.Hi > height {
				t.Errorf("%v: %+v", c.occupied, share)
			}
		}
		if o.Sections != sections || rows < c.least || rows > c.most || rows+o.EmptyRows != sections*height {
			t.Errorf("%v: %+v", c.occupied, o)
		}
	}
}

func TestOutlineStages(t *testing.T) {
	testsample.Slow(t)
	in := filepath.Join(t.TempDir(), "in.pgm")
	testImage(t, in, 4, 7, 1, 3)
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Format: "pgm", Read: raster.Options{Request: raster.Request{MaxPixels: 100}}}, Ranks: 9}
	for _, c := range []struct {
		ops  []string
		want [][]string
	}{
		{[]string{"invert", "gray"}, [][]string{{"invert", "gray"}}},
		{[]string{"invert", "edges:low=1,high=2"}, [][]string{{"invert", "edges:low=1,high=2,l2=false"}, {}}},
		{[]string{"edges:low=1,high=2", "invert", "edges:low=3,high=4", "invert"}, [][]string{
			{"edges:low=1,high=2,l2=false"}, {"invert", "edges:low=3,high=4,l2=false"}, {"invert"},
		}},
	} {
		job.Ops = c.ops
		o := job.Outline(inspect(t, job), 1)
		var got [][]string
		for _, s := range o.Stages {
			got = append(got, s.Ops)
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %q", c.ops, got)
		}
	}
	job.Ops = []string{"gray"}
	o := job.Outline(inspect(t, job), 1)
	o.Stages[0].Ranks = o.Stages[0].Ranks[:2]
	b, err := json.Marshal(o)
	const want = `{"lanes":1,"stages":[{"ops":["gray"],"tile_rows":1,"ranks":[{"lo":0,"hi":0,"rows":0,"tiles":0,"pixels":0},` +
		`{"lo":0,"hi":1,"rows":1,"tiles":1,"planes":[0,1],"columns":[0,4],"pixels":4}]}]}`
	if err != nil || string(b) != want {
		t.Errorf("%s, %v", b, err)
	}
	job.Ranks, job.Output.FD = 2, 5
	if s := job.Outline(inspect(t, job), 1).Stages[0]; s.Ranks[1].Hi != 7 || s.TileRows != 4 {
		t.Errorf("to a stream: %+v", s)
	}
}

// Columns are split only where ranks would idle, and then nearly all have an even share.
func TestWorkForEveryRank(t *testing.T) {
	t.Parallel()
	const side = 100_000
	reading := raster.Reading{Direct: true, Parts: true, Packed: true, Chunks: chunkrows.Grid{Width: 512, Height: 512}}
	for _, c := range []struct {
		format       string
		bands, ranks int
		divided      bool
		busiest      float64 // times the mean
	}{
		{"cog", 1, 8, false, 1.1}, {"cog", 1, 196, false, 1.1}, {"cog", 1, 150, true, 1.3}, {"cog", 1, 1000, true, 1.3},
		{"ome-zarr-0.4", 1, 1000, true, 1.3}, {"ome-zarr", 2, 1000, true, 1.3}, {"ome-zarr", 3, 1000, true, 1.3},
		{"ome-zarr", 1, 1000, true, 1.7}, // it has only 1,176 full shards
	} {
		job := ranks.Job{Recipe: recipe.Recipe{Ops: []string{"blur:size=5"}, Format: c.format}, Ranks: c.ranks}
		p, err := job.Describe(raster.Info{Image: metadata.Image{Width: side, Height: side, Channels: c.bands}, Depth: 8, Format: "tiff"}, reading)
		must(t, err)
		o := job.Outline(compute.InSections(p, compute.WidthFor(p, c.ranks)), 1)
		var working, all, most int64
		for _, s := range o.Stages[0].Ranks {
			working += min(1, s.Pixels)
			all, most = all+s.Pixels, max(most, s.Pixels)
		}
		busiest := float64(most) * float64(c.ranks) / (side * side)
		if o.Sections > 0 != c.divided || all != side*side || int(working) < c.ranks*9/10 || busiest > c.busiest {
			t.Errorf("%+v: %d sections, %d pixels, %d ranks work, the busiest has %.2f times the mean", c, o.Sections, all, working, busiest)
		}
	}
}

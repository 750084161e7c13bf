package ranks_test

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/testutil/teststack"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// An idle thread takes over rows of a thread that is held back, also on one host and within one rank.
func TestIdleThreadsTakeOver(t *testing.T) {
	t.Parallel()
	const width, height, chunk = 1024, 2048, 32
	const again = 3 * 256 << 10 // for a plan: the cache decodes 256 KiB at once, at each border of a run
	ppm := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, ppm, width, height, 1, 1)
	tiled := ranks.File{Path: inBlocks(t, ppm, blocks{width: 256, height: 32})}
	stack := stackFile(t, teststack.Zarr{Shape: [4]int{1, 8, 256, 1024}, Chunk: [4]int{1, 1, chunk, 256}})
	chunks := recipe.Recipe{Format: "ome-tiff", Compression: "none", Tiling: raster.Tiling{Block: chunk, Pyramid: true}}
	for name, job := range map[string]ranks.Job{
		"rows":     {Input: ranks.File{Path: ppm}, Recipe: recipe.Recipe{Format: "pgm"}},
		"chunks":   {Input: tiled, Recipe: recipe.Recipe{Format: "pgm"}},
		"pyramid":  {Input: tiled, Recipe: chunks},
		"sections": {Input: tiled, Recipe: chunks, Section: 256},
		"stack":    {Input: stack, Recipe: chunks},
	} {
		job.Ops = []string{"blur:size=5"}
		for _, s := range []setup{{size: 1, threads: 2}, {size: 2, threads: 1}} {
			s.tileRows, s.reports = chunk, make([]*rankstats.Report, s.size)
			want := run(t, job, s)
			once := s.decoded()
			synctest.Test(t, func(t *testing.T) {
				got, plans := runHeldBack(t, job, s)
				if !bytes.Equal(got, want) || len(plans) < 2 || s.decoded() > once+again*int64(len(plans)-1) {
					t.Fatalf("%s, %d ranks: other bytes, or %d plans, or %d pixels decoded for %d", name, s.size, len(plans), s.decoded(), once)
				}
				runs := plans[1].Last().Runs
				if slices.ContainsFunc(runs, func(of []kernels.Rows) bool { return len(of) == 0 }) {
					t.Errorf("%s, %d ranks: a lane has no rows in %v", name, s.size, runs)
				}
			})
		}
	}
}

// runHeldBack runs a job on one host, by the clock of synctest. Each tile takes 10 ms, but the first one takes 5 s.
func runHeldBack(t *testing.T, job ranks.Job, s setup) (output []byte, plans []plan.Plan) {
	first := make(chan time.Duration, 1)
	first <- 5 * time.Second
	output = runWorld(t, job, s, func(m int) member {
		probe := meter.Probe{Gain: 50 * time.Millisecond}
		probe.At = func(step string, _ int) {
			if step != "compute" {
				return
			}
			select {
			case took := <-first:
				time.Sleep(took)
			default:
				time.Sleep(10 * time.Millisecond)
			}
		}
		if m == 0 {
			probe.Plan = func(p plan.Plan) { plans = append(plans, p) }
		}
		return member{host: "a", job: func(j ranks.Job) ranks.Job { return j }, probe: probe}
	})
	return output, plans
}

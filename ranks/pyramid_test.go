package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// written returns the files of a job whose rows one process has given to a raster.Writer.
func written(t *testing.T, job ranks.Job) []byte {
	t.Helper()
	job.Output, job.Read.MaxPixels, job.Quality = emptyOutput(t, job.Format), 1<<30, 90
	job.Caller.Workers = new(mirror)
	f, err := local.Open(t.Context(), job.Input.Path)
	must(t, err)
	p, found, err := job.Inspect(t.Context(), f)
	job.Findings = found
	must(t, err)
	in, err := raster.Open(f, "in", job.Reading())
	must(t, err)
	defer in.Close()
	to, err := local.Store{}.Write(t.Context(), job.Output.Path)
	must(t, err)
	defer to.Close()
	w := raster.NewWriter(t.Context(), to, p.Output, false)
	must(t, w.Begin())
	must(t, compute.Thread{Input: in, Caller: compute.Caller{Workers: new(mirror)}}.All(t.Context(), p, w.WriteRows, nil))
	must(t, w.Finish())
	return content(t, job.Output.Path)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The law of pyramids: any ranks write the files of a single writer, and decode INPUT once.
func TestSamePyramid(t *testing.T) {
	t.Parallel()
	cases, first := uint64(30), testsample.Seed(t)
	if testing.Short() {
		cases = 8
	}
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 79))
			in, width, height := filepath.Join(t.TempDir(), "in.ppm"), 1+rng.IntN(100), max(1, 16*rng.IntN(20)+rng.IntN(4)-1)
			testImage(t, in, width, height, 1+2*rng.IntN(2), seed)
			job := ranks.Job{Input: ranks.File{Name: in, Path: in}}
			kind := rng.IntN(3)
			if kind == 1 {
				job.Input.Path = inBlocks(t, in, blocks{width: 32, height: 16})
			} else if kind == 2 { // a stream, whose bands are dealt in turn
				job.Format = "png"
				png := run(t, job, setup{size: 1})
				job.Input.Path += ".png"
				must(t, os.WriteFile(job.Input.Path, png, 0o666))
			}
			job.Format, job.Tiling = []string{"tiff", "ome-tiff", "cog", "ome-zarr", "ome-zarr-0.4", "dzi"}[rng.IntN(6)], raster.Tiling{Block: 16, Pyramid: rng.IntN(4) > 0}
			job.Ops = chains[rng.IntN(len(chains))]
			if rng.IntN(2) == 0 {
				job.Ops = []string{"blur:size=3"}
			}
			if kind == 1 && rng.IntN(2) == 0 {
				job.Section = 1
			}
			size := 1 + rng.IntN(6)
			s := setup{
				size: size, head: rng.IntN(size + 1), threads: 1 + rng.IntN(3), tileRows: []int{0, 1, 5, 40}[rng.IntN(4)], private: rng.IntN(2) == 0,
				hosts: 1 + rng.IntN(2), tight: rng.IntN(3) == 0, eager: rng.IntN(3) == 0, stream: rng.IntN(3) == 0 && !raster.Named(job.Format).Folder,
			}
			s.reports = make([]*rankstats.Report, s.members())
			if !bytes.Equal(run(t, job, s), written(t, job)) {
				t.Errorf("%d×%d, input %d, %+v, %+v: the files differ", width, height, kind, job.Recipe, s)
			}
			if most := int64((width + 31) / 32 * 32 * ((height + 15) / 16 * 16)); kind > 0 && job.Section == 0 && !s.eager && len(job.Ops) == 1 && s.decoded() > most {
				t.Errorf("%d×%d, input %d, %+v, %+v: %d pixels were decoded", width, height, kind, job.Recipe, s, s.decoded())
			}
		})
	}
}

// A resumed job makes only the bands that no checkpoint has, and the ledger has each block once.
func TestResumedPyramid(t *testing.T) {
	t.Parallel()
	const height = 641
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 200, height, 3, 4)
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: "cog", Tiling: raster.Tiling{Block: 16}}}
	want := written(t, job)
	job.Checkpoint = checkpoint.Options{Mode: checkpoint.Every, Every: 1 << 60, Dir: t.TempDir(), Name: "a"}
	before := newChanging(t, job)
	before.join(1)
	before.runEpoch(t, 120, 0)
	done := before.all[0].Result().Computed

	job.Checkpoint.Name, job.Checkpoint.Resume = "b", true
	after := newChanging(t, job)
	after.join(1)
	after.runEpoch(t, 0, 0)
	if r := after.all[0].Result(); done == 0 || r.Computed != height-done || r.TilesRestored == 0 || !bytes.Equal(content(t, after.job.Output.Path), want) {
		t.Errorf("after %d rows: %+v", done, r)
	}
	files, _ := filepath.Glob(job.Checkpoint.Dir + "/*/*.item_*")
	var size int64
	for _, name := range files {
		st, err := os.Stat(name)
		must(t, err)
		size += st.Size()
		if !strings.Contains(name, "_-1_") {
			t.Errorf("the fragment %s is left", name)
		}
	}
	if size > int64(len(want))*11/10 {
		t.Errorf("the ledger has %d bytes for an OUTPUT of %d", size, len(want))
	}
}

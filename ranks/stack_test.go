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
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/kernels"
	"halorun/ranks"
)

func stackFile(t *testing.T, z teststack.Zarr) ranks.File {
	return zarrFile(t, z.Write(t, t.TempDir()))
}

func zarrFile(t *testing.T, dir string) ranks.File {
	set, err := links.Survey(t.Context(), local.Store{}, local.Root(dir))
	must(t, err)
	return ranks.File{Name: dir, Path: set.Root, Links: set}
}

// anyStack returns a job on a new stack, with a format of each kind. In half of the jobs, ranks may share a plane.
// Some read it through a view, as a TIFF, or beside a series of another size.
func anyStack(t *testing.T, rng *rand.Rand, ops []string) ranks.Job {
	z := teststack.Any(rng, 19+rng.IntN(20), []int{13, 41, 139}[rng.IntN(3)])
	r := []recipe.Recipe{
		{Format: "ome-zarr", Tiling: raster.Tiling{Block: 16}},
		{Format: "ome-tiff", Tiling: raster.Tiling{Block: 16, Pyramid: true}},
		{Format: "tiff", Read: raster.Options{StackOptions: raster.StackOptions{Planes: raster.AllPlanes}}},
		{Format: "npy"},
		{Format: "ome-zarr", Tiling: raster.Tiling{Block: 16}},
	}[rng.IntN(5)]
	r.Ops = ops
	job := ranks.Job{Input: stackFile(t, z), Recipe: r, Options: ranks.Options{Split: rng.Int64N(2) << 40}}
	switch kind := rng.IntN(8); {
	case kind == 0 && z.Shape[0] > 1 && !kernels.AlongZ(ops):
		job.Read.Project = "median"
	case kind == 1 && z.Shape[0] == 1 && z.Shape[1] > 2:
		job.Read.Page, job.Read.LastPage = 2, z.Shape[1]
	case kind == 2:
		tiled := ranks.Job{Input: job.Input, Recipe: recipe.Recipe{Format: "ome-tiff", Tiling: raster.Tiling{Block: 16}}}
		job.Input = fileWith(t, "tif", run(t, tiled, setup{size: 1}))
	case kind == 3 && r.Format != "npy":
		job.Input = zarrFile(t, writeSeries(t, t.TempDir(), z, teststack.Any(rng, 17, 37)))
	}
	if r.Format == "ome-zarr" && job.Read.Project == "" && rng.IntN(4) > 0 {
		job.BlockZ = 1 + rng.IntN(4)
	}
	t.Logf("%+v to %s: %s; large: %d; block-z: %d", z, r.Format, ops, job.Split, job.BlockZ)
	return job
}

// Three ranks share each of two planes, and two ranks would take one each. A plane that has begun stays shared.
func TestSharedPlaneKeepsItsStages(t *testing.T) {
	t.Parallel()
	const planes, height, stages = 2, 90, 2
	in := stackFile(t, teststack.Zarr{Shape: [4]int{1, planes, height, 20}, Chunk: [4]int{1, 1, 10, 20}})
	c := newChanging(t, ranks.Job{Input: in, Recipe: recipe.Recipe{Ops: []string{"otsu"}, Format: "npy"}, Options: ranks.Options{TileRows: 1}})
	c.join(3)
	c.runEpoch(t, 20, 0)
	c.runEpoch(t, 1, 1)
	c.runEpoch(t, 0, 0)
	var tiles int64
	for _, r := range c.all {
		tiles += r.Report().Tiles
	}
	if want := int64(planes * height * stages); tiles != want {
		t.Errorf("%d tiles were computed, want %d", tiles, want)
	}
}

// Each chunk is decoded once, whatever its depth and the ranks.
func TestEachChunkOfAStackIsDecodedOnce(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(uint64(testsample.Seed(t)), 49))
	for _, ops := range [][]string{nil, {"blur:size=9"}, {"otsu"}, {"rotate:angle=90", "median"}} {
		z := teststack.Any(rng, 30, 139)
		job := ranks.Job{Input: stackFile(t, z), Recipe: recipe.Recipe{Ops: ops, Format: "ome-tiff", Tiling: raster.Tiling{Block: 16}}, Options: ranks.Options{Split: 1 << 40}}
		s := setup{size: 2 + rng.IntN(3), threads: 1 + rng.IntN(2), hosts: rng.IntN(2), private: rng.IntN(2) == 0}
		s.reports = make([]*rankstats.Report, s.members())
		got, all := run(t, job, s), int64(z.Shape[0]*z.Shape[1]*z.Shape[2]*z.Shape[3])
		if same := bytes.Equal(got, run(t, job, setup{size: 1})); !same || s.decoded() != all {
			t.Errorf("%+v, %s, %+v: same bytes: %v; %d pixels decoded, want %d", z, ops, s, same, s.decoded(), all)
		}
	}
}

// A thread decodes a deep chunk for all its planes also if series differ in size and chunks.
func TestSeriesOfOtherSizesKeepTheirLayers(t *testing.T) {
	t.Parallel()
	a, b := teststack.Zarr{Shape: [4]int{1, 6, 150, 20}, Chunk: [4]int{1, 4, 50, 16}}, teststack.Zarr{Shape: [4]int{2, 3, 33, 41}, Chunk: [4]int{2, 3, 20, 41}}
	in := zarrFile(t, writeSeries(t, t.TempDir(), a, b, a))
	for _, ops := range [][]string{{"blur:size=9"}, {"otsu"}} {
		job := ranks.Job{Input: in, Recipe: recipe.Recipe{Ops: ops, Format: "ome-tiff", Tiling: raster.Tiling{Block: 16}}}
		one := setup{size: 1, threads: 1, reports: make([]*rankstats.Report, 1)}
		same := bytes.Equal(run(t, job, one), run(t, job, setup{size: 3, threads: 2}))
		if want := int64(2*6*150*20 + 6*33*41); !same || one.decoded() != want {
			t.Errorf("%s: same bytes: %v; %d pixels decoded, want %d", ops, same, one.decoded(), want)
		}
	}
}

// writeSeries writes Zarrs as the series of one in the layout of bioformats2raw, and returns its folder.
func writeSeries(t testing.TB, dir string, all ...teststack.Zarr) string {
	t.Helper()
	const group, image = `{"zarr_format": 2}`, `{"multiscales": [{"version": "0.3", "axes": ["t", "z", "y", "x"], "datasets": [{"path": "0"}]}]}`
	files := map[string]string{".zgroup": group, ".zattrs": `{"bioformats2raw.layout": 3}`}
	for i, z := range all {
		z.Write(t, filepath.Join(dir, fmt.Sprint(i), "0"))
		files[fmt.Sprint(i, "/.zgroup")], files[fmt.Sprint(i, "/.zattrs")] = group, image
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

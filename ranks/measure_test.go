package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/recipe/objects"
	"halorun/internal/storage/anywhere"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// measuringJob returns a job that measures an image under labels of the given size, most of which have many pieces.
func measuringJob(t *testing.T, in ranks.File, width, height int) ranks.Job {
	labels := filepath.Join(t.TempDir(), "labels.pgm")
	testImage(t, labels, width, height, 1, 5)
	return measuringUnder(t, in, labels)
}

func measuringUnder(t *testing.T, in ranks.File, labels string) ranks.Job {
	p, err := links.DescribePartner(t.Context(), anywhere.Store{}, raster.With{Name: "labels", File: labels, Shown: labels}, nil, func(string) bool { return false })
	must(t, err)
	job := ranks.Job{Input: in, Recipe: recipe.Recipe{Format: raster.NoImage}}
	job.Input.With = links.Partners{p}
	job.Read.With = job.Input.With.Options()
	return job
}

// Subtotals survive any changes and deaths of members.
func TestSameMeasurements(t *testing.T) {
	t.Parallel()
	cases := uint64(3)
	ppm, png := filepath.Join(t.TempDir(), "in.ppm"), filepath.Join(t.TempDir(), "in.png")
	testImage(t, ppm, 22, 90, 3, 4)
	must(t, os.WriteFile(png, run(t, ranks.Job{Input: ranks.File{Name: ppm, Path: ppm}, Recipe: recipe.Recipe{Format: "png"}}, setup{size: 1}), 0o666))
	inputs := []string{ppm, png, inBlocks(t, ppm, blocks{width: 16, height: 16})}
	first := testsample.Seed(t)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng, in := rand.New(rand.NewPCG(seed, 83)), inputs[seed%3]
			by := 1 + rng.IntN(2)
			job := measuringJob(t, ranks.File{Name: in, Path: in}, 22/by, 90/by)
			job.Outlines, job.Add = rng.IntN(2) == 0, objects.Extras(seed%4)
			mustHaveSameTable(t, rng, job)
		})
	}
}

// So do those of features, also on ranks that get their rows from the head.
func TestSameZones(t *testing.T) {
	t.Parallel()
	pgm, png := filepath.Join(t.TempDir(), "in.pgm"), filepath.Join(t.TempDir(), "in.png")
	testImage(t, pgm, 70, 90, 1, 4)
	must(t, os.WriteFile(png, run(t, ranks.Job{Input: ranks.File{Name: pgm, Path: pgm}, Recipe: recipe.Recipe{Format: "png"}}, setup{size: 1}), 0o666))
	inputs := []string{pgm, png, inBlocks(t, pgm, blocks{width: 16, height: 16})}
	for i := range 3 * len(inputs) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			rng, in := rand.New(rand.NewPCG(testsample.Seed(t), uint64(i))), inputs[i/3]
			text := []byte(`{"type":"Point","coordinates":[66,3]}`)
			for id := range 6 {
				x, y := rng.IntN(40), rng.IntN(80)
				text = fmt.Appendf(text, `{"id":%d,"geometry":{"coordinates":[[[%d,%d],[%d,%[3]d],[%[2]d,%[5]d]]]}}`, id, x, y, x+20, y+30)
			}
			zones := filepath.Join(t.TempDir(), "zones.geojson")
			must(t, os.WriteFile(zones, text, 0o666))

			job := measuringUnder(t, ranks.File{Name: in, Path: in}, zones)
			job.Read.EachFeature, job.Read.ByArea = i%3 == 0, i%3 == 1
			job.Add = objects.Median | objects.Histogram | objects.IDs
			job.Outlines = rng.IntN(2) == 0
			mustHaveSameTable(t, rng, job)
		})
	}
}

// A resumed job measures no subtotal again, also with other ranks and tiles.
func TestSubtotalsAreKept(t *testing.T) {
	t.Parallel()
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 22, 90, 3, 4)
	job := withTable(t, measuringJob(t, ranks.File{Name: in, Path: in}, 22, 90))
	job.TileRows, job.Checkpoint = 7, checkpoint.Options{Mode: checkpoint.All, Dir: t.TempDir(), Name: "first"}
	run(t, job, setup{size: 3})
	want := content(t, job.Table.Path)

	job = withTable(t, job)
	job.TileRows, job.Checkpoint.Name, job.Checkpoint.Resume = 5, "second", true
	runWorld(t, job, setup{size: 2}, func(int) member {
		m := member{host: "a", job: func(job ranks.Job) ranks.Job { return job }}
		m.probe.At = func(step string, _ int) {
			if step == "compute" {
				t.Error("a tile was measured again")
			}
		}
		return m
	})
	if !bytes.Equal(content(t, job.Table.Path), want) {
		t.Error("the table differs")
	}
}

package ranks_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage/local"
	"halorun/internal/table"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/ranks"
)

// voxelSums has the plain sums of an object.
type voxelSums struct{ area, samples, y, z, front, back int }

// plainObjects returns some cells of each row of a table, by the names of their columns. samples may be nil. Each object
// lies within a group of so many planes.
func plainObjects(shape [4]int, labels []uint32, samples []byte, planes int) (rows []map[string]float64) {
	area := shape[2] * shape[3]
	for first := 0; first < len(labels); first += planes * area {
		objects := make(map[uint32]voxelSums)
		for i := first; i < first+planes*area; i++ {
			o, z := objects[labels[i]], i/area%shape[1]
			if o.area == 0 {
				o.front = z
			}
			o.area, o.y, o.z, o.back = o.area+1, o.y+i%area/shape[3], o.z+z, z+1
			if samples != nil {
				o.samples += int(samples[i])
			}
			objects[labels[i]] = o
		}
		delete(objects, 0)
		for _, label := range slices.Sorted(maps.Keys(objects)) {
			o := objects[label]
			n := float64(o.area)
			row := map[string]float64{"label": float64(label), "area": n, "centroid_y": float64(o.y) / n, "z": float64(o.front)}
			if planes > 1 {
				row["depth"], row["centroid_z"] = float64(o.back-o.front), float64(o.z)/n
			}
			if samples != nil {
				row["mean_1"] = float64(o.samples) / n
			}
			if shape[0] > 1 {
				row["t"] = float64(first / area / shape[1])
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// mustHaveRows compares the lines of a table with the result of plainObjects, and returns the names of its columns.
func mustHaveRows(t *testing.T, lines []byte, want []map[string]float64) []string {
	text, err := table.CSV(lines)
	must(t, err)
	rows := strings.Fields(text)
	if len(rows)-1 != len(want) {
		t.Fatalf("%d rows for %d objects", len(rows)-1, len(want))
	}
	columns := strings.Split(rows[0], ",")
	for i, cells := range want {
		got := strings.Split(rows[i+1], ",")
		for name, v := range cells {
			at := slices.Index(columns, name)
			if at < 0 || got[at] != strconv.FormatFloat(v, 'f', -1, 64) {
				t.Fatalf("%s is not %v in\n%s\n%s", name, v, rows[0], rows[i+1])
			}
		}
	}
	return columns
}

// described opens the Zarr of a job, and describes the job.
func described(t *testing.T, job ranks.Job) (*raster.Reader, *recipe.Image, error) {
	job.Read.MaxPixels = 1 << 30
	o := job.Reading()
	o.OpenPartner = job.Input.With.From(local.Store{}, nil)
	f, err := job.Input.Links.Open(t.Context(), local.Store{})
	must(t, err)
	in, err := raster.Open(f, "in", o)
	must(t, err)
	t.Cleanup(func() { in.Close() })
	p, err := job.Describe(in.Info(), in.Reading())
	return in, p, err
}

// tableAlone returns the lines that one goroutine writes for a job.
func tableAlone(t *testing.T, job ranks.Job) []byte {
	in, p, err := described(t, job)
	must(t, err)
	var lines bytes.Buffer
	must(t, compute.Thread{Input: in, Caller: compute.Caller{Workers: new(mirror)}}.All(t.Context(), p, func(int, [][]byte) error { return nil }, &lines))
	return lines.Bytes()
}

// A job along z has the plain sums of its objects, alone and on ranks that die, join or leave.
func TestTablesAlongZ(t *testing.T) {
	t.Parallel()
	kinds := []struct {
		ops              string // "" for measure
		byPlane, dropped bool   // dropped means that the chain drops the first plane
	}{
		{ops: ""},
		{ops: "threshold components:connectivity=6"},
		{ops: "crop:z=1 otsu:over=volume components:connectivity=26", dropped: true},
		{ops: "median:size=3,size-z=3 otsu:over=volume components", byPlane: true},
		{ops: "crop:z=1 threshold components", byPlane: true, dropped: true},
	}
	first, cases := testsample.Seed(t), uint64(len(kinds))
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng, kind := rand.New(rand.NewPCG(seed, 54)), kinds[seed%uint64(len(kinds))]
			z := teststack.Any(rng, 13+rng.IntN(8), []int{11, 70}[rng.IntN(2)])
			z.Shape[1]++ // so that a cropped volume has several planes, too
			job := ranks.Job{Input: stackFile(t, z), Recipe: recipe.Recipe{Format: "npy"}}
			samples, shape := arrayOf(run(t, job, setup{size: 1})), z.Shape
			var labels []uint32
			job.Ops = strings.Fields(kind.ops)
			if kind.ops == "" {
				job.Ops = []string{"flip"}
				for _, v := range arrayOf(run(t, job, setup{size: 1})) {
					labels = append(labels, uint32(v))
				}
				job.Format, job.Block = "ome-tiff", 80 // one chunk is larger than those of IMAGE
				job = measuringUnder(t, job.Input, fileWith(t, "tif", run(t, job, setup{size: 1})).Path)
			} else {
				for label := range slices.Chunk(arrayOf(run(t, job, setup{size: 1})), 4) {
					labels = append(labels, binary.LittleEndian.Uint32(label))
				}
				job.Format, job.Block = "ome-zarr", 16
			}
			if kind.dropped {
				samples, shape[1] = nil, shape[1]-1
			}
			planes := shape[1]
			if kind.byPlane {
				planes = 1
			}

			spread, s := withTable(t, job), setup{size: 1 + rng.IntN(4), threads: 1 + rng.IntN(2), private: rng.IntN(2) == 0}
			s.reports = make([]*rankstats.Report, s.members())
			run(t, spread, s)
			lines := content(t, spread.Table.Path)
			columns := mustHaveRows(t, lines, plainObjects(shape, labels, samples, planes))
			last := columns[len(columns)-1]
			if slices.Contains(columns, "mean_1") == kind.dropped || slices.Contains(columns, "page") != kind.byPlane || (last == "z") != kind.byPlane {
				t.Errorf("%q has the columns %v", kind.ops, columns)
			}
			voxels := int64(z.Shape[0] * z.Shape[1] * z.Shape[2] * z.Shape[3])
			// INPUT is read twice, or IMAGE and LABELS once. Volumes that share chunks each decode them.
			if !kind.byPlane && s.decoded() > 2*voxels*int64(z.Chunk[0]) {
				t.Errorf("%q, %+v, %+v: %d pixels decoded for %d", kind.ops, z, s, s.decoded(), voxels)
			}
			if !bytes.Equal(tableAlone(t, spread), lines) {
				t.Errorf("%q, %+v: one goroutine writes another table", kind.ops, z)
			}
			mustHaveSameTable(t, rng, job)
		})
	}
}

// Tables that a job along z cannot write are refused before any work, and measure can take planes by themselves.
func TestWhichTablesBelongToVolumes(t *testing.T) {
	t.Parallel()
	in := stackFile(t, teststack.Zarr{Shape: [4]int{1, 3, 9, 9}, Chunk: [4]int{1, 2, 9, 9}})
	labelsOf := func(page int) string {
		job := ranks.Job{Input: in, Recipe: recipe.Recipe{Format: "ome-tiff", Read: raster.Options{Page: page}}}
		return fileWith(t, "tif", run(t, job, setup{size: 1})).Path
	}
	byPage := measuringUnder(t, in, labelsOf(0))
	byPage.Read.Planes = raster.AllPlanes
	for _, job := range []ranks.Job{byPage, measuringUnder(t, in, labelsOf(2))} {
		text, err := table.CSV(tableAlone(t, withTable(t, job)))
		if err != nil || !strings.HasPrefix(text, "page,") || strings.Contains(text, "depth") {
			t.Errorf("%+v: planes are not measured by themselves: %.200s, %v", job.Read, text, err)
		}
	}
	for ops, fact := range map[string]string{"threshold components:connectivity=6": "GeoJSON", "threshold components crop:z=1": "connectivity"} {
		job := withTable(t, ranks.Job{Input: in, Recipe: recipe.Recipe{Ops: strings.Fields(ops), Format: "npy"}, Outlines: true})
		_, _, err := described(t, job)
		if err == nil || !strings.Contains(err.Error(), fact) {
			t.Errorf("%s: %v", ops, err)
		}
	}
}

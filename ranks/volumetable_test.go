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

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/internal/table"
	"halorun/internal/testsample"
	"halorun/internal/teststack"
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

// tableAlone returns the lines that one goroutine writes for a job.
func tableAlone(t *testing.T, job ranks.Job) []byte {
	job.Read.MaxPixels = 1 << 30
	o := job.Reading()
	o.OpenPartner = job.Input.With.From(local.Store{}, nil)
	f, err := job.Input.Links.Open(t.Context(), local.Store{})
	must(t, err)
	in, err := raster.Open(f, "in", o)
	must(t, err)
	defer in.Close()
	p, err := job.Describe(in.Info(), in.Reading())
	must(t, err)
	var lines bytes.Buffer
	must(t, p.AloneWithTable(t.Context(), in, func(int, [][]byte) error { return nil }, nil, &lines))
	return lines.Bytes()
}

// A job along z has the plain sums of its objects, alone and on ranks that die, join or leave.
func TestTablesAlongZ(t *testing.T) {
	t.Parallel()
	kinds := []struct {
		ops              string // "" for measure
		byPlane, dropped bool   // dropped says that the first plane is
	}{
		{ops: ""},
		{ops: "threshold components:connectivity=6"},
		{ops: "crop:z=1 otsu:over=volume components:connectivity=26", dropped: true},
		{ops: "median:size=3,size-z=3 otsu:over=volume components", byPlane: true},
		{ops: "crop:z=1 threshold components", byPlane: true, dropped: true},
	}
	first, cases := testsample.Seed(t), uint64(len(kinds))
	if testsample.Long() {
		cases = 300
	}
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
				job.Format, job.Block = "ome-tiff", 16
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
			s.reports = make([]*ranks.Report, s.members())
			run(t, spread, s)
			lines := content(t, spread.Table.Path)
			columns := mustHaveRows(t, lines, plainObjects(shape, labels, samples, planes))
			last := columns[len(columns)-1]
			if slices.Contains(columns, "mean_1") == kind.dropped || slices.Contains(columns, "page") != kind.byPlane || (last == "z") != kind.byPlane {
				t.Errorf("%q has the columns %v", kind.ops, columns)
			}
			voxels := int64(z.Shape[0] * z.Shape[1] * z.Shape[2] * z.Shape[3])
			if !kind.byPlane && s.decoded() > 2*voxels { // INPUT twice, or IMAGE and LABELS
				t.Errorf("%q, %+v, %+v: %d pixels decoded for %d", kind.ops, z, s, s.decoded(), voxels)
			}
			if !bytes.Equal(tableAlone(t, spread), lines) {
				t.Errorf("%q, %+v: one goroutine writes another table", kind.ops, z)
			}
			mustHaveSameTable(t, rng, job)
		})
	}
}

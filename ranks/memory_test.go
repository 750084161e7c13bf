package ranks

import (
	"fmt"
	"strings"
	"testing"

	"halorun/internal/machine"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe"
)

// Labels of a wide image fit into 256 MiB, and a refusal advises only what helps.
func TestMemoryForLabels(t *testing.T) {
	for _, c := range []struct {
		ranks, threads, block int
		advice                string
	}{{32, 1, 1024, "fits"}, {1, 2, 1024, "fits"}, {1, 16, 1024, "fewer"}, {1, 1, 8192, "smaller"}, {999, 1, 1024, "none"}} {
		op := fmt.Sprintf("exec:command=a,block=%d,halo=64,returns=labels", c.block)
		j := Job{Recipe: recipe.Recipe{Ops: []string{op}, Format: "ome-zarr"}, Resources: machine.Resources{Threads: c.threads, Memory: 256 << 20}}
		in := raster.Info{Image: metadata.Image{Width: 1 << 16, Height: 1 << 16, Channels: 1}, Depth: 8, Format: "tiff"}
		how := raster.Reading{Direct: true, Chunks: chunkrows.Grid{Width: 512, Height: 512}, Least: 5 << 20}
		p, err := recipe.Request{Recipe: j.Recipe, Table: true}.Describe(in, how)
		if err != nil {
			t.Fatal(err)
		}
		err = j.FitMemory(p, c.ranks)
		for _, word := range []string{"fewer", "smaller"} {
			if (err == nil) != (c.advice == "fits") || strings.Contains(fmt.Sprint(err), word) != (word == c.advice) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}

func TestAdvisedMemorySuffices(t *testing.T) {
	for _, threads := range []int{1, 2, 8} {
		j := Job{Recipe: recipe.Recipe{Ops: []string{"rotate:90"}, Format: "pgm"}, Resources: machine.Resources{Threads: threads, Memory: 32 << 20}}
		in := raster.Info{Image: metadata.Image{Width: 6000, Height: 5000, Channels: 1}, Depth: 8, Format: "tiff"}
		p, err := j.Describe(in, raster.Reading{Direct: true, Chunks: chunkrows.Grid{Width: 256, Height: 256}, Least: 1 << 20})
		if err != nil {
			t.Fatal(err)
		}
		_, advice, _ := strings.Cut(fmt.Sprint(j.FitMemory(p, 2)), "at least")
		if _, err := fmt.Sscan(advice, &j.Memory); err != nil {
			t.Fatalf("%d threads: no advice: %v", threads, err)
		}
		j.Memory <<= 20
		if err := j.FitMemory(p, 2); err != nil {
			t.Errorf("%d threads: %v", threads, err)
		}
	}
}

// An exact conv fits into the memory that its direct sums need.
func TestTransformYieldsToMemory(t *testing.T) {
	var rows []string
	for y := range 41 {
		rows = append(rows, strings.Repeat("1 ", y)+"3"+strings.Repeat(" 2", 40-y))
	}
	j := Job{Recipe: recipe.Recipe{Ops: []string{"conv:kernel=" + strings.Join(rows, ";")}, Format: "pgm"}, Resources: machine.Resources{Threads: 32, Memory: 1}}
	describe := func() *recipe.Image {
		p, err := j.Describe(raster.Info{Image: metadata.Image{Width: 8000, Height: 8000, Channels: 1}, Depth: 8, Format: "tiff"}, raster.Reading{Direct: true})
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	j.Memory = j.MinMemory(describe(), 1)
	p := j.LeanIfTight(describe(), 1)
	if err := j.FitMemory(p, 1); err != nil || !j.Lean || j.MinMemory(describe(), 1) != j.Memory {
		t.Errorf("lean is %t: %v", j.Lean, err)
	}
}

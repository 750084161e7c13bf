package raster_test

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

// Under every view, a page of a job with many allocates no memory for the other planes, and has the
// samples that it has alone.
func TestPageCostsAConstant(t *testing.T) {
	const long = 40_000
	path := filepath.Join(t.TempDir(), "stack.npy")
	content := npy.BeginShape(dtype.Uint8, []int{long, 2, 2, 2})
	for i := range long * 8 {
		content = append(content, byte(i*i>>3))
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	read := func(o raster.Options) (row []byte, allocated uint64) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f, _ := local.Open(t.Context(), path)
		r, err := raster.Open(f, path, o)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		row = make([]byte, r.Info().Width*r.Info().PixelBytes())
		if err := r.ReadPart(0, 0, [][]byte{row}); err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		return row, after.TotalAlloc - before.TotalAlloc
	}

	for name, choose := range map[string]func(*raster.Options){
		"none":      func(*raster.Options) {},
		"series":    func(o *raster.Options) { o.Series = 1 },
		"channels":  func(o *raster.Options) { o.Axes = "tcyx" },
		"project":   func(o *raster.Options) { o.Project = "max" },
		"project t": func(o *raster.Options) { o.Axes, o.Project = "ztyx", "t:mean" },
		"reslice": func(o *raster.Options) {
			o.Reslice, o.PixelSize = "RAS,1,1,1mm", metadata.Calibration{X: 1, Y: 1, Z: 2, Unit: "mm"}
		},
	} {
		o := raster.Options{Request: raster.Request{MaxPixels: 1 << 30, Axes: "tzyx", Depth: raster.DepthKeep}}
		choose(&o)
		least := uint64(1 << 62)
		for o.Page = 700; o.Page < 703; o.Page++ {
			o.EachPage = false
			want, _ := read(o)
			o.EachPage = true
			got, allocated := read(o)
			if !bytes.Equal(got, want) {
				t.Errorf("%s: page %d has %v instead of %v", name, o.Page, got, want)
			}
			least = min(least, allocated)
		}
		if least > 4*long {
			t.Errorf("%s: a page allocates %d bytes", name, least)
		}
	}
}

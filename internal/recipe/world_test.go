package recipe_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
)

// scaledImage writes a pyramid of 301 × 203 pixels.
func scaledImage(t *testing.T, format string, m metadata.Metadata) string {
	o := raster.Output{
		Image:  metadata.Image{Width: 301, Height: 203, Channels: 1, Meta: m},
		Format: format, Tiling: raster.Tiling{Block: 64, Pyramid: true},
	}
	return write(t, o, func(put func(int, [][]byte) error) error {
		return put(0, slices.Repeat([][]byte{make([]byte, o.Width)}, o.Height))
	})
}

func onMap(code string, pixel float64) (m metadata.Metadata) {
	srs, _ := metadata.CRSAsWKT(code)
	m.Geo, _ = metadata.GDAL{SRS: srs, Transform: []float64{40, pixel, 0, 50, 0, -pixel}}.Tags()
	return m
}

func onSlide(microns float64) metadata.Metadata {
	return metadata.Metadata{Resolution: metadata.Slide{Microns: [2]float64{microns, microns}}.Resolution()}
}

// The stored size is the one that was asked for, to the last bit, in every container and from every level.
func TestPixelSizeIsExact(t *testing.T) {
	rng := rand.New(rand.NewPCG(51, 0))
	for i := range 24 {
		own, asked := 0.2+rng.Float64(), float64(5+rng.IntN(60))/10
		m, unit := onSlide(own), "um"
		if i%2 == 0 {
			m, unit = onMap("EPSG:3035", own), "m"
		}
		from, to := []string{"tiff", "ome-tiff", "ome-zarr"}[i/2%3], []string{"tiff", "ome-tiff", "ome-zarr"}[rng.IntN(3)]
		path, _ := converted(t, scaledImage(t, "tiff", m), from)
		path, _ = converted(t, path, to, fmt.Sprint("resize:pixel=", asked, unit))
		_, in, _ := keepingAll(t, path, "raw")
		if s := in.Info().Image.PixelSize(); s == nil || s.X != asked || s.Y != asked {
			t.Errorf("%v%s in %s to %v in %s: %+v", own, unit, from, asked, to, s)
		}
	}
}

func TestPixelSizeChoosesTheLevel(t *testing.T) {
	path := scaledImage(t, "tiff", onSlide(0.5))
	for _, c := range []struct {
		ops, setting, value string
		read, result        int // widths
	}{
		{"resize:pixel=0.9um", "strip", "false", 301, 167},
		{"resize:pixel=1um", "strip", "true", 150, 151},
		{"resize:pixel=2um", "strip", "false", 75, 75},
		{"resize:pixel=2um", "input-level", "0", 301, 75},
		{"resize:pixel=2um", "input-level", "1", 150, 75},
		{"resize:pixel=2um", "input-level", "auto", 150, 75},
		{"resize:pixel=2um", "nodata", "0", 301, 75},
		{"resize:pixel=2um,filter=nearest-exact", "strip", "false", 301, 75},
		{"crop:width=200 resize:pixel=2um", "strip", "false", 301, 50},
	} {
		r := recipe.Recipe{Ops: strings.Fields(c.ops), Format: "tiff", Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20}}}
		must(t, recipe.SettingNamed(c.setting).Parse(&r, c.value))
		f, err := local.OpenInput(t.Context(), path)
		must(t, err)
		in, err := raster.Open(f, path, r.Reading())
		must(t, err)
		p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
		must(t, err)
		if read := in.Info().Width; read != c.read || p.Output.Width != c.result || len(p.StageOps()[0]) != len(r.Ops) {
			t.Errorf("%+v: reads %d columns, and gives %d", c, read, p.Output.Width)
		}
		in.Close()
	}
}

// Only jobs whose bytes depend on input-level=0 have it in their keys.
func TestKeyOfLevelZero(t *testing.T) {
	for op, differs := range map[string]bool{"resize:width=9": false, "resize:pixel=2um": true} {
		r := recipe.Recipe{Ops: []string{op}}
		before := r.Key(nil)
		must(t, recipe.SettingNamed("input-level").Parse(&r, "0"))
		if (r.Key(nil) != before) != differs {
			t.Errorf("%s: settings %v", op, r.Settings())
		}
	}
}

func TestPixelSizeIsNeeded(t *testing.T) {
	for want, m := range map[string]metadata.Metadata{
		"no pixel size;": {}, "for printing": onSlide(25400.0 / 300), "in degrees": onMap("EPSG:4326", 0.01), "name its unit": onMap("", 10),
	} {
		if _, _, err := keepingAll(t, scaledImage(t, "tiff", m), "tiff", "resize:pixel=1m"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
}

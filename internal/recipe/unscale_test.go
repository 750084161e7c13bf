package recipe_test

import (
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/storage/local"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// scaledScene writes five bands whose samples are 2000. Only the last band has a scale.
func scaledScene(t *testing.T) string {
	o := raster.Output{Image: metadata.Image{Width: 3, Height: 1, Channels: 5, Type: dtype.Uint16, NotRGB: true}, Format: "tiff"}
	g := metadata.GDAL{Bands: slices.Repeat([]metadata.GDALBand{{Scale: 1}}, 5)}
	g.Bands[4] = metadata.GDALBand{Scale: 0.25, Offset: -100, Unit: "K"}
	o.Meta.Geo, _ = g.Tags()
	row := slices.Repeat([]byte{2000 & 255, 2000 >> 8}, 15)
	return write(t, o, func(put func(int, [][]byte) error) error { return put(0, [][]byte{row}) })
}

func TestNoticeAboutScales(t *testing.T) {
	path := scaledScene(t)
	for chain, want := range map[string]bool{
		"calc:expr=b5-b2": true, "blur calc:expr=b5": true, "calc:expr=b1-b2": false, "calc:expr=bit(b5,2)": false, "invert calc:expr=b5": false, "blur": false,
	} {
		_, notices := converted(t, path, "tiff", kernels.SplitChain(chain)...)
		if strings.Contains(notices, "option unscale") != want {
			t.Errorf("%s: %q", chain, notices)
		}
	}
}

func TestUnscaledResultKeepsOnlyUnits(t *testing.T) {
	path := scaledScene(t)
	for _, format := range []string{"tiff", "cog", "ome-zarr"} {
		r := recipe.Recipe{Format: format, Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20, Unscale: true, Bands: []int{5}}}}
		f, err := local.OpenInput(t.Context(), path)
		must(t, err)
		in, err := raster.Open(f, path, r.Reading())
		must(t, err)
		defer in.Close()
		p, err := recipe.Request{Recipe: r}.Describe(in.Info(), in.Reading())
		must(t, err)
		result := write(t, p.OutputFrom(in), func(put func(int, [][]byte) error) error { return compute.All(t.Context(), p, in, put) })
		_, out, err := keepingAll(t, result, "tiff")
		must(t, err)
		row := make([]byte, 3*out.Info().PixelBytes())
		must(t, out.ReadRows(0, [][]byte{row}))
		if band, v := out.Info().Image.Bands[0], out.Info().Type.At(row, 2); band.IsScaled() || band.Unit != "K" || v != 400 {
			t.Errorf("%s has %v with %+v", format, v, band)
		}
	}
}

package source_test

import (
	"errors"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels"
)

// placed describes an image whose pixels are 2 units wide and 3 high.
func placed(unit, statedBy string) (in source.Info) {
	in.Width, in.Height = 10, 20
	in.Place = metadata.AffineOf(metadata.Placement{2, 0, 0, 0, 3, 0}, unit, statedBy)
	return in
}

func TestWorldHasTheFullSizeAndMetres(t *testing.T) {
	in := placed("km", metadata.ByGeoTIFF)
	in.Full, in.Metres = [2]int{40, 80}, 1000

	w := in.World(kernels.Units{Pixel: true})

	if w.Width != 40 || w.Height != 80 || w.NoMetres != "" {
		t.Errorf("got %+v", w)
	}
	if w.Map != (kernels.Placement{2, 0, 0, 0, 3, 0}) || w.Metres != (kernels.Placement{2000, 0, 0, 0, 3000, 0}) {
		t.Errorf("got the map %v and the metres %v", w.Map, w.Metres)
	}
	if w := in.World(kernels.Units{}); w.Width != 0 {
		t.Errorf("a chain without units gets %+v", w)
	}
}

func TestWorldKnowsTheShearOfAScan(t *testing.T) {
	for want, axes := range map[[2]bool]metadata.Matrix{
		{false, false}: {{0.6, 0.8, 0}, {-0.8, 0.6, 1e-5}, {0, 0, 1}},
		{true, false}:  {{1, 0.5, 0}, {0, 1, 0}, {0, 0, 1}},
		{false, true}:  {{1, 0, 0}, {0, 1, 0.5}, {0, 0, 1}},
	} {
		var in source.Info
		in.Place.Matrix, in.Place.Source, in.Place.Unit = axes, metadata.ByAffine, "mm"
		if got := in.World(kernels.Units{Pixel: true}).Sheared; got != want {
			t.Errorf("the axes %v are sheared: %v, want %v", axes, got, want)
		}
	}
}

func TestWorldSaysWhyPixelsHaveNoMetres(t *testing.T) {
	inDegrees := placed("degree", metadata.ByGeoTIFF)
	inDegrees.Ground.Degrees = 1

	for fact, in := range map[string]source.Info{
		"pixel-size": {},
		"gdalwarp":   inDegrees,
		"dpi":        placed("inch", metadata.ByResolution),
		"-a_srs":     placed("", metadata.ByGeoTIFF),
		"cubit":      placed("cubit", metadata.BySlide),
	} {
		w := in.World(kernels.Units{Pixel: true})

		if w.Metres != (kernels.Placement{}) || !testfacts.States(errors.New(w.NoMetres), fact) {
			t.Errorf("got the metres %v and the reason %q, want none and %s", w.Metres, w.NoMetres, fact)
		}
	}
}

package source_test

import (
	"image"
	"testing"

	"halorun/internal/raster/source"
	"halorun/kernels"
)

func TestHullReachesFromTheFirstFeatureToTheLast(t *testing.T) {
	zones := source.Zones{Columns: func(rows kernels.Rows) []kernels.Rows {
		if rows.Lo >= 10 {
			return nil
		}
		return []kernels.Rows{{Lo: 3, Hi: 5}, {Lo: 20, Hi: 22}}
	}}

	if got := zones.Hull(image.Rect(0, 2, 50, 6)); got != image.Rect(3, 2, 22, 6) {
		t.Errorf("got %v", got)
	}
	if got := zones.Hull(image.Rect(0, 10, 50, 16)); !got.Empty() {
		t.Errorf("rows without features have the hull %v", got)
	}
}

func TestWithoutZonesAllPixelsAreNeededAndWhole(t *testing.T) {
	var none *source.Zones

	if none.Needed() != nil || none.Precision() != 0 {
		t.Error("missing zones restrict the pixels or give them weights")
	}
}

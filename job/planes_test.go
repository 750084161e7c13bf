package job

import (
	"errors"
	"slices"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/rowset"
)

func TestFailedPlanes(t *testing.T) {
	in := &raster.StackInfo{Arrangement: &raster.Arrangement{Count: 6, Chosen: []int{10, 11, 12, 13, 14, 15}, Layer: []int{0, 0, 1, 2, 1, 2}}}
	for message, want := range map[string]rowset.Set{
		"a.zarr: page 11: python failed":            {{Lo: 0, Hi: 1}},
		"a.zarr: pages 11 to 12: damaged Zarr":      {{Lo: 0, Hi: 2}},
		"a.zarr: pages 13, 15: damaged Zarr":        {{Lo: 2, Hi: 3}, {Lo: 4, Hi: 5}},
		"a.zarr: pages 11 and 12 differ: in a way":  nil,
		"a.zarr: page 17: not a page of this range": nil,
	} {
		if got := failedPlanes(in, errors.New(message)); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", message, got, want)
		}
	}
}

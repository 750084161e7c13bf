package view

import (
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

// A plane of INPUT gets exactly the planes of a mask that it overlaps. A partner must have as many, or one.
func TestMasksOfAnyDepth(t *testing.T) {
	volume := func(depth int) *source.Arrangement {
		var series metadata.Series
		series.Z.Size = depth
		for z := range depth {
			series.Places = append(series.Places, metadata.Place{Z: z})
		}
		return &source.Arrangement{Count: depth, Series: []metadata.Series{series}}
	}
	const depth = 6
	for own := 1; own <= 20; own++ {
		under, err := (&Match{Rule: AsMask}).Planes(volume(depth), volume(own))
		if err != nil {
			t.Fatal(err)
		}
		want := make([][]int, depth)
		for slice := range depth * own { // each is in one plane of both
			want[slice/own] = slices.Compact(append(want[slice/own], slice/depth))
		}
		if !slices.EqualFunc(under, want, slices.Equal) {
			t.Errorf("%d planes: %v, want %v", own, under, want)
		}
		if _, err := new(Match).Planes(volume(depth), volume(own)); (err == nil) != (own == 1 || own == depth) {
			t.Errorf("a partner of %d planes: %v", own, err)
		}
	}
}

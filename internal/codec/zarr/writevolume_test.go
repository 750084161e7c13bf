package zarr

import (
	"slices"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

func TestLevelsHalveZUnlessVoxelsAreLong(t *testing.T) {
	micro := metadata.Axis{Step: 0.5, Unit: "µm"}
	for name, c := range map[string]struct {
		across, z metadata.Axis
		side      int
		want      []int
	}{
		"unknown":         {side: 128, want: []int{101, 50, 25, 12}},
		"unknown along z": {across: micro, side: 128, want: []int{101, 50, 25, 12}},
		"unknown across":  {z: metadata.Axis{Step: 9, Unit: "µm"}, side: 128, want: []int{101, 50, 25, 12}},
		"cubes":           {micro, metadata.Axis{Step: 500, Unit: "nm"}, 128, []int{101, 50, 25, 12}},
		"long":            {micro, metadata.Axis{Step: 0.0015, Unit: "mm"}, 256, []int{101, 101, 101, 50, 25, 12}},
		"without units":   {z: metadata.Axis{Step: 2}, side: 128, want: []int{101, 101, 50, 25, 12}},
		"narrow":          {side: 16, want: []int{101, 50, 25, 12}},
		"a thread":        {side: 3, want: []int{101, 50}},
	} {
		o := Output{Size: pyramid.Size{Width: c.side, Height: c.side}, Samples: pyramid.Samples{Channels: 1}, Block: 16, BlockZ: 4, Z: c.z}
		o.Axes.X, o.Axes.Y, o.Z.Size = c.across, c.across, 101
		got := NewWriter(o).Layout().Depths
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the levels have %v planes, want %v", name, got, c.want)
		}
	}
}

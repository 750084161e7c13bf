package metadata

import (
	"testing"

	"pgregory.net/rapid"
)

// Placing a description gives the description of the placed metadata.
func TestPlacedImage(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q, p := drawPlacement(t, "map"), drawPlacement(t, "p")
		var m Metadata
		m.Geo, _ = GDAL{Transform: []float64{q[2], q[0], q[1], q[5], q[3], q[4]}}.Tags()
		placed, _ := m.Placed(p, 70, 50)
		got, want := m.Written(1).Placed(p), placed.Written(1)
		for i, v := range want.Georeferencing().Transform {
			if !near(got.Georeferencing().Transform[i], v, 1e5) {
				t.Fatalf("the transform is %v, not %v", got.Georeferencing().Transform, want.Georeferencing().Transform)
			}
		}
		if s := got.PixelSize(); s == nil || !near(s.X, want.PixelSize().X, 1e4) || !near(s.Y, want.PixelSize().Y, 1e4) {
			t.Fatalf("the pixel's size is %v, not %v", s, want.PixelSize())
		}
	})
}

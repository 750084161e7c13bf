package slabs_test

import (
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/regions"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// A layout and its regions.Order number the rows alike, and At is the inverse of Number.
func TestNumbers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.IntRange(1, 9)
		l := slabs.Layout{Depth: size.Draw(t, "depth"), Height: size.Draw(t, "height"), Thick: size.Draw(t, "thick"), Step: size.Draw(t, "step")}
		next := 0
		for _, r := range regions.OfVolume(l, regions.Form{Height: l.Height, Step: l.Step}).Numbered([]kernels.Rows{{Hi: l.Len()}}) {
			y := r.Lo
			for run := range l.Runs(r.Plane, r.Rows) {
				for n := run.Lo; n < run.Hi; n++ {
					z, row := l.At(n)
					if n != next || z != r.Plane || row != y {
						t.Fatalf("row %d of plane %d has the number %d, which is at %d, %d; want %d", y, r.Plane, n, row, z, next)
					}
					y, next = y+1, next+1
				}
			}
		}
		if next != l.Len() {
			t.Fatalf("%d rows, want %d", next, l.Len())
		}
	})
}

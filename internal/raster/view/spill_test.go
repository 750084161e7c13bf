package view

import (
	"image"
	"testing"

	"halorun/internal/raster/source"
)

// Other readers wait for a cell, so its decoding must end with a result.
func TestSpillSurvivesAPanic(t *testing.T) {
	g := &Cells{Spill: NewSpill(source.Budget{Memory: 1 << 20}, 1), PixelBytes: 1, AnyArea: true, Decode: func(source.Box) error { panic("hostile") }}
	if _, _, err := g.take(image.Rect(0, 0, 1, 1), 1); err == nil || g.Spill.bytes != 0 {
		t.Errorf("%d bytes stay after %v", g.Spill.bytes, err)
	}
}

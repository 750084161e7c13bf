package raster

import (
	"image"
	"testing"
)

// Other readers wait for a cell, so its decoding must end with a result.
func TestShelfSurvivesAPanic(t *testing.T) {
	s, cell := newSpill(budget{memory: 1 << 20}, 1, false), image.Rect(0, 0, 1, 1)
	if _, _, err := s.take(&source{cellGrid: cellGrid{pixelBytes: 1, anyArea: true}}, cell, cell, 1); err == nil || s.bytes != 0 { // it has no mosaic
		t.Errorf("%d bytes stay after %v", s.bytes, err)
	}
}

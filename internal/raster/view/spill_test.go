package view

import (
	"image"
	"testing"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
)

// Other readers wait for a cell, so its decoding must end with a result.
func TestSpillSurvivesAPanic(t *testing.T) {
	g := &Cells{Spill: NewSpill(source.Budget{Memory: 1 << 20}, 1), PixelBytes: 1, AnyArea: true, Decode: func(source.Box) error { panic("hostile") }}
	if _, _, err := g.take(image.Rect(0, 0, 1, 1), 1); err == nil || g.Spill.bytes != 0 {
		t.Errorf("%d bytes stay after %v", g.Spill.bytes, err)
	}
}

// A cell stays until it is used up, unless its decoding has failed or there is no room.
func TestLifeOfACell(t *testing.T) {
	const memory, uses = 1, 2
	decoded, failure := 0, errInjected
	g := &Cells{Spill: NewSpill(source.Budget{Memory: memory}, 2), Grid: chunkrows.Grid{Width: 1, Height: 1}}
	g.Size, g.PixelBytes, g.Uses = image.Pt(2, 1), 1, func(image.Rectangle) int { return uses }
	g.Decode = func(b source.Box) error {
		decoded++
		b.Rows()[0][0] = byte(b.Min.X + 1)
		return failure
	}
	if _, _, err := g.take(image.Rect(0, 0, 1, 1), 1); err != errInjected {
		t.Fatal(err)
	}

	decoded, failure = 0, nil
	for i, c := range []struct{ x, decoded, kept int }{{0, 1, 1}, {1, 2, 1}, {0, 2, 0}, {1, 3, 1}, {1, 3, 0}} {
		cell, done, err := g.take(image.Rect(c.x, 0, c.x+1, 1), 1)
		if err != nil || cell.Rows()[0][0] != byte(c.x+1) {
			t.Fatalf("use %d: %v, %v", i, cell, err)
		}
		done()
		if decoded != c.decoded || g.Spill.bytes != int64(c.kept) {
			t.Errorf("use %d: %d cells were decoded, and %d are kept; want %+v", i, decoded, g.Spill.bytes, c)
		}
	}

	_, first, _ := g.take(image.Rect(0, 0, 1, 1), 1)
	_, second, _ := g.take(image.Rect(0, 0, 1, 1), 1)
	first()
	if g.Spill.bytes != 1 {
		t.Error("a cell was freed while it was read")
	}
	second()
}

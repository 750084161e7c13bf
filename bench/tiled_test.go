package bench

import (
	"path/filepath"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/local"
)

// A tiled image is the plain one, except for the noise that JPEG removes.
func TestPaintTiled(t *testing.T) {
	for _, s := range []Size{{1, 1}, {600, 300}, {tileSide*tilesAtOnce + 1, 3}} {
		must := func(err error) {
			if err != nil {
				t.Fatal(s, err)
			}
		}
		name := filepath.Join(t.TempDir(), "tiled.tif")
		must(s.PaintTiled(t.Context(), name))
		f, err := local.Open(t.Context(), name)
		must(err)
		r, err := raster.Open(f, name, raster.Options{Request: raster.Request{MaxPixels: 1 << 20}})
		must(err)
		defer r.Close()
		want, err := Photo(s.Width, s.Height)
		must(err)
		got := rowBlock(3*s.Width, s.Height)
		must(r.ReadRows(0, got))
		for y, row := range want {
			for x, v := range row {
				if max(v, got[y][x])-min(v, got[y][x]) > 40 {
					t.Fatalf("%v: sample %d of row %d is %d, want about %d", s, x, y, got[y][x], v)
				}
			}
		}
	}
}

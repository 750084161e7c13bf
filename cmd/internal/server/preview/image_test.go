package preview

import (
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"halorun/kernels"
)

// testImage returns an image with shapes and noise, and its rows.
func testImage(t testing.TB, s kernels.Shape) (*Image, [][]byte) {
	t.Helper()
	var file []byte
	rng := rand.New(rand.NewPCG(1, 2))
	across := make([]float64, s.Width)
	for x := range across {
		across[x] = 70 * math.Sin(float64(x)/30)
	}
	for y := range s.Height {
		down := 50 * math.Cos(float64(y)/20)
		for x := range s.Width {
			for c := range s.Channels {
				v := 128 + across[x] + down + float64(rng.Uint32()%8)
				if (x/100+y/80+c)%3 == 0 {
					v = 255 - v
				}
				file = append(file, byte(v))
			}
		}
	}
	path := filepath.Join(t.TempDir(), "copy")
	if err := os.WriteFile(path, file, 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := open(t.Context(), path, Copy{Shape: s, Pixel: kernels.Pixel{Alpha: s.Channels%2 == 0}}, 2)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.close() })
	rows := make([][]byte, s.Height)
	for y := range rows {
		rows[y] = file[y*s.RowBytes():][:s.RowBytes()]
	}
	return p, rows
}

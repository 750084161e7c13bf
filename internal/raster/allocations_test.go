package raster

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"halorun/internal/testutil/testsample"
)

// Rows longer than the buffer are read in pieces. Neither long rows nor many rows take more memory.
func TestConversionInPieces(t *testing.T) {
	if testsample.Racing() {
		testsample.Skip(t, "the race detector changes what is allocated")
	}
	files := map[string]struct {
		options   Options
		header    string
		bytes     int // of a pixel, or 0 for a bit
		want      func(b []byte) byte
		wide, all int
	}{
		"u2":   {Options{}, "P5 %d %d 65535\n", 2, func(b []byte) byte { return b[0] }, 400_000, 5},
		"bits": {Options{}, "P4 %d %d\n", 0, nil, 4_000_003, 3},
		"low":  {Options{}, "P5 %d %d 65535\n", 2, func(b []byte) byte { return b[0] }, 7, 60_000},
		"pam":  {Options{Request: Request{Bands: []int{2}}}, "P7\nWIDTH %d\nHEIGHT %d\nDEPTH 5\nMAXVAL 255\nENDHDR\n", 5, func(b []byte) byte { return b[1] }, 262_145, 2},
	}
	for name, f := range files {
		t.Run(name, func(t *testing.T) {
			rowBytes := f.wide * f.bytes
			if f.bytes == 0 {
				rowBytes = (f.wide + 7) / 8
			}
			data := draw(rowBytes, f.all, 1, 3).data
			path := filepath.Join(t.TempDir(), "in")
			if err := os.WriteFile(path, append(fmt.Appendf(nil, f.header, f.wide, f.all), data...), 0o666); err != nil {
				t.Fatal(err)
			}
			r := openFileWith(t, path, Options{Request: Request{MaxPixels: 1 << 30, Bands: f.options.Bands}})
			p := newPixels(f.wide, f.all, 1)
			rows := p.rows(0, p.height)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			if err := r.ReadRows(0, rows); err != nil {
				t.Fatal(err)
			}
			runtime.ReadMemStats(&after)
			if spent := after.TotalAlloc - before.TotalAlloc; spent > 1<<20 {
				t.Errorf("%d bytes of memory were taken", spent)
			}
			for y, row := range rows {
				for x, got := range row {
					var want byte
					src := data[y*rowBytes:]
					if f.bytes > 0 {
						want = f.want(src[x*f.bytes:])
					} else if src[x/8]>>(7-x%8)&1 == 0 {
						want = 255
					}
					if got != want {
						t.Fatalf("row %d, column %d: %d, not %d", y, x, got, want)
					}
				}
			}
		})
	}
}

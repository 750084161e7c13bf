package tiff

import (
	"fmt"
	"path/filepath"
	"testing"
)

// TestReadsWebP compares what GDAL has compressed as WebP with what GDAL decompresses.
func TestReadsWebP(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	packed, plain := filepath.Join(dir, "webp.tif"), filepath.Join(dir, "plain.tif")
	for _, samples := range []int{3, 4} {
		p := &testImage{width: 131, height: 97, samples: samples, bits: 8, photometric: colourRGB}
		if samples == 4 {
			p.extra = []uint16{2}
		}
		p.sample = func(x, y, s int) uint64 {
			if s == 3 && y < 48 {
				return 255 // the first tiles are opaque
			}
			return uint64(x*2+y*s) & 255
		}
		source := writeFile(t, fmt.Sprintf("%d.tif", samples), p.file())
		for _, options := range [][]string{{"WEBP_LOSSLESS=YES"}, {"WEBP_LEVEL=80"}, {"WEBP_LEVEL=80", "TILED=YES", "BLOCKXSIZE=48", "BLOCKYSIZE=48"}} {
			args := []string{"-co", "COMPRESS=WEBP"}
			for _, o := range options {
				args = append(args, "-co", o)
			}
			gdalTranslate(t, append(args, source, packed)...)
			gdalTranslate(t, packed, plain)
			_, got := readPath(t, packed, Options{})
			_, want := readPath(t, plain, Options{})
			if err := equalRows(got, want); err != nil {
				t.Errorf("%d samples, %v: %v", samples, options, err)
			}
		}
	}
}

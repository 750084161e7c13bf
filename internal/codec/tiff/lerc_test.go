package tiff

import (
	"math"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/samples"
)

// TestReadsLERC compares what GDAL has compressed as LERC with what GDAL decompresses.
func TestReadsLERC(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	packed, plain := filepath.Join(dir, "lerc.tif"), filepath.Join(dir, "plain.tif")
	p := &testImage{width: 131, height: 97, samples: 3, bits: 32, format: sampleFloat, photometric: colourRGB}
	p.sample = func(x, y, s int) uint64 {
		v := float32(hash(x, y, s, 8))
		switch {
		case y > 80 && s == 0: // few different values
			v = float32(x / 30 * 20)
		case x > 100 && y < 40:
			v = 7
		}
		return uint64(math.Float32bits(v))
	}
	numbers := writeFile(t, "numbers.tif", p.file())
	p.sample = func(x, y, s int) uint64 {
		if (x/9+y/5)%3 == 0 {
			return uint64(math.Float32bits(float32(math.NaN())))
		}
		return uint64(math.Float32bits(float32(float32(hash(x, y, s, 8)) * 0.37)))
	}
	missing := writeFile(t, "missing.tif", p.file())
	p = &testImage{width: 131, height: 97, samples: 4, bits: 8, photometric: colourRGB, extra: []uint16{2}}
	p.sample = func(x, y, s int) uint64 {
		if s == 3 {
			return uint64((x/9+y/5)%3%2) * 255
		}
		return hash(x, y, s, 8)
	}
	masked := writeFile(t, "masked.tif", p.file())
	for i, test := range []struct{ source, options string }{
		{numbers, "-ot Byte"}, {numbers, "-ot Byte -co MAX_Z_ERROR=4"}, {numbers, "-ot UInt16 -scale 0 255 0 60000"}, {numbers, "-ot UInt16 -co MAX_Z_ERROR=2 -co INTERLEAVE=BAND"},
		{numbers, "-ot Int16 -scale 0 255 -9000 9000"}, {numbers, "-ot UInt32 -scale 0 255 0 4000000000"}, {numbers, "-ot Int32"}, {numbers, "-co MAX_Z_ERROR=0.01"}, {numbers, "-ot Float64"},
		{missing, "-co INTERLEAVE=BAND"}, {missing, "-co INTERLEAVE=BAND -co MAX_Z_ERROR=0.5"}, {masked, ""}, {masked, "-co MAX_Z_ERROR=2"},
		{numbers, "-ot UInt16 -scale 0 255 0 60000 -co ENDIANNESS=BIG"}, {numbers, "-ot Int32 -co ENDIANNESS=BIG"}, {numbers, "-co ENDIANNESS=BIG"}, {masked, "-co ENDIANNESS=BIG"},
	} {
		around := []string{"LERC", "LERC_DEFLATE", "LERC_ZSTD -co TILED=YES -co BLOCKXSIZE=48 -co BLOCKYSIZE=32"}
		for _, compression := range []string{around[0], around[1+i%2]} {
			args := strings.Fields(test.options + " -co COMPRESS=" + compression)
			gdalTranslate(t, append(args, test.source, packed)...)
			gdalTranslate(t, packed, plain)
			for _, o := range []samples.Options{{Bands: []int{1, 2, 3}, Scale: &samples.Scale{Min: 0, Max: 255}}, {Bands: []int{3}, Scale: &samples.Scale{Min: -10, Max: 60000}}} {
				_, got := readPath(t, packed, Options{}, o)
				_, want := readPath(t, plain, Options{}, o)
				if err := equalRows(got, want); err != nil {
					t.Errorf("%s: %v", strings.Join(args, " "), err)
				}
			}
		}
	}
}

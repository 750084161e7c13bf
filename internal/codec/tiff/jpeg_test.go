package tiff

import (
	"bytes"
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/testutil/testfacts"
)

// Damaged strips and tiles have the samples that libtiff makes of them, unless they are refused.
func TestReadsDamagedJPEG(t *testing.T) {
	for name, test := range map[string]struct {
		damage jpeg.Damage
		change func([]byte) []byte
	}{
		"cut":               {jpeg.Incomplete, func(b []byte) []byte { return b[:len(b)-150] }},
		"no restart marker": {jpeg.Incomplete, func(b []byte) []byte { return bytes.Replace(b, []byte("\xff\xd0"), nil, 1) }},
		"no end marker":     {jpeg.Untidy, func(b []byte) []byte { return b[:len(b)-2] }},
	} {
		for _, tile := range []int{0, 32} {
			p := kinds()["rgb"]
			p.photometric, p.compression, p.rows, p.tileW, p.tileH = colourYCbCr, compressJPEG, 32, tile, tile
			blocks := 0
			p.jpeg = func(rows [][]byte) []byte {
				b := cjpeg(t, rows, "-restart", "1")
				blocks++
				if blocks == 1 {
					b = test.change(b)
				}
				return b
			}
			file := p.file()
			want := opened(t, writeFile(t, "damaged.tif", file), 3, "tiff2rgba", "-c", "none")
			for _, mode := range []mode{modeWhole, modeRows} {
				for _, most := range []jpeg.Damage{jpeg.Undamaged, jpeg.Untidy, jpeg.Incomplete} {
					m, err := parse(file, Options{Tolerated: most})
					if err != nil {
						t.Fatal(err)
					}
					m.mode = mode
					got, err := readWhole(m)
					if err == nil {
						err = equalRows(got, want)
					}
					asWanted := err == nil && m.Damage() == test.damage
					if test.damage > most {
						asWanted = testfacts.States(err, map[jpeg.Damage]string{jpeg.Untidy: "strict", jpeg.Incomplete: "salvage"}[test.damage])
					}
					if !asWanted {
						t.Errorf("%s, tiles of %d, mode %d, up to %d: damage %d, %v", name, tile, mode, most, m.Damage(), err)
					}
				}
			}
		}
	}
}

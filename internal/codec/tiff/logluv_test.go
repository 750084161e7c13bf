package tiff

import (
	"testing"

	"halorun/internal/testutil/testfacts"
)

// LogL and LogLuv have the same samples as from libtiff.
func TestReadsLogLuv(t *testing.T) {
	for photometric, samples := range map[int]int{colourLogL: 1, colourLogLuv: 3} {
		p := kinds()["grey16"]
		p.photometric, p.samples, p.compression, p.format = photometric, samples, compressLogLuv, sampleSigned
		y := 0
		p.pack = func(rows [][]byte) (b []byte) {
			const run = 9
			for range rows {
				y++
				for plane := range samples + 1 {
					b = append(b, 126+run, byte(5*y), byte(p.width-run))
					for x := range p.width - run {
						v := byte(hash(x, y, plane, 8))
						if plane == 0 {
							v = 56 + v%10 // luminances from 1/256 to 4
						}
						b = append(b, v)
					}
				}
			}
			return b
		}
		file := p.file()
		want := opened(t, writeFile(t, "log.tif", file), samples, "tiff2rgba", "-c", "none")
		for _, mode := range []mode{modeWhole, modeRows} {
			m, err := parse(file, Options{})
			if err != nil {
				t.Fatal(err)
			}
			m.mode = mode
			got, err := readWhole(m)
			if err == nil {
				err = equalRows(got, want)
			}
			if err != nil || !testfacts.StateEach(m.Notices.Lines(), "LogLuv 8") {
				t.Errorf("%d samples, mode %d: %q, %v", samples, mode, m.Notices, err)
			}
		}
	}
}

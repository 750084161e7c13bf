package tiff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"halorun/internal/samples"
)

// units stores rows of YCbCr pixels in units of across×down samples of luma.
func units(rows [][]byte, across, down int) []byte {
	var b []byte
	at := func(x, y, s int) byte {
		return rows[min(y, len(rows)-1)][3*min(x, len(rows[0])/3-1)+s]
	}
	for y := 0; y < len(rows); y += down {
		for x := 0; x < len(rows[0])/3; x += across {
			for k := range across * down {
				b = append(b, at(x+k%across, y+k/across, 0))
			}
			b = append(b, at(x, y, 1), at(x, y, 2))
		}
	}
	return b
}

// streamed reads an image row by row, as large strips and tiles are read.
func streamed(t testing.TB, m *Image) [][]byte {
	t.Helper()
	m.mode = modeRows
	rows := rowsOf(m, m.Height)
	if err := m.ReadRows(0, rows); err != nil {
		t.Fatal(err)
	}
	return rows
}

// YCbCr without JPEG is read with the same samples as by libtiff.
func TestReadsYCbCr(t *testing.T) {
	t.Parallel()
	wide := field{tagReferenceBlackWhite, typeRational, []uint64{15<<32 | 1, 235<<32 | 1, 128<<32 | 1, 240<<32 | 1, 128<<32 | 1, 240<<32 | 1}}
	weights := field{tagYCbCrCoefficients, typeRational, []uint64{2126<<32 | 10000, 7152<<32 | 10000, 722<<32 | 10000}}
	for i, sampling := range [][2]int{{1, 1}, {2, 1}, {1, 2}, {2, 2}, {4, 1}, {4, 2}, {4, 4}} {
		for j, compression := range []int{compressNone, compressLZW, compressDeflate} {
			p := &testImage{width: 61, height: 47, samples: 3, bits: 8, photometric: colourYCbCr, compression: compression, rows: 12}
			if (i+j)%2 == 0 {
				p.tileW, p.tileH = 32, 16
			}
			p.more = []field{{tagYCbCrSubsampling, typeShort, []uint64{uint64(sampling[0]), uint64(sampling[1])}}}
			if j > 0 {
				p.more = append(p.more, wide, weights)
			}
			p.sample = func(x, y, s int) uint64 { return hash(x, y, s, 8) }
			p.pack = func(rows [][]byte) []byte { return units(rows, sampling[0], sampling[1]) }
			path, what := writeFile(t, "ycbcr.tif", p.file()), fmt.Sprint(sampling, compression)
			m, got := readPath(t, path, Options{})
			if err := equalRows(got, opened(t, path, m.Channels, "tiff2rgba", "-c", "none")); err != nil {
				t.Errorf("%s: %v", what, err)
			}
			if sampling != [2]int{1, 1} || compression != compressNone {
				if err := equalRows(streamed(t, m), got); err != nil {
					t.Errorf("%s, row by row: %v", what, err)
				}
			}
		}
	}
}

// CIE Lab is read with the same samples as by libtiff.
func TestReadsLab(t *testing.T) {
	t.Parallel()
	white := field{tagWhitePoint, typeRational, []uint64{3127<<32 | 10000, 3290<<32 | 10000}}
	for _, bits := range []int{8, 16} {
		for _, more := range [][]field{nil, {white}} {
			p := &testImage{width: 200, height: 150, samples: 3, bits: bits, photometric: colourCIELab, more: more, order: binary.BigEndian}
			p.sample = func(x, y, s int) uint64 { return hash(x*7, y*3, s, bits) }
			path := writeFile(t, "lab.tif", p.file())
			m, got := readPath(t, path, Options{})
			if err := equalRows(got, opened(t, path, m.Channels, "tiff2rgba", "-c", "none")); err != nil {
				t.Errorf("%d bits, %v: %v", bits, more, err)
			}
		}
	}
}

// The greys are those of CIE 15 and IEC 61966-2-1. Red is sRGB's own, as LittleCMS has it.
func TestLabBecomesSRGB(t *testing.T) {
	colours := [][3]uint64{{255, 0, 0}, {137, 0, 0}, {0, 0, 0}, {138, 81, 70}}
	p := &testImage{width: len(colours), height: 1, samples: 3, bits: 8, photometric: colourCIELab}
	p.sample = func(x, _, s int) uint64 { return colours[x][s] }
	_, got := readPath(t, writeFile(t, "lab.tif", p.file()), Options{SRGB: true})
	if want := []byte{255, 255, 255, 128, 128, 128, 0, 0, 0, 255, 0, 0}; !bytes.Equal(got[0], want) {
		t.Errorf("the colours are %v, want %v", got[0], want)
	}
}

// ICCLab, which libtiff does not convert, has an offset instead of a sign.
func TestReadsICCLab(t *testing.T) {
	for _, bits := range []int{8, 16} {
		var all [2][][]byte
		for i, photometric := range []int{colourCIELab, colourICCLab} {
			p := &testImage{width: 50, height: 40, samples: 3, bits: bits, photometric: photometric}
			p.sample = func(x, y, s int) uint64 {
				switch {
				case s > 0:
					return hash(x, y, s, bits) ^ uint64(i)<<(bits-1)
				case bits == 8:
					return uint64(5 * x)
				}
				return uint64(x%2) * []uint64{0xffff, 0xff00}[i] // white, or black
			}
			m, err := parse(p.file(), Options{})
			if err != nil {
				t.Fatal(err)
			}
			if all[i], err = readWhole(m); err != nil {
				t.Fatal(err)
			}
		}
		if err := equalRows(all[1], all[0]); err != nil {
			t.Errorf("%d bits: %v", bits, err)
		}
	}
}

// Inks after those of CMYK are dropped, and 16 bits are read like 8.
func TestReadsInks(t *testing.T) {
	names := field{tagInkNames, 2, nil}
	for _, c := range []byte("Cyan\x00Magenta\x00Yellow\x00Black\x00PANTONE 185 C\x00") {
		names.values = append(names.values, uint64(c))
	}
	for _, samples := range []int{4, 5, 6} {
		p := &testImage{width: 31, height: 17, samples: samples, bits: 16, photometric: colourInks, rows: 5, more: []field{set(tagInkSet, 2), names}}
		p.sample = func(x, y, s int) uint64 { return hash(x, y, s, 8) * 257 }
		m, err := parse(p.file(), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if told := strings.Contains(fmt.Sprint(m.Notices), "spot colours dropped: only cyan, magenta, yellow and black were converted"); told != (samples > 4) {
			t.Errorf("%d inks: %q", samples, m.Notices)
		}
		got, err := readWhole(m)
		if err == nil {
			err = equalRows(got, p.pixels(func(v uint64) byte { return byte(v / 257) }))
		}
		if err != nil {
			t.Errorf("%d inks: %v", samples, err)
		}
	}
}

// Palettes have up to 16 bits, and alpha beside each index.
func TestReadsPalettes(t *testing.T) {
	for _, bits := range []int{4, 8, 16} {
		for _, n := range []int{1, 2} {
			p := &testImage{width: 31, height: 17, samples: n, bits: bits, photometric: colourMap, rows: 5, extra: []uint16{2}[:n-1]}
			for i := range 3 << bits {
				p.palette = append(p.palette, uint16(i*71+i/256*500)|256)
			}
			p.sample = func(x, y, s int) uint64 { return hash(x, y, s, bits) }
			want := p.pixels(p.eight)
			for _, use := range []samples.Options{{}, {Alpha: samples.Keep}} {
				m, err := parse(p.file(), Options{}, use)
				if err != nil {
					t.Fatal(err)
				}
				if m.step.Alpha != (use.Alpha == samples.Keep && n == 2) {
					t.Errorf("%d bits, %d samples: alpha %v", bits, n, m.step.Alpha)
				}
				got, err := readWhole(m)
				if err != nil {
					t.Fatal(err)
				}
				for y := range got {
					for x := range m.Width {
						pixel := got[y][x*m.Channels:]
						if string(pixel[:3]) != string(want[y][3*x:3*x+3]) {
							t.Fatalf("%d bits, %d samples: % x at %d, %d, not % x", bits, n, pixel[:3], x, y, want[y][3*x:3*x+3])
						}
						if v := scaled(float64(hash(x, y, 1, bits)), samples.Scale{Min: 0, Max: float64(int(1)<<bits - 1)}); m.step.Alpha && pixel[3] != v {
							t.Fatalf("%d bits: alpha %d at %d, %d, not %d", bits, pixel[3], x, y, v)
						}
					}
				}
			}
		}
	}
}

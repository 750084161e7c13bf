package tiff

import (
	"fmt"
	"path/filepath"
	"testing"
)

// bilevel returns an image of black and white whose runs are of many lengths.
func bilevel(width, height, photometric int) *testImage {
	p := &testImage{width: width, height: height, samples: 1, bits: 1, photometric: photometric}
	p.sample = func(x, y, s int) uint64 {
		switch {
		case y%9 == 0:
			return hash(x, y, s, 1)
		case y%9 < 4: // slanted lines of all thicknesses
			return uint64((x+y)*(x+y)/(40*width)) & 1
		}
		return uint64(x/(y*7+1)) & 1
	}
	return p
}

// TestReadsFax reads what libtiff compresses as a fax: whole, and row by row.
func TestReadsFax(t *testing.T) {
	t.Parallel()
	out := filepath.Join(t.TempDir(), "out.tif")
	for i, width := range []int{1, 7, 8, 61, 1728, 5003} {
		p := bilevel(width, 97, i%2)
		source := writeFile(t, "bits.tif", p.file())
		for _, how := range [][]string{{"-c", "g4"}, {"-c", "g3:1d"}, {"-c", "g3:2d"}, {"-c", "g3:1d:fill"}, {"-c", "g3:2d:fill"}, {"-c", "g4", "-t", "-w", "64", "-l", "48"}} {
			for _, more := range [][]string{{"-r", "13"}, {"-r", "200", "-f", "lsb2msb"}} {
				tool(t, append(append(append([]string{"tiffcp"}, how...), more...), source, out)...)
				equalFax(t, fmt.Sprint(width, how, more), out, p)
			}
		}
		gdalTranslate(t, "-co", "COMPRESS=CCITTRLE", "-co", "NBITS=1", "-co", "BLOCKYSIZE=31", source, out)
		equalFax(t, fmt.Sprint(width, " RLE"), out, p)
	}
}

// equalFax compares the rows of a file with those of p. GDAL adds a palette of black and white.
func equalFax(t *testing.T, what, path string, p *testImage) {
	t.Helper()
	m, got := readPath(t, path, Options{})
	if !isFax(m.unpack.compression) {
		t.Errorf("%s is of compression %s", what, m.Compression)
	}
	want := p.pixels(p.eight)
	for y, row := range want {
		if m.Channels == 3 {
			want[y] = threefold(row)
		}
	}
	if err := equalRows(got, want); err != nil {
		t.Errorf("%s: %v", what, err)
	}
	if err := equalRows(streamed(t, m), got); err != nil {
		t.Errorf("%s, row by row: %v", what, err)
	}
}

// Damage in a row does not stop the next rows from being read, as in libtiff.
func TestReadsDamagedFax(t *testing.T) {
	p := bilevel(300, 60, whiteIsZero)
	out := filepath.Join(t.TempDir(), "out.tif")
	tool(t, "tiffcp", "-c", "g3:1d", "-r", "60", writeFile(t, "bits.tif", p.file()), out)
	b := readFile(t, out)
	m, err := parse(b, Options{})
	if err != nil {
		t.Fatal(err)
	}
	at, n, err := m.blocks.place(0)
	if err != nil {
		t.Fatal(err)
	}
	b[at+n/2] ^= 0x5a
	got, err := readWhole(m)
	if err != nil {
		t.Fatal(err)
	}
	wrong := 0
	for y, row := range p.pixels(p.eight) {
		if string(row) != string(got[y]) {
			wrong++
		}
	}
	if wrong < 1 || wrong > 2 {
		t.Errorf("one damaged byte changed %d rows", wrong)
	}
}

func threefold(row []byte) []byte {
	out := make([]byte, 0, 3*len(row))
	for _, v := range row {
		out = append(out, v, v, v)
	}
	return out
}

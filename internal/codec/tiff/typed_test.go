package tiff

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/metadata"
	"halorun/internal/samples"
)

// Samples of every type keep their bits in every kind of storage.
func TestKeepsSamples(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawImage(t)
		kind := rapid.SampledFrom([][2]int{{1, 8}, {1, 12}, {1, 16}, {1, 32}, {1, 64}, {2, 8}, {2, 16}, {2, 32}, {2, 64}, {3, 32}, {3, 64}}).Draw(t, "kind")
		p.format, p.bits, p.samples, p.photometric, p.extra = kind[0], kind[1], rapid.IntRange(1, 6).Draw(t, "bands"), blackIsZero, nil
		p.predictor = 0
		if p.bits != 12 && schemes[uint64(p.compression)].predicted {
			p.predictor = rapid.IntRange(1, max(2, p.format)).Draw(t, "predictor")
		}
		o := samples.Options{Depth: samples.Keep, Bands: rapid.SliceOfN(rapid.IntRange(1, p.samples), 0, 4).Draw(t, "picked")}
		m, err := parse(p.file(), Options{}, o)
		if err != nil {
			t.Fatal(err)
		}
		if m.mode == modeWhole && rapid.Bool().Draw(t, "in order") {
			m.mode = modeRows
		}
		want := make([][]byte, p.height)
		for y := range want {
			for x := range p.width {
				for _, band := range m.step.Picked {
					want[y] = append(want[y], binary.LittleEndian.AppendUint64(nil, p.sample(x, y, band-1))[:(p.bits+7)/8]...)
				}
			}
		}
		got, err := readWhole(m)
		if err == nil {
			err = equalRows(got, want)
		}
		if err != nil || o.Bands == nil && len(m.step.Picked) != p.samples {
			t.Fatalf("%+v: %v", p, err)
		}
		checkPlace(t, m, p.file(), want)
	})
}

func TestOnlyPickedPlanesCost(t *testing.T) {
	p := &testImage{width: 64, height: 64, samples: 200, bits: 16, photometric: blackIsZero, planar: true, compression: compressPackBits}
	p.sample = func(_, _, _ int) uint64 { return 0 }
	file := p.file()
	m, err := parse(file, Options{}, samples.Options{Bands: []int{4, 8}})
	if err != nil {
		t.Fatal(err)
	}
	_, size, _ := m.blocks.place(0)
	r := &countingReader{bytes.NewReader(file), int(size), 0}
	m.file.src = r
	if _, err := readWhole(m); err != nil || r.n != 2 || m.Memory() > 3*64*64*2 {
		t.Errorf("%d planes were decoded, with %d bytes; %v", r.n, m.Memory(), err)
	}
}

// A mask of GDAL gives the same pixels as the alpha from which it was made, at each level.
func TestMaskEqualsAlpha(t *testing.T) {
	p := &testImage{width: 150, height: 70, samples: 4, bits: 8, photometric: colourRGB, extra: []uint16{2}}
	p.sample = func(x, y, s int) uint64 {
		if s == 3 {
			return 255 * uint64((x/6+y/4)%2*min(1, x/64))
		}
		return hash(x, y, s, 7)
	}
	plain, masked := writeFile(t, "alpha.tif", p.file()), filepath.Join(t.TempDir(), "masked.tif")
	keep := samples.Options{Alpha: samples.Keep}
	_, want := readPath(t, plain, Options{}, keep)
	for _, layout := range []string{"-co BLOCKYSIZE=16", "-co TILED=YES -co BLOCKXSIZE=32 -co BLOCKYSIZE=16 -co COMPRESS=LZW -co SPARSE_OK=YES -a_nodata 200"} {
		gdalTranslate(t, append(strings.Fields("-b 1 -b 2 -b 3 -mask 4 "+layout), plain, masked)...)
		tool(t, "gdaladdo", "-q", masked, "2")
		m, got := readPath(t, masked, Options{}, keep)
		if err := equalRows(got, want); err != nil || len(m.Notices) > 0 {
			t.Errorf("%s: %v, %q", layout, err, m.Notices)
		}
		part := [][]byte{make([]byte, 4*50), make([]byte, 4*50)}
		if err := m.ReadArea(61, 15, part); err != nil || !bytes.Equal(part[1], want[16][4*61:][:4*50]) {
			t.Errorf("%s: a part differs: %v", layout, err)
		}
		half := Options{Level: func([][2]int, int) (int, error) { return 1, nil }}
		m, got = readPath(t, masked, half, samples.Options{Nodata: samples.File})
		if missing, _ := m.step.Nodata.Value(); m.step.Mask != metadata.MaskIsNodata || got[0][0] != byte(missing) || slices.Min(got[0]) == byte(missing) {
			t.Errorf("%s: level 1: %+v", layout, m.step)
		}
	}
}

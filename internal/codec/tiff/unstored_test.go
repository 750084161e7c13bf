package tiff

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/samples"
)

func TestOnlyMarkedBlocksMayBeMissing(t *testing.T) {
	const tile = 16 * 16 * 3
	slide, geo := ascii(tagDescription, "Aperio"), ascii(tagGDALNoData, "7")
	for name, c := range map[string]struct {
		kind     field
		at, size uint64 // of the first of two tiles
		want     []byte // nil: damage
	}{
		"slide":               {slide, 0, 0, []byte{255, 255, 255}},
		"slide with offset":   {slide, 8 + tile, 0, []byte{255, 255, 255}},
		"slide with length":   {slide, 0, tile, nil},
		"GeoTIFF":             {geo, 0, 0, []byte{7, 7, 7}},
		"GeoTIFF with length": {geo, 0, tile, nil},
		"GeoTIFF cut short":   {geo, 1 << 20, tile, nil},
		"plain":               {set(tagPlanar, 1), 0, 0, nil},
		"plain with offset":   {set(tagPlanar, 1), 8 + tile, 0, nil},
	} {
		m, err := parse(linkedParts(inTiles(32, 16, c.kind,
			field{tagStripOffsets, typeLong, []uint64{c.at, 8 + tile}}, field{tagStripByteCounts, typeLong, []uint64{c.size, tile}})), Options{})
		var rows [][]byte
		if err == nil {
			rows, err = readWhole(m)
		}
		if (err != nil) != (c.want == nil) || err == nil && !bytes.Equal(rows[15][45:51], append(c.want, 0, 1, 0)) {
			t.Errorf("%s: other pixels than %v, or %v", name, c.want, err)
		}
	}
}

func TestSparseFilesEqualFilledOnes(t *testing.T) {
	plain := writeFile(t, "plain.tif", linkedParts(inTiles(40, 40)))
	sparse, filled := filepath.Join(t.TempDir(), "sparse.tif"), filepath.Join(t.TempDir(), "filled.tif")
	for _, kind := range []string{
		"-a_nodata 1 -co INTERLEAVE=BAND -ot UInt16",
		"-a_nodata -3 -ot Int16 -co ENDIANNESS=BIG",
		"-a_nodata 2 -ot Float32 -co INTERLEAVE=BAND -co COMPRESS=LZW -co TILED=YES -co BLOCKXSIZE=16",
	} {
		gdalTranslate(t, append(strings.Fields("-srcwin -32 -32 99 99 -co SPARSE_OK=YES -co BLOCKYSIZE=16 "+kind), plain, sparse)...)
		gdalTranslate(t, sparse, filled)
		o := samples.Options{Bands: []int{1, 2, 3}, Scale: &samples.Scale{Min: -5, Max: 5}}
		m, got := readPath(t, sparse, Options{}, o)
		_, want := readPath(t, filled, Options{}, o)
		if err := equalRows(got, want); err != nil || !m.Sparse() {
			t.Errorf("%s: sparse: %v, %v", kind, m.Sparse(), err)
		}
	}
}

func TestNoDataOfAnyDepthEqualsAStoredSample(t *testing.T) {
	for bits := 2; bits <= 16; bits++ {
		p := &testImage{width: 9, height: 2, samples: 3, bits: bits, photometric: colourRGB, sample: func(_, _, _ int) uint64 { return 2 }}
		empty := linkedParts(inStrip(9, 2, set(tagBits, uint64(bits)), ascii(tagGDALNoData, "2"), set(tagStripOffsets, 0), set(tagStripByteCounts, 0)))
		o := samples.Options{Scale: &samples.Scale{Min: 0, Max: 9}}
		_, got := readPath(t, writeFile(t, "empty.tif", empty), Options{}, o)
		_, want := readPath(t, writeFile(t, "stored.tif", p.file()), Options{}, o)
		if err := equalRows(got, want); err != nil {
			t.Errorf("%d bits: %v", bits, err)
		}
	}
}

func TestSpellingsOfNoData(t *testing.T) {
	for text, want := range map[string]string{
		"-1.#INF": "-inf", "1.#INF00": "inf", "1.#QNAN": "nan", "-1.#IND": "nan", "1.#SNAN": "nan", "-nan(ind)": "nan", "-9999": "-9999",
	} {
		m, err := parse(linkedParts(inTiles(32, 16, ascii(tagGDALNoData, text))), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := string(m.Stored.Nodata); got != want {
			t.Errorf("%s is read as %q, not %q", text, got, want)
		}
	}
}

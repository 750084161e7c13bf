package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/heif"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// checkDeep compares samples of 16 bits with those of 8. They may differ by a level of 8 bits.
func checkDeep(t *testing.T, name string, deep, shallow []byte) {
	t.Helper()
	if len(deep) != 2*len(shallow) {
		t.Fatalf("%s: %d bytes for %d samples", name, len(deep), len(shallow))
	}
	for i, v := range dtype.View[uint16](deep) {
		if d := int(v) - 257*int(shallow[i]); max(d, -d) > 257 {
			t.Fatalf("%s: sample %d is %d, but %d in 8 bits", name, i, v, shallow[i])
		}
	}
}

func TestDeepImagesGet16Bits(t *testing.T) {
	for _, name := range []string{"deep.avif", "deep.heic", "deepalpha.avif", "deepalpha.heic"} {
		samples := func(depth string) []byte {
			r, err := open(t, "testdata/"+name, raster.Options{Request: raster.Request{Alpha: raster.AlphaKeep, Depth: depth}})
			if err != nil {
				t.Fatal(err)
			}
			in := r.Info()
			if in.Alpha != strings.Contains(name, "alpha") {
				t.Errorf("%s: alpha is %v", name, in.Alpha)
			}
			rows := rowbuf.New(in.Height, in.Width*in.PixelBytes())
			if err := r.ReadRows(0, rows); err != nil {
				t.Fatal(err)
			}
			return slices.Concat(rows...)
		}

		deep := samples(raster.DepthKeep)

		checkDeep(t, name, deep, samples(raster.Depth8))
		if values := len(slices.Compact(slices.Sorted(slices.Values(dtype.View[uint16](deep))))); values <= 256 {
			t.Errorf("%s has only %d values", name, values)
		}
	}
}

// The tiles have 8 bits, but are put together like deep ones.
func TestDeepTilesAreTurnedAlike(t *testing.T) {
	for _, name := range []string{"tiles", "streamgrey", "streamlossless"} {
		file := fixture(t, name)
		pixels := func(size int) []byte {
			m, err := heif.Parse(bytes.NewReader(file), int64(len(file)))
			if err != nil {
				t.Fatal(err)
			}
			p := decodeTiles(m, wanted{bytes: size})
			defer p.memory.Free()
			var b band
			p.newPainter()(b.rows(3*size*p.width, p.height), 0)
			return b.bytes
		}
		checkDeep(t, name, pixels(2), pixels(1))

		for i := byte(0); i < 8 && name == "tiles"; i++ {
			file[bytes.Index(file, []byte("irot"))+4], file[bytes.Index(file, []byte("imir"))+4] = i&3, i>>2
			checkDeep(t, name, pixels(2), pixels(1))
		}
	}
}

func TestDeepColoursAreDividedByAlpha(t *testing.T) {
	got := make([]uint16, 8)

	addAlpha(got, []uint16{0, 1000, 5000, 1, 2, 3}, []uint16{0, 4000, 0, 0, 0, 0}, true)

	if want := []uint16{0, 16384, 65535, 4000, 1, 2, 3, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// libheif gives only 8 bits.
func TestDeepHEICThatNeedsLibheifIsRefused(t *testing.T) {
	file := fixture(t, "deep")
	clear(file[len(file)/2:])
	from := bytes.NewReader(file)
	m, err := heif.Parse(from, from.Size())
	if err != nil {
		t.Fatal(err)
	}

	if _, err := decodeItem(nil, 0, m, wanted{bytes: 2}); err != errShallow {
		t.Errorf("got %v", err)
	}
}

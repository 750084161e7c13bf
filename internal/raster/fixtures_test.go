package raster

import (
	"context"
	"encoding/json"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/colour"
	"halorun/internal/storage/local"
)

// fixture names an image in testdata and the samples that OpenCV 4.6 reads from it; see
// testdata/make_fixtures.py.
type fixture struct {
	Image    string `json:"picture"`
	Expected string
}

func (f fixture) path() string { return filepath.Join("testdata", "pictures", f.Image) }

func fixtures(t testing.TB) []fixture {
	t.Helper()
	b, err := os.ReadFile("testdata/manifest.json")
	if err != nil {
		t.Fatal(err)
	}
	var all []fixture
	if err := json.Unmarshal(b, &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// expected returns OpenCV's samples, always with three channels.
func (f fixture) expected(t testing.TB) *pixels {
	t.Helper()
	r, err := os.Open(filepath.Join("testdata", "expected", f.Expected))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	img, err := png.Decode(r)
	if err != nil {
		t.Fatal(err)
	}
	rgba := img.(*image.RGBA) // OpenCV writes three channels
	p := newPixels(rgba.Rect.Dx(), rgba.Rect.Dy(), 3)
	for i := range p.width * p.height {
		copy(p.data[3*i:3*i+3], rgba.Pix[4*i:])
	}
	return p
}

// storedBits has the bits of red, green and blue that OpenCV does not leave 0. Halorun stretches them to white.
var storedBits = map[string][3]byte{"rgb555.bmp": {0xf8, 0xf8, 0xf8}, "rgb565.bmp": {0xf8, 0xfc, 0xf8}}

func TestReadsWhatOpenCVReads(t *testing.T) {
	for _, f := range fixtures(t) {
		t.Run(f.Image, func(t *testing.T) {
			want := f.expected(t)
			o := Request{MaxPixels: 1 << 30}
			if strings.HasPrefix(f.Image, "rgb") && strings.Contains(f.Image, "16") && strings.HasSuffix(f.Image, ".tif") {
				o.Scale, o.Background = &Scale{Max: 65535}, new(colour.RGB) // as docs/data/samples.md says
			}
			if f.Image == "rgba.tif" || f.Image == "rgba-deflate-predictor.tif" {
				o.Background = new(colour.RGB)
			}
			got := readAll(t, openFileWith(t, f.path(), Options{Request: o}))
			if masks, ok := storedBits[f.Image]; ok {
				for i := range got.data {
					got.data[i] &= masks[i%3]
				}
			}
			if got.width != want.width || got.height != want.height {
				t.Fatalf("%d×%d, OpenCV %d×%d", got.width, got.height, want.width, want.height)
			}
			if got.channels == 1 {
				got = &pixels{got.width, got.height, 3, threefold(got.data)}
			}
			worst, at := 0, 0
			for i, v := range got.data {
				if d := max(int(v), int(want.data[i])) - min(int(v), int(want.data[i])); d > worst {
					worst, at = d, i
				}
			}
			if worst > 0 {
				t.Errorf("differs by up to %d, at x %d, y %d, channel %d: %d, OpenCV %d",
					worst, at/3%got.width, at/3/got.width, at%3, got.data[at], want.data[at])
			}
		})
	}
}

func openFile(t testing.TB, path string) *Reader {
	return openFileWith(t, path, Options{Request: Request{MaxPixels: 1 << 30}})
}

func openFileWith(t testing.TB, path string, o Options) *Reader {
	t.Helper()
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := Open(local.Read(context.Background(), f), filepath.Base(path), o)
	if err != nil {
		f.Close()
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

// readAll reads the lower half of the rows first, and then the upper half.
func readAll(t testing.TB, r *Reader) *pixels {
	t.Helper()
	in := r.Info()
	p := newPixels(in.Width, in.Height, in.PixelBytes())
	rows := make([][]byte, in.Height)
	for y := range rows {
		rows[y] = p.row(y)
	}
	for _, y := range []int{in.Height / 2, 0} {
		if err := r.ReadRows(y, rows[y:]); err != nil {
			t.Fatal(err)
		}
		rows = rows[:y]
	}
	return p
}

package raster

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"halorun/internal/colour"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// TestWrongBackground checks that the message says how to write a colour.
func TestWrongBackground(t *testing.T) {
	if c, err := ParseBackground("whitish"); !testfacts.States(err, "option background", "whitish", "#rrggbb", "255,128,0", "white") {
		t.Errorf("%v, %v", c, err)
	}
}

// TestAlphaOfPAM reads small images whose samples are listed in full. The largest sample is
// opaque, whatever it is, and colours are as without alpha.
func TestAlphaOfPAM(t *testing.T) {
	keep := Options{Request: Request{Alpha: AlphaKeep}}
	on := func(r, g, b byte) Options { return Options{Request: Request{Background: &colour.RGB{r, g, b}}} }
	with := func(o Options, change func(*Options)) Options {
		change(&o)
		return o
	}
	grey := []byte{100, 0, 100, 255, 100, 51}
	for name, test := range map[string]struct {
		file     []byte
		options  Options
		channels int
		want     []byte
		place    bool
	}{
		"grey":           {pamOf(3, 1, 2, 255, "GRAYSCALE_ALPHA", grey), keep, 2, grey, true},
		"grey on grey":   {pamOf(3, 1, 2, 255, "GRAYSCALE_ALPHA", grey), on(200, 200, 200), 1, []byte{200, 100, 180}, false},
		"grey on red":    {pamOf(3, 1, 2, 255, "GRAYSCALE_ALPHA", grey), on(200, 0, 0), 3, []byte{200, 0, 0, 100, 100, 100, 180, 20, 20}, false},
		"rgb":            {pamOf(1, 1, 4, 255, "RGB_ALPHA", []byte{1, 2, 3, 4}), keep, 4, []byte{1, 2, 3, 4}, true},
		"rgb on white":   {pamOf(1, 1, 4, 255, "RGB_ALPHA", []byte{0, 100, 255, 102}), on(255, 255, 255), 3, []byte{153, 193, 255}, false},
		"bits":           {pamOf(2, 1, 2, 1, "BLACKANDWHITE_ALPHA", []byte{1, 0, 0, 1}), keep, 2, []byte{255, 0, 0, 255}, false},
		"100 is opaque":  {pamOf(2, 1, 2, 100, "GRAYSCALE_ALPHA", []byte{100, 100, 7, 50}), keep, 2, []byte{100, 255, 7, 128}, false},
		"16 bits":        {pamOf(1, 1, 4, 65535, "RGB_ALPHA", []byte{1, 255, 2, 0, 3, 0, 4, 5}), keep, 4, []byte{1, 2, 3, 4}, false},
		"16 bits on red": {pamOf(1, 1, 2, 65535, "GRAYSCALE_ALPHA", []byte{0, 0, 128, 0}), on(255, 0, 0), 3, []byte{127, 0, 0}, false},
		"bands":          {pamOf(1, 1, 4, 255, "RGB_ALPHA", []byte{1, 2, 3, 4}), with(keep, func(o *Options) { o.Bands = []int{3, 2, 1} }), 4, []byte{3, 2, 1, 4}, false},
		"scaled": {pamOf(1, 1, 2, 65535, "GRAYSCALE_ALPHA", []byte{8, 0, 255, 255}), with(keep, func(o *Options) { o.Scale = &Scale{Min: 0, Max: 4096} }),
			2, []byte{128, 255}, false},
		"no alpha":      {pamOf(1, 1, 3, 255, "RGB", []byte{1, 2, 3}), keep, 3, []byte{1, 2, 3}, true},
		"none on white": {pamOf(1, 1, 1, 255, "GRAYSCALE", []byte{1}), on(255, 0, 0), 1, []byte{1}, true},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "in")
			if err := os.WriteFile(path, test.file, 0o666); err != nil {
				t.Fatal(err)
			}
			test.options.MaxPixels = 1 << 20
			r := openFileWith(t, path, test.options)
			in := r.Info()
			if got := readAll(t, r); !bytes.Equal(got.data, test.want) || in.Channels != test.channels || in.Alpha != (test.channels%2 == 0) {
				t.Errorf("%v, %+v", got.data, in)
			}
			if rows := r.source.Chunks().InFile; rows == nil || (rows.Convert == nil) != test.place {
				t.Error("rows are not read as they should be")
			}
		})
	}
}

// TestAlphaRoundTrip writes and reads images with alpha in all formats that hold it. Netpbm and
// libvips read the same samples.
func TestAlphaRoundTrip(t *testing.T) {
	testsample.Need(t, "vips", "pamtopng")
	for _, size := range [][2]int{{1, 1}, {67, 90}, {300, 7}} {
		for _, channels := range []int{2, 4} {
			p := draw(size[0], size[1], channels, 3)
			for _, format := range ownAlphaFormats {
				t.Run(fmt.Sprintf("%s/%dx%dx%d", format, p.width, p.height, channels), func(t *testing.T) {
					b := write(t, p, format, false, someRows(p))
					if format == "raw" || format == "npy" {
						if !bytes.HasSuffix(b, p.data) {
							t.Error("other samples")
						}
						return
					}
					o := roomy
					o.Alpha = AlphaKeep
					if got, err := readBytes(t, b, o); err != nil || got.channels != channels || !bytes.Equal(got.data, p.data) {
						t.Fatalf("other samples, or %v", err)
					}
					in, out := filepath.Join(t.TempDir(), "in."+format), filepath.Join(t.TempDir(), "out.png")
					if err := os.WriteFile(in, b, 0o666); err != nil {
						t.Fatal(err)
					}
					convert := exec.Command("vips", "copy", in, out)
					if format == "pam" {
						convert = exec.Command("sh", "-c", `pamtopng "$0" >"$1"`, in, out)
					}
					if text, err := convert.CombinedOutput(); err != nil {
						t.Fatalf("%v: %s", err, text)
					}
					b, err := os.ReadFile(out)
					if err != nil {
						t.Fatal(err)
					}
					if got, err := readBytes(t, b, o); err != nil || got.channels != channels || !bytes.Equal(got.data, p.data) {
						t.Errorf("%s reads other samples, or %v", convert.Args[0], err)
					}
				})
			}
		}
	}
}

// TestNoBudgetForAlpha checks that other formats refuse alpha.
func TestNoBudgetForAlpha(t *testing.T) {
	p := draw(3, 2, 4, 1)
	for _, format := range allFormats {
		if err := p.output(format).Check(); (err == nil) != HoldsAlpha(format) {
			t.Errorf("%s: %v", format, err)
		}
	}
}

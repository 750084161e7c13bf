package raster

import (
	"bytes"
	"context"
	"errors"
	"image"
	"image/color"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// written returns the file of an image. A stream must get the same bytes, and rows must be read back.
func written(t *testing.T, o Output, samples []byte) []byte {
	t.Helper()
	o.Scratch = temporary
	rows := slices.Collect(slices.Chunk(samples, o.Width*o.PixelBytes()))
	var files [2][]byte
	for i := range files {
		f, err := os.Create(filepath.Join(t.TempDir(), "out"))
		if err := errors.Join(err, o.Check()); err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		w := NewWriter(context.Background(), local.Of(f), o, i == 1)
		if err := errors.Join(w.Begin(), w.WriteRows(0, rows[:1]), w.WriteRows(1, rows[1:]), w.Finish()); err != nil {
			t.Fatal(err)
		}
		back := make([]byte, len(rows[0]))
		if isDirect(w) {
			if err := o.ReadBack(local.Read(context.Background(), f), 1, [][]byte{back}); err != nil || !bytes.Equal(back, rows[1]) {
				t.Errorf("%s: read back %q, %v", o.Format, back, err)
			}
		}
		files[i], _ = os.ReadFile(f.Name())
	}
	if !bytes.Equal(files[0], files[1]) {
		t.Errorf("%s: a stream gets other bytes", o.Format)
	}
	return files[0]
}

func TestWritesDeepSamples(t *testing.T) {
	for _, c := range []struct {
		Output
		header, samples string
	}{
		{Output{Image: metadata.Image{Type: dtype.Uint16, Width: 2, Channels: 1}, Format: "pgm"}, "P5\n2 2\n65535\n", "badcfehg"},
		{Output{Image: metadata.Image{Type: dtype.Uint16, Width: 2, Channels: 1}, Format: "ppm"}, "P6\n2 2\n65535\n", "bababadcdcdcfefefehghghg"},
		{Output{Image: metadata.Image{Type: dtype.Uint16, Width: 1, Channels: 2, Alpha: true}, Format: "pam"}, "MAXVAL 65535\nTUPLTYPE GRAYSCALE_ALPHA\n", "badcfehg"},
		{Output{Image: metadata.Image{Type: dtype.Float32, Width: 1, Channels: 1}, Format: "pfm"}, "Pf\n1 2\n-1.0\n", "efghabcd"},
		{Output{Image: metadata.Image{Type: dtype.Int16, Width: 1, Channels: 2}, Format: "npy"}, "'<i2', 'fortran_order': False, 'shape': (2, 1, 2)", "abcdefgh"},
		{Output{Image: metadata.Image{Type: dtype.Uint32, Width: 1, Channels: 1}, Format: "raw"}, "", "abcdefgh"},
		{Output{Image: metadata.Image{Type: dtype.Int32, Width: 1, Channels: 1, Nodata: dtype.NodataOf(-1 << 31)}, Format: "tiff"}, "-2147483648\x00", "abcdefgh"},
	} {
		c.Height = 2
		if got := string(written(t, c.Output, []byte("abcdefgh"))); !strings.Contains(got, c.header) || !strings.HasSuffix(got, c.samples) {
			t.Errorf("%s: %q", c.Format, got)
		}
	}
}

func TestWritesDeepPNG(t *testing.T) {
	p := draw(90, 70, 8, 1)
	m, err := png.Decode(bytes.NewReader(written(t, Output{
		Image:  metadata.Image{Type: dtype.Uint16, Width: 90, Height: 70, Channels: 4, Alpha: true},
		Format: "png",
	}, p.data)))
	if deep, ok := m.(*image.NRGBA64); !ok || !bytes.Equal(deep.Pix, dtype.AppendSwapped16(nil, p.data)) {
		t.Errorf("%T, %v, or other samples", m, err)
	}
}

func TestWritesPNGWithPalette(t *testing.T) {
	o := Output{
		Image:  metadata.Image{Width: 1, Height: 2, Channels: 1, Palette: metadata.Palette{{R: 257}, {B: 65535, A: 65535}}},
		Format: "png",
	}
	m, err := png.Decode(bytes.NewReader(written(t, o, []byte{1, 0})))
	if p, ok := m.(*image.Paletted); !ok || p.Pix[0] != 1 || p.Palette[0] != (color.NRGBA{R: 1}) || color.NRGBAModel.Convert(p.Palette[1]) != (color.NRGBA{B: 255, A: 255}) {
		t.Errorf("%v, %v", m, err)
	}
}

func TestRefusalNamesAFormat(t *testing.T) {
	for facts, o := range map[string]Output{
		"JPEG uint16 PNG cast depth": {Image: metadata.Image{Type: dtype.Uint16, Channels: 3}, Format: "jpeg"},
		"PNG float32 PFM TIFF":       {Image: metadata.Image{Type: dtype.Float32, Channels: 1}, Format: "png"},
		"PFM uint8 float32":          {Image: metadata.Image{Channels: 1}, Format: "pfm"},
		"PAM 5 TIFF bands":           {Image: metadata.Image{Channels: 5}, Format: "pam"},
	} {
		o.Width, o.Height = 1, 1
		if err := o.Check(); !testfacts.States(err, strings.Fields(facts)...) || o.Writes().Holds(o.Type, o.Channels, false) {
			t.Errorf("%s: %v", facts, err)
		}
	}
}

func TestChoosesPredictor(t *testing.T) {
	for text, want := range map[string]int{"lzw:predictor=1": 1, "zstd:9:predictor=3": 3, "none:predictor=2": 0, "lzw:predictor=4": 0} {
		o := Output{Format: "tiff"}
		if err := o.SetCompression(text); o.Predictor != want || (err == nil) != (want > 0) {
			t.Errorf("%s: %d, %v", text, o.Predictor, err)
		}
	}
}

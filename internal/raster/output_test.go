package raster

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/metadata"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
)

func TestFormatOf(t *testing.T) {
	for name, want := range map[string]string{"a.png": "png", "a.PNG": "png", "x/y.z.Jpg": "jpeg", "a.jpeg": "jpeg", "a.tif": "tiff",
		"a.TIFF": "tiff", "a.ppm": "ppm", "a.pgm": "pgm", "a.pnm": "pnm", ".png": "png"} {
		if got, err := FormatOf(name); err != nil || got != want {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
	for name, want := range map[string]string{"out": ".png", "out.xcf": `"xcf" png`, "dir.png/out": ".png", "out.": ".png"} {
		if got, err := FormatOf(name); !testfacts.States(err, strings.Fields(want)...) {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
}

func outputOf(width, height, channels int, format string, quality int) Output {
	return Output{Image: metadata.Image{Width: width, Height: height, Channels: channels}, Format: format, Quality: quality}
}

func TestOutputCheck(t *testing.T) {
	ok := []Output{
		outputOf(65535, 65535, 3, "jpeg", 1), outputOf(1, 1, 1, "jpeg", 100), outputOf(1<<31-1, 1<<31-1, 3, "png", 0),
		outputOf(65536, 65535, 1, "pgm", 0), outputOf(1<<20, 4000, 1, "tiff", 0), outputOf(1<<16, 1<<16, 3, "tiff", 0), outputOf(1<<24, 1<<24, 3, "tiff", 0), outputOf(1<<30, 1<<31, 3, "ppm", 0),
	}
	for _, o := range ok {
		if err := o.Check(); err != nil {
			t.Errorf("%+v: %v", o, err)
		}
	}
	bad := map[string]Output{
		"65535 65536×1":         outputOf(65536, 1, 3, "jpeg", 95),
		"65535 1×65536":         outputOf(1, 65536, 3, "jpeg", 95),
		"1 100 0":               outputOf(1, 1, 3, "jpeg", 0),
		"1 100 101":             outputOf(1, 1, 3, "jpeg", 101),
		"2147483647":            outputOf(1<<31, 1, 3, "png", 0),
		"pgm gray":              outputOf(1, 1, 3, "pgm", 0),
		"":                      outputOf(1<<31, 1<<31, 3, "ppm", 0),
		"4611686018427387905×3": outputOf(1<<62+1, 3, 3, "tiff", 0), // a row's bytes overflow
		"4294967295×4294967295": outputOf(1<<32-1, 1<<32-1, 3, "tiff", 0),
		"1×4294966000":          outputOf(1, 4294966000, 1, "tiff", 0),
		`"xcf"`:                 outputOf(1, 1, 3, "xcf", 0),
		"65535 1×65536 GIF":     outputOf(1, 65536, 3, "gif", 0),
		"16383 1×16384 WebP":    outputOf(1, 16384, 3, "webp", 90),
		"WebP quality 0 1 100":  outputOf(1, 1, 3, "webp", 0),
		"4 40000×40000 BMP":     outputOf(40000, 40000, 3, "bmp", 0),
		"2":                     outputOf(1, 1, 2, "png", 0),
		"0×1":                   outputOf(0, 1, 3, "png", 0),
	}
	for facts, o := range bad {
		if err := o.Check(); !testfacts.States(err, strings.Fields(facts)...) {
			t.Errorf("%+v: %v, not with %s", o, err, facts)
		}
	}
}

func TestOutputSize(t *testing.T) {
	for _, o := range []Output{outputOf(5, 7, 3, "png", 0), outputOf(5, 7, 3, "jpeg", 90)} {
		if _, known := o.Size(); known {
			t.Errorf("the size of a %s is known", o.Format)
		}
	}
	if n, known := outputOf(5, 7, 3, "ppm", 0).Size(); !known || n != int64(len("P6\n5 7\n255\n")+5*7*3) {
		t.Errorf("a PPM of %d bytes", n)
	}
}

// The reader of a FIFO receives the image, in every format.
func TestFIFOGetsTheImage(t *testing.T) {
	p := draw(67, 90, 3, 2)
	for _, format := range []string{"png", "jpeg", "tiff", "ppm"} {
		path := filepath.Join(t.TempDir(), "fifo")
		if err := unix.Mkfifo(path, 0o666); err != nil {
			t.Fatal(err)
		}
		pending, err := files.NewPending(path)
		if err != nil {
			t.Fatal(err)
		}
		wrote := make(chan error, 1)
		go func() {
			f, err := os.OpenFile(pending.Path(), os.O_WRONLY, 0)
			if err != nil {
				wrote <- err
				return
			}
			w := NewWriter(context.Background(), local.Stream(f), p.output(format), !pending.Regular())
			wrote <- errors.Join(w.Begin(), w.WriteRows(0, p.rows(0, p.height)), w.Finish(), f.Close(), pending.Commit())
		}()
		got, err := os.ReadFile(path)
		if err := errors.Join(err, <-wrote); err != nil {
			t.Fatal(err)
		}
		if string(got) != string(write(t, p, format, false, atOnce(p))) {
			t.Errorf("%s: other bytes", format)
		}
		if st, err := os.Stat(path); err != nil || st.Mode()&fs.ModeNamedPipe == 0 {
			t.Errorf("%s: the FIFO was replaced", format)
		}
	}
}

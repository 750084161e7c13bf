package raster

import (
	"bytes"
	"context"
	"errors"
	"image/png"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"halorun/internal/metadata"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// draw returns an image with smooth parts and noise.
func draw(width, height, channels int, seed uint64) *pixels {
	p := newPixels(width, height, channels)
	noise := rand.New(rand.NewPCG(seed, 1))
	for i := range p.data {
		x, y := i/channels%width, i/channels/width
		p.data[i] = byte(x*3 + y*2 + i%channels*50 + noise.IntN(1+y%7))
	}
	return p
}

func (p *pixels) rows(from, to int) [][]byte {
	var rows [][]byte
	for y := from; y < to; y++ {
		rows = append(rows, p.row(y))
	}
	return rows
}

func (p *pixels) output(format string) Output {
	return Output{
		Image:  metadata.Image{Width: p.width, Height: p.height, Channels: p.channels, Alpha: p.channels%2 == 0},
		Format: format, Quality: 90, Scratch: temporary,
	}
}

// temporary creates a scratch file.
func temporary() (*os.File, error) {
	f, err := os.CreateTemp("", "")
	if err == nil {
		err = os.Remove(f.Name())
	}
	return f, err
}

// lossless reports whether the format keeps all samples of the image.
func (p *pixels) lossless(format string) bool {
	colours := make(map[[3]byte]bool)
	for i := 0; format == "gif" && p.channels == 3 && i < len(p.data); i += 3 {
		colours[[3]byte(p.data[i:])] = true
	}
	return format != "jpeg" && len(colours) <= 256
}

// options returns the options for reading the image in the given format.
func (p *pixels) options(format string) Options {
	o := roomy
	switch format {
	case "raw", "gray":
		o.Geometry = &Geometry{p.width, p.height, p.channels, 0}
	case "rgb":
		o.Geometry = &Geometry{p.width, p.height, 3, 0}
	}
	return o
}

// write writes the image and returns the bytes of the file. next returns how many rows to write
// in each call. If the format is direct, the calls are shuffled, and every second one uses another
// writer.
func write(t testing.TB, p *pixels, format string, stream bool, next func() int) []byte {
	t.Helper()
	f, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	o := p.output(format)
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	w := NewWriter(context.Background(), local.Of(f), o, stream)
	if err := w.Begin(); err != nil {
		t.Fatal(err)
	}
	var runs [][2]int
	for y := 0; y < p.height; {
		n := min(next(), p.height-y)
		runs = append(runs, [2]int{y, y + n})
		y += n
	}
	if isDirect(w) {
		p.random().Shuffle(len(runs), func(i, j int) { runs[i], runs[j] = runs[j], runs[i] })
	}
	for i, r := range runs {
		by := w
		if isDirect(w) && i%2 == 1 {
			by = NewWriter(context.Background(), local.Of(f), o, stream) // as another process would do
		}
		rows := p.rows(r[0], r[1])
		if i%3 == 0 { // not contiguous
			for k := range rows {
				rows[k] = bytes.Clone(rows[k])
			}
		}
		if err := by.WriteRows(r[0], rows); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Finish(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(f.Name())
	if err != nil {
		t.Fatal(err)
	}
	if size, known := o.Size(); known && size != int64(len(b)) {
		t.Fatalf("%s: the file has %d bytes, Size says %d", format, len(b), size)
	}
	return b
}

func atOnce(p *pixels) func() int { return func() int { return p.height } }

// allFormats are those that this program writes itself.
var allFormats = []string{"png", "jpeg", "tiff", "bmp", "gif", "ppm", "pgm", "pnm", "pam", "npy", "raw", "rgb", "gray"}

// ownAlphaFormats are those of them that hold alpha.
var ownAlphaFormats = slices.DeleteFunc(slices.Clone([]string{"png", "tiff", "webp", "pam", "npy", "raw"}), func(f string) bool { return f == "webp" })

// The bytes of a file depend only on the image, not on how rows are grouped or written.
func TestBytesDoNotDependOnGrouping(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		p := draw(rapid.IntRange(1, 70).Draw(rt, "width"), rapid.IntRange(1, 50).Draw(rt, "height"),
			rapid.IntRange(1, 4).Draw(rt, "channels"), rapid.Uint64().Draw(rt, "seed"))
		format := rapid.SampledFrom(allFormats).Draw(rt, "format")
		if p.channels%2 == 0 {
			format = rapid.SampledFrom(ownAlphaFormats).Draw(rt, "format for alpha")
		}
		if GreyOnly(format) && p.channels == 3 {
			format = "ppm"
		}
		want := write(t, p, format, false, atOnce(p))
		for _, stream := range []bool{false, true} {
			got := write(t, p, format, stream, func() int { return rapid.IntRange(1, 9).Draw(rt, "run") })
			if !bytes.Equal(got, want) {
				rt.Fatalf("%s, stream %t: other bytes", format, stream)
			}
		}
	})
}

func TestWhatIsWrittenIsRead(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	for _, size := range [][2]int{{1, 1}, {1, 300}, {300, 1}, {7, 5}, {16, 16}, {63, 17}, {401, 31}, {70000, 2}, {2, 70000}, {211, 700}} {
		for _, channels := range []int{1, 3} {
			drawn := draw(size[0], size[1], channels, 7)
			for _, format := range allFormats {
				if GreyOnly(format) && channels == 3 || (format == "jpeg" || format == "gif") && max(size[0], size[1]) > 65535 {
					continue
				}
				p := drawn
				if err := os.WriteFile(path, write(t, p, format, false, atOnce(p)), 0o666); err != nil {
					t.Fatal(err)
				}
				r := openFileWith(t, path, p.options(format))
				got := readAll(t, r)
				r.Close()
				if p.output(format).greyAsRGB() {
					p = p.colour()
				}
				if got.width != p.width || got.height != p.height || got.channels != p.channels {
					t.Errorf("%s %v×%d: read as %d×%d×%d", format, size, channels, got.width, got.height, got.channels)
				} else if p.lossless(format) && !bytes.Equal(got.data, p.data) {
					t.Errorf("%s %v×%d: read other samples", format, size, channels)
				} else if format == "jpeg" && channels == 1 {
					if worst := furthest(got.data, p.data); worst > 40 {
						t.Errorf("jpeg %v: a sample differs by %d", size, worst)
					}
				}
			}
		}
	}
}

func furthest(a, b []byte) int {
	worst := 0
	for i := range a {
		worst = max(worst, int(max(a[i], b[i])-min(a[i], b[i])))
	}
	return worst
}

// A PNG of several segments, which are compressed separately, passes the checksums of another
// decoder.
func TestPNGOfManySegments(t *testing.T) {
	t.Parallel()
	p := draw(1001, 800, 3, 3)
	b := write(t, p, "png", false, func() int { return 37 })
	if n := bytes.Count(b, []byte("IDAT")); n != 17 { // 16 segments and the end of the stream
		t.Errorf("%d chunks", n)
	}
	img, err := png.Decode(bytes.NewReader(b))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := toPixels(img, 3); err != nil || !bytes.Equal(got.data, p.data) {
		t.Errorf("other samples, %v", err)
	}
}

func TestWritersWantAllRowsInOrder(t *testing.T) {
	for _, format := range allFormats {
		p := draw(5, 6, 1, 1)
		null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer null.Close()
		w := NewWriter(context.Background(), local.Stream(null), p.output(format), true)
		if isDirect(w) {
			t.Errorf("%s: direct to a stream", format)
		}
		if err := w.Begin(); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.WriteRows(0, nil), w.WriteRows(0, p.rows(0, 2)), w.WriteRows(2, nil)); err != nil {
			t.Fatal(err)
		}
		for _, r := range [][2]int{{0, 1}, {3, 4}, {1, 2}} {
			if err := w.WriteRows(r[0], p.rows(r[0], r[1])); err == nil {
				t.Errorf("%s: accepts row %d instead of row 2", format, r[0])
			}
		}
		if err := w.WriteRows(2, append(p.rows(2, 6), p.row(0))); err == nil {
			t.Errorf("%s: accepts more rows than the picture has", format)
		}
		if err := w.Finish(); !testfacts.States(err, "2", "6") {
			t.Errorf("%s: finished with 2 of 6 rows: %v", format, err)
		}
		w.Abort()
		w.Abort()
	}
}

func pngTo(w io.Writer, p *pixels) *SegmentWriter {
	stream := appender{write: func(b []byte) error {
		_, err := w.Write(b)
		return err
	}}
	return NewWriter(context.Background(), stream, p.output("png"), true).(*SegmentWriter)
}

// After an error or after the end, all calls return an error and none blocks.
func TestPNGAfterItsEnd(t *testing.T) {
	small := draw(3, 2, 1, 1)
	w := pngTo(&failAfter{70}, small)
	if err := errors.Join(w.Begin(), w.WriteRows(0, small.rows(0, 2))); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := w.Finish(); err != io.ErrShortWrite {
			t.Error(err)
		}
		if err := w.WriteRows(2, nil); err != io.ErrShortWrite {
			t.Error(err)
		}
	}
	var b bytes.Buffer
	w = pngTo(&b, small)
	if err := errors.Join(w.Begin(), w.WriteRows(0, small.rows(0, 2)), w.Finish()); err != nil {
		t.Fatal(err)
	}
	n := b.Len()
	if w.Finish() == nil || w.WriteRows(2, nil) == nil || b.Len() != n {
		t.Error("it writes after Finish")
	}
	w = pngTo(&b, small)
	if err := w.Begin(); err != nil {
		t.Fatal(err)
	}
	w.Abort()
	if w.WriteRows(0, small.rows(0, 2)) == nil || w.Finish() == nil {
		t.Error("it writes after Abort")
	}
}

// A full disk ends writing with an error that says so.
func TestFullDisk(t *testing.T) {
	testsample.Linux(t)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	p := draw(500, 1500, 3, 1)
	for _, format := range []string{"png", "jpeg", "tiff", "ppm"} {
		w := NewWriter(context.Background(), local.Stream(full), p.output(format), true)
		err := w.Begin()
		if err == nil {
			err = w.WriteRows(0, p.rows(0, p.height))
		}
		if err == nil {
			err = w.Finish()
		}
		if !errors.Is(err, unix.ENOSPC) {
			t.Errorf("%s: %v", format, err)
		}
		w.Abort()
	}
}

// failAfter is a writer that fails after n bytes.
type failAfter struct{ n int }

func (f *failAfter) Write(b []byte) (int, error) {
	f.n -= len(b)
	if f.n < 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

func TestPNGStopsAtTheFirstError(t *testing.T) {
	t.Parallel()
	p := draw(1000, 1300, 3, 1)
	for _, n := range []int{0, 10, 40, 100_000, 1 << 20} {
		w := pngTo(&failAfter{n}, p)
		err := w.Begin()
		for y := 0; err == nil && y < p.height; y++ {
			err = w.WriteRows(y, p.rows(y, y+1))
		}
		if err == nil {
			err = w.Finish()
		}
		if err != io.ErrShortWrite {
			t.Errorf("after %d bytes: %v", n, err)
		}
		w.Abort()
	}
}

// isDirect reports whether a writer takes rows in any order.
func isDirect(w Writer) bool {
	plain, ok := w.(*plainWriter)
	return ok && plain.direct
}

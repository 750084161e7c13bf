package raster

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/scratch/scratchtest"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// oriented returns the image turned as an EXIF orientation demands.
func (p *pixels) oriented(orientation int) *pixels {
	if orientation <= 1 {
		return p
	}
	w, h := p.width, p.height
	if orientation > 4 {
		w, h = h, w
	}
	out := newPixels(w, h, p.channels)
	n := p.channels
	for y := range h {
		row := out.row(y)
		for x := range w {
			fx, fy := x, y
			switch orientation {
			case 2: // mirrored left to right
				fx = p.width - 1 - x
			case 3: // rotated by 180°
				fx, fy = p.width-1-x, p.height-1-y
			case 4: // mirrored top to bottom
				fy = p.height - 1 - y
			case 5: // transposed
				fx, fy = y, x
			case 6: // rotated clockwise by 90°
				fx, fy = y, p.height-1-x
			case 7: // transposed along the other diagonal
				fx, fy = p.width-1-y, p.height-1-x
			case 8: // rotated counter-clockwise by 90°
				fx, fy = p.width-1-y, x
			}
			copy(row[x*n:(x+1)*n], p.row(fy)[fx*n:(fx+1)*n])
		}
	}
	return out
}

// pixelStream is a Stream of an image in memory.
type pixelStream struct {
	*pixels
	next int
	open *int
}

func (s *pixelStream) ReadRows(dst [][]byte) error {
	for _, d := range dst {
		copy(d, s.row(s.next))
		s.next++
	}
	return nil
}

func (s *pixelStream) Close() error {
	*s.open--
	return nil
}

// Turned images agree with pixels.oriented, for every orientation, budget and order of reading.
func TestTurned(outer *testing.T) {
	outer.Parallel()
	files := scratchtest.New(outer)
	law := func(t *rapid.T, side *rapid.Generator[int], halves int64) { // the memory is up to so many halves of the image
		p := newPixels(side.Draw(t, "width"), side.Draw(t, "height"), rapid.IntRange(1, 4).Draw(t, "channels"))
		for i := range p.data {
			p.data[i] = byte(i*i>>3 ^ i)
		}
		h := &source.Header{Orientation: rapid.IntRange(1, 8).Draw(t, "orientation")}
		h.Width, h.Height, h.Channels = p.width, p.height, p.channels
		direct, open := rapid.Bool().Draw(t, "direct"), 0
		h.Budget = &source.Budget{Memory: rapid.Int64Range(0, int64(len(p.data))*halves/2).Draw(t, "memory"), Scratch: files.Make}
		stored := h.Streamed(source.Need{}, source.Need{}, func(source.Budget) (source.Stream, error) {
			open++
			return &pixelStream{pixels: p, open: &open}, nil
		})
		if direct {
			stored = h.Decoder(source.Chunks{WholeRows: true}, func(b source.Box) error {
				return (&pixelStream{pixels: p, next: b.Min.Y}).ReadRows(b.Rows())
			})
		}
		r := &Reader{source: view.Upright(stored)}
		if r.Direct() != (direct && h.Orientation < 5) {
			t.Errorf("orientation %d of rows in any order %t: direct %t", h.Orientation, direct, r.Direct())
		}
		want := p.oriented(h.Orientation)
		got := newPixels(want.width, want.height, want.channels)
		for y := rapid.IntRange(0, got.height-1).Draw(t, "first"); ; y = 0 { // again from the top
			for at := y; at < got.height; {
				n := min(rapid.IntRange(1, 40).Draw(t, "rows"), got.height-at)
				if err := r.ReadRows(at, got.rows(at, at+n)); err != nil {
					t.Fatal(err)
				}
				at += n
			}
			if !bytes.Equal(got.data[y*got.width*got.channels:], want.data[y*got.width*got.channels:]) {
				t.Fatal("it differs")
			}
			if y == 0 {
				break
			}
		}
		r.Close()
		if open > 0 || files.Open() > 0 {
			t.Errorf("%d streams and %d scratch files are left", open, files.Open())
		}
	}
	large := rapid.IntRange(200, 250)
	rapid.Check(outer, func(t *rapid.T) { law(t, rapid.OneOf(rapid.IntRange(1, 9), rapid.IntRange(1, 200), large), 4) })
	rapid.Check(outer, func(t *rapid.T) { law(t, large, 0) })
	if len(files.Made()) == 0 {
		outer.Error("no scratch file was used")
	}
}

// leastOf returns the least memory that reading an image takes with a scratch file.
func leastOf(t *testing.T, content []byte, o Options) int64 {
	t.Helper()
	f := find(func(f *Format) bool { return f.Reads.Recognise != nil && f.Reads.Recognise(content) })
	o.MaxPixels = math.MaxInt64
	s, err := File{Format: f, Content: io.NewSectionReader(bytes.NewReader(content), 0, int64(len(content)))}.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return max(1, view.Upright(s).Chunks().MustFit.Least)
}

// Images read the same with scratch files as in memory.
func TestFixturesInLittleMemory(t *testing.T) {
	t.Parallel()
	files := scratchtest.New(t)
	for _, f := range fixtures(t) {
		b := fixtureBytes(t, f.Image)
		want, err := readBytes(t, b, roomy)
		if err != nil {
			t.Fatal(err)
		}
		o := roomy
		o.Scratch = files.Make
		o.Memory = leastOf(t, b, o)
		if got, err := readBytes(t, b, o); err != nil || !bytes.Equal(got.data, want.data) {
			t.Errorf("%s in %d bytes: %v", f.Image, o.Memory, err)
		}
		o.Memory--
		if o.Memory == 0 {
			continue // it needs almost none
		}
		if _, err := readBytes(t, b, o); err == nil {
			t.Errorf("%s in %d bytes: %v", f.Image, o.Memory, err)
		}
	}
	if files.Open() > 0 {
		t.Errorf("%d scratch files are left", files.Open())
	}
}

// Turning a large image keeps to its memory limit.
func TestMemoryOfTurned(t *testing.T) {
	testsample.Linux(t)
	const width, height, memory = 4000, 3000, 3 << 20
	content := tiffOf(tag{tagWidth, width}, tag{tagHeight, height}, tag{tagRowsPerStrip, height}, tag{tagStripByteCounts, width * height}, tag{274, 6})
	path := filepath.Join(t.TempDir(), "large.tif")
	if err := errors.Join(os.WriteFile(path, content, 0o600), os.Truncate(path, 512+width*height)); err != nil {
		t.Fatal(err)
	}
	files := scratchtest.New(t)
	for memory, want := range map[int64]int{memory: 1, 1 << 30: 0} {
		r := openFileWith(t, path, Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: memory, Scratch: files.Make}}})
		if in := r.Info(); in.Width != height || in.Height != width || r.Direct() {
			t.Fatalf("%+v", in)
		}
		row := [][]byte{make([]byte, height)}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		made := len(files.Made())
		for y := range width - 1 { // the last row would close the scratch file
			if err := r.ReadRows(y, row); err != nil {
				t.Fatal(err)
			}
		}
		runtime.ReadMemStats(&after)
		const boxBytes = 32 // the garbage of a call
		if spent := int64(after.TotalAlloc - before.TotalAlloc); spent > memory+64<<10+boxBytes*width || len(files.Made())-made != want {
			t.Errorf("of %d bytes it takes %d, and %d scratch files", memory, spent, len(files.Made())-made)
		}
		if files.Open() != want {
			t.Errorf("%d scratch files are open", files.Open())
		}
		r.Close()
		if files.Open() > 0 {
			t.Errorf("%d scratch files are left", files.Open())
		}
	}
	_, err := Open(local.Read(t.Context(), openOS(t, path)), "large", Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: memory}}})
	if !testfacts.States(err, "large", "4000×3000", "12 MiB", "3 MiB", "PPM", "TIFF") {
		t.Error(err)
	}
	_, err = Open(local.Read(t.Context(), openOS(t, path)), "large", Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: 1000, Scratch: files.Make}}})
	if !testfacts.States(err, "large", "4000×3000", "507406", "1000") {
		t.Error(err)
	}
	r := openFileWith(t, path, Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: memory, Scratch: func() (*os.File, error) { return os.OpenFile("/dev/full", os.O_RDWR, 0) }}}})
	err = r.ReadRows(0, [][]byte{make([]byte, height)})
	if !testfacts.States(err, "large.tif", "/dev/full") || !errors.Is(err, unix.ENOSPC) {
		t.Error(err)
	}
}

// turnedPNG returns an interlaced PNG of noise with an EXIF orientation.
func turnedPNG(width, height int, orientation byte) []byte {
	head := binary.BigEndian.AppendUint32(nil, uint32(width))
	head = append(binary.BigEndian.AppendUint32(head, uint32(height)), 8, 2, 0, 0, 1)
	var raw bytes.Buffer
	z, err := zlib.NewWriterLevel(&raw, zlib.NoCompression)
	if err != nil {
		panic(err)
	}
	noise := rand.NewChaCha8([32]byte{orientation})
	for _, p := range [7][4]int{{0, 0, 8, 8}, {4, 0, 8, 8}, {0, 4, 4, 8}, {2, 0, 4, 4}, {0, 2, 2, 4}, {1, 0, 2, 2}, {0, 1, 1, 2}} {
		w, h := (width-p[0]+p[2]-1)/p[2], (height-p[1]+p[3]-1)/p[3]
		for range h {
			row := make([]byte, 1+3*w)
			_, _ = noise.Read(row[1:])
			_, _ = z.Write(row)
		}
	}
	_ = z.Close()
	b := appendChunk([]byte("\x89PNG\r\n\x1a\n"), "IHDR", head)
	b = appendChunk(b, "eXIf", []byte("II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00"+string(orientation)+"\x00\x00\x00\x00\x00\x00\x00"))
	return appendChunk(appendChunk(b, "IDAT", raw.Bytes()), "IEND", nil)
}

// An interlaced image that must be turned uses two scratch files, one or none, depending on its
// memory limit.
func TestSpillsTwice(t *testing.T) {
	t.Parallel()
	files := scratchtest.New(t)
	for orientation := byte(2); orientation <= 8; orientation++ {
		b := turnedPNG(1100, 900, orientation)
		want, err := readBytes(t, b, roomy)
		if err != nil {
			t.Fatal(err)
		}
		o := roomy
		o.Scratch = files.Make
		least, most := leastOf(t, b, o), 0
		for _, memory := range []int64{least, 4_000_000, 1 << 30} {
			before := len(files.Made())
			o.Memory = memory
			if got, err := readBytes(t, b, o); err != nil || got.width != want.width || !bytes.Equal(got.data, want.data) {
				t.Errorf("orientation %d in %d bytes: %v", orientation, memory, err)
			}
			made := len(files.Made()) - before
			most = max(most, made)
			if memory == 1<<30 && made > 0 {
				t.Errorf("orientation %d: %d scratch files although there is enough memory", orientation, made)
			}
		}
		twice := 2
		if orientation == 2 {
			twice = 1 // rows are only mirrored
		}
		if most != twice {
			t.Errorf("orientation %d: %d scratch files, not %d", orientation, most, twice)
		}
	}
	if files.Open() > 0 {
		t.Errorf("%d scratch files are left", files.Open())
	}
}

func openOS(t *testing.T, path string) *os.File {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// BenchmarkTurned reads an uncompressed TIFF that must be turned.
func BenchmarkTurned(b *testing.B) {
	const width, height = 8000, 6000
	path := filepath.Join(b.TempDir(), "large.tif")
	content := tiffOf(tag{tagWidth, width}, tag{tagHeight, height}, tag{tagRowsPerStrip, height}, tag{tagStripByteCounts, width * height}, tag{274, 6})
	if err := errors.Join(os.WriteFile(path, content, 0o600), os.Truncate(path, 512+width*height)); err != nil {
		b.Fatal(err)
	}
	files := scratchtest.New(b)
	for name, memory := range map[string]int64{"memory": 1 << 30, "scratch": 16 << 20} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(width * height)
			row := [][]byte{make([]byte, height)}
			for b.Loop() {
				r := openFileWith(b, path, Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: memory, Scratch: files.Make}}})
				for y := range width - 1 { // the last row would close the scratch file
					if err := r.ReadRows(y, row); err != nil {
						b.Fatal(err)
					}
				}
				r.Close()
			}
		})
	}
}

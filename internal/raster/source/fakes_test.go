package source_test

import (
	"bytes"
	"context"
	"errors"
	"image"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

var (
	errCodec = errors.New("error of the codec")
	errDisk  = errors.New("error of the disk")
)

// anySize is the request for the default samples, without a limit that a test reaches.
var anySize = source.Request{MaxPixels: 1 << 40}

func newRandom(t *testing.T) *rand.Rand { return rand.New(rand.NewPCG(testsample.Seed(t), 0)) }

func randomBytes(random *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}

// randomArea returns a part of an area that is not empty.
func randomArea(random *rand.Rand, within image.Rectangle) image.Rectangle {
	area := image.Rect(random.IntN(within.Dx()), random.IntN(within.Dy()), random.IntN(within.Dx()), random.IntN(within.Dy()))
	area.Max = area.Max.Add(image.Pt(1, 1))
	return area.Add(within.Min)
}

// picture has samples of one byte. It is the plain reference for all sources.
type picture struct {
	width, height, bands int
	samples              []byte
}

func newPicture(t *testing.T, width, height, bands int) picture {
	return picture{width, height, bands, randomBytes(newRandom(t), width*height*bands)}
}

func (p picture) bounds() image.Rectangle { return image.Rect(0, 0, p.width, p.height) }

func (p picture) header() *source.Header {
	return source.NewHeader(p.width, p.height, samples.Plain(p.bands, 8))
}

// part returns the samples of an area, row after row.
func (p picture) part(area image.Rectangle) (part []byte) {
	for y := area.Min.Y; y < area.Max.Y; y++ {
		part = append(part, p.samples[(y*p.width+area.Min.X)*p.bands:][:area.Dx()*p.bands]...)
	}
	return part
}

// pick returns the picture of some bands, which count from 1. nil stands for all.
func (p picture) pick(bands []int) picture {
	if bands == nil {
		return p
	}

	picked := picture{p.width, p.height, len(bands), nil}
	for pixel := range slices.Chunk(p.samples, p.bands) {
		for _, band := range bands {
			picked.samples = append(picked.samples, pixel[band-1])
		}
	}
	return picked
}

// decode fills a box, as a codec does.
func (p picture) decode(b source.Box) error {
	for i, row := range b.Rows() {
		copy(row, p.part(image.Rect(b.Min.X, b.Min.Y+i, b.Max.X, b.Min.Y+i+1)))
	}
	return nil
}

// tiles are the chunks of a codec. They reach out of the image.
var tiles = source.Chunks{Grid: chunkrows.Grid{Width: 16, Height: 8, Left: 3, Top: 2}, Packed: true}

// withCodec returns a header of the picture whose samples a function decodes.
func (p picture) withCodec(c source.Chunks, decode func(source.Box) error) *source.Header {
	h := p.header()
	h.Deliver = func(*samples.Step) (source.Source, error) { return h.Decoder(c, decode).Converted(), nil }
	return h
}

// withRows returns a header of the picture for a file that has only its samples.
func (p picture) withRows(t *testing.T) *source.Header {
	t.Helper()
	h := p.header()
	if err := h.SetRows(0, int64(len(p.samples))); err != nil {
		t.Fatal(err)
	}
	return h
}

// object is a file in memory.
type object struct {
	content []byte
	err     error // of every read
	reads   atomic.Int64
}

func (o *object) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Name: "scan.toy", Size: int64(len(o.content))}, nil
}

func (o *object) ReadAt(_ context.Context, at int64, bufs ...[]byte) (total int, err error) {
	o.reads.Add(1)
	if o.err != nil {
		return 0, o.err
	}

	for _, b := range bufs {
		n, err := bytes.NewReader(o.content).ReadAt(b, at+int64(total))
		total += n
		if n < len(b) {
			return total, err
		}
	}
	return total, nil
}

func (o *object) Close() error { return nil }

// fileOf returns a file of the format TOY.
func fileOf(t *testing.T, o storage.Object, size int) source.File {
	return source.File{File: storage.File{Context: t.Context(), Object: o}, Size: int64(size), Format: "TOY", Codec: "toy"}
}

func localFile(t *testing.T, content []byte) source.File {
	return fileOf(t, &object{content: content}, len(content))
}

// remoteFile returns a file that treats an object like one in a store.
func remoteFile(t *testing.T, o *object) source.File {
	remote := storage.Remote(o, int64(len(o.content)))
	t.Cleanup(func() { _ = remote.Close() })
	return fileOf(t, remote, len(o.content))
}

func open(t *testing.T, f source.File, h *source.Header, o source.Request) source.Source {
	t.Helper()
	s, err := f.Open(h, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// read returns the samples of an area, row after row.
func read(s source.Source, area image.Rectangle) ([]byte, error) {
	size := s.Describe().PixelBytes()
	memory := make([]byte, area.Dx()*area.Dy()*size)
	return memory, s.Read(source.BoxIn(memory, area, size))
}

func readError(s source.Source) error {
	_, err := read(s, s.Describe().Bounds())
	return err
}

func checkArea(t *testing.T, s source.Source, want picture, area image.Rectangle) {
	t.Helper()
	got, err := read(s, area)
	if err != nil {
		t.Fatalf("read %v: %v", area, err)
	}
	if !bytes.Equal(got, want.part(area)) {
		t.Errorf("the samples of %v differ from those of the picture", area)
	}
}

// streams opens streams of a picture, and counts them.
type streams struct {
	picture
	beforeRow      func(y int) error // may be nil
	budget         source.Budget     // of the last stream
	opened, closed int
}

func (s *streams) open(b source.Budget) (source.Stream, error) {
	s.budget = b
	s.opened++
	return &stream{of: s}, nil
}

func (s *streams) header() *source.Header {
	h := s.picture.header()
	h.SetStream(100, s.open)
	return h
}

type stream struct {
	of   *streams
	next int
}

func (s *stream) ReadRows(dst [][]byte) error {
	for _, row := range dst {
		if s.of.beforeRow != nil {
			if err := s.of.beforeRow(s.next); err != nil {
				return err
			}
		}
		copy(row, s.of.part(image.Rect(0, s.next, s.of.width, s.next+1)))
		s.next++
	}
	return nil
}

func (s *stream) Close() error {
	s.of.closed++
	return nil
}

package raster

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

// slow is an object whose requests take a second, on the clock of synctest. Computing takes no time there, so
// the seconds of a task are its dependent round trips.
type slow struct {
	content         []byte
	requests, bytes atomic.Int64
	bad             int64 // unless 0, the first request for this byte fails
	failed          atomic.Bool
}

func (s *slow) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Size: int64(len(s.content))}, nil
}

func (s *slow) ReadAt(_ context.Context, at int64, bufs ...[]byte) (int, error) {
	time.Sleep(time.Second) // the latency of a request
	s.requests.Add(1)
	s.bytes.Add(int64(len(bufs[0])))
	if s.bad > 0 && at <= s.bad && s.bad < at+int64(len(bufs[0])) && !s.failed.Swap(true) {
		return 0, storage.ErrChanged
	}
	return copy(bufs[0], s.content[at:]), nil
}

func (s *slow) Close() error { return nil }

// file returns the object as a store opens it, but with only the given number of its first bytes.
func (s *slow) file(first int) storage.File {
	known := storage.Piece{Bytes: s.content[:min(first, len(s.content))]}
	return storage.File{Context: context.Background(), Object: storage.Remote(s, int64(len(s.content)), known)}
}

// readRegion reads as one thread of a job does. An empty span means all.
func readRegion(f storage.File, columns, rows chunkrows.Span) ([]byte, error) {
	defer f.Close()
	r, err := Open(f, "picture", Options{Request: Request{MaxPixels: 1 << 30}, Page: 1})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	in, how := r.Info(), r.Reading()
	if columns.Hi == 0 {
		columns, rows = chunkrows.Span{Hi: in.Width}, chunkrows.Span{Hi: in.Height}
	}
	read := r.ReadRows
	if how.Chunks.Any() {
		c := r.Cache([]chunkrows.Span{rows}, columns, 0)
		defer c.Close(fs.ErrClosed)
		read = c.Reader([]chunkrows.Span{rows})
	}
	size := (columns.Hi - columns.Lo) * in.PixelBytes()
	all := make([]byte, size*(rows.Hi-rows.Lo))
	for y, row := range slices.Collect(slices.Chunk(all, size)) {
		if err := read(rows.Lo+y, [][]byte{row}); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// A remote file gives the pixels of a local one, and a failed read is never taken for damage.
func TestRemoteFiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for _, f := range fixtures(t) {
		content, err := os.ReadFile(f.path())
		if err != nil {
			t.Fatal(err)
		}
		if name, _ := Recognise(openFile(t, f.path()).source.Describe().File.File, Options{}); Named(name).Reads.NeedsProgram() && testing.Short() {
			continue
		}
		want := readAll(t, openFile(t, f.path())).data
		synctest.Test(t, func(t *testing.T) {
			s := &slow{content: content}
			if got, err := readRegion(s.file(64<<10), chunkrows.Span{}, chunkrows.Span{}); err != nil || !bytes.Equal(got, want) || s.requests.Load() > 2 {
				t.Errorf("%s: same pixels: %v, %d requests, %v", f.Image, bytes.Equal(got, want), s.requests.Load(), err)
			}
			s = &slow{content: content, bad: 1 + rng.Int64N(int64(len(content)-1))}
			got, err := readRegion(s.file(int(s.bad)), chunkrows.Span{}, chunkrows.Span{})
			if err == nil && !bytes.Equal(got, want) || err != nil && !errors.Is(err, storage.ErrChanged) {
				t.Errorf("%s with a failure at byte %d: %v", f.Image, s.bad, err)
			}
		})
	}
}

func TestRoundTrips(t *testing.T) {
	const width, height = 17000, 700
	noise := make([]byte, width*height)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, c := range map[string]struct {
		Output
		crops bool
	}{
		"rows":         {Output{Format: "pgm"}, true},
		"rows upwards": {Output{Format: "bmp"}, false},
		"tiles":        {Output{Format: "tiff", Tiling: Tiling{Block: 256}}, true},
		"stream":       {Output{Format: "png"}, false},
	} {
		c.Width, c.Height, c.Channels = width, height, 1
		content := written(t, c.Output, noise)
		synctest.Test(t, func(t *testing.T) {
			s, began := &slow{content: content}, time.Now()
			got, err := readRegion(s.file(64<<10), chunkrows.Span{}, chunkrows.Span{})
			trips := time.Since(began) / time.Second
			if err != nil || !bytes.Equal(got, noise) || s.bytes.Load() > int64(len(content)) || trips > 7 || s.requests.Load() > 20 {
				t.Errorf("%s: %d requests in %d round trips, for %d of %d bytes: %v", name, s.requests.Load(), trips, s.bytes.Load(), len(content), err)
			}
			if !c.crops {
				return
			}
			s = &slow{content: content}
			got, err = readRegion(s.file(64<<10), chunkrows.Span{Lo: 16000, Hi: 16500}, chunkrows.Span{Lo: 200, Hi: 300})
			if err != nil || !bytes.Equal(got[:500], noise[200*width+16000:][:500]) || s.requests.Load() > 4 || s.bytes.Load() > 100*width {
				t.Errorf("crop of %s: %d requests for %d bytes: %v", name, s.requests.Load(), s.bytes.Load(), err)
			}
		})
	}
}

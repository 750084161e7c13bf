package tiles

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

var errBroken = errors.New("broken")

// hooked is a file that calls a function before each read.
type hooked struct {
	storage.Object
	before func(ctx context.Context, at int64) error
}

func (h *hooked) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if err := h.before(ctx, at); err != nil {
		return 0, err
	}
	return h.Object.ReadAt(ctx, at, bufs...)
}

// questions returns all ways to look at an image and its labels. Each gives its final answer as a
// text.
func questions(t *testing.T, p *Image, l *Labels) []func() (string, error) {
	final := func(ask func() (*Tile, error)) func() (string, error) {
		return func() (string, error) {
			for {
				tile, err := ask()
				if err != nil {
					return "", err
				}
				if tile.Finished {
					return fmt.Sprint(tile.Ranges, string(tile.PNG)), nil
				}
			}
		}
	}
	if l != nil {
		return []func() (string, error){
			final(func() (*Tile, error) { return l.Tile(t.Context(), 1, 0, 1, 0, false) }),
			func() (string, error) { return l.At(t.Context(), 1, 3, 1) },
		}
	}
	return []func() (string, error){
		final(func() (*Tile, error) { return p.Tile(t.Context(), Look{}, 0, 1, 0) }),
		func() (string, error) {
			for {
				h, finished, err := p.Histogram(t.Context(), Look{})
				if err != nil {
					return "", err
				}
				if finished {
					return fmt.Sprint(h.Counts, h.Auto, *h.Peak), nil
				}
			}
		},
		func() (string, error) {
			values, err := p.Values(t.Context(), Look{}, 3, 1)
			return fmt.Sprint(values), err
		},
	}
}

// If a file cannot be read from some moment on, each answer is right or an error.
func TestFailedReadsShowNothingWrong(t *testing.T) {
	synctest.Test(t, testFailedReadsShowNothingWrong) // on its clock, no request stops waiting for an overview
}

func testFailedReadsShowNothingWrong(t *testing.T) {
	for name, c := range map[string]struct {
		raster.Output
		labels bool
	}{
		"halves":   {Output: raster.Output{Image: metadata.Image{Width: 600}, Format: "npy"}},
		"overview": {Output: raster.Output{Image: metadata.Image{Width: 1100}, Format: "npy"}},
		"stream":   {Output: raster.Output{Image: metadata.Image{Width: 600}, Format: "png"}},
		"labels":   {Output: raster.Output{Image: metadata.Image{Width: 600}, Format: "npy"}, labels: true},
	} {
		c.Height, c.Channels, c.Type = 2, 1, dtype.Uint16
		file := local.Of(written(t, c.Output, func(x, y, _ int) float64 { return float64(1000 + x/50 + y) }))
		under := blank(t, c.Width, c.Height)

		// answers lets all reads after the first ones fail, and reports whether there were any.
		answers := func(reads int64, check func(i int, answer string)) bool {
			var left atomic.Int64
			left.Store(reads)
			shown := config(&hooked{file, func(context.Context, int64) error {
				if left.Add(-1) < 0 {
					return errBroken
				}
				return nil
			}})
			var l *Labels
			var p *Image
			var err error
			if !c.labels {
				p, err = Open(t.Context(), shown)
			} else if l, err = under.OpenLabels(t.Context(), shown); err == nil {
				p = l.Image
			}
			if err != nil {
				return left.Load() < 0
			}
			defer p.Close()
			p.cache.DeleteFunc(func(key) bool { return true })
			p.cacheBytes = 0 // so that each answer reads the file
			for i, ask := range questions(t, p, l) {
				if answer, err := ask(); err == nil {
					check(i, answer)
				}
			}
			return left.Load() < 0
		}
		var want []string
		answers(1<<30, func(_ int, answer string) { want = append(want, answer) })
		if len(want) < 2 {
			t.Fatalf("%s: only %d answers without any failure", name, len(want))
		}
		for reads, failed := int64(0), true; failed; reads++ {
			failed = answers(reads, func(i int, answer string) {
				if answer != want[i] {
					t.Errorf("%s: answer %d is wrong after %d reads: %.80q", name, i, reads, answer)
				}
			})
		}
	}
}

// switched is an image of 16 bits whose file fails or hangs on demand. Its second page is not open
// yet.
type switched struct {
	*Image
	broken atomic.Bool
	gate   chan struct{} // reads of the second page's samples wait until it is closed
}

// second is the Look at the second page, and top its smallest level, which is an overview.
var second = Look{Page: 2}

const top = 2

func newSwitched(t *testing.T) *switched {
	const width, height, header = 1100, 4, 128
	file := fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n", "{'descr': '<u2', 'fortran_order': False, 'shape': (2, 4, 1100), }")
	for i := range 2 * height * width {
		file = append(file, byte(i%width/400), 1)
	}
	path := t.TempDir() + "/in"
	must(t, os.WriteFile(path, file, 0o600))
	f, err := os.Open(path)
	must(t, err)
	t.Cleanup(func() { f.Close() })

	s := &switched{gate: make(chan struct{})}
	c := config(&hooked{local.Of(f), func(ctx context.Context, at int64) error {
		if s.broken.Load() {
			return errBroken
		}
		if at < header+2*height*width {
			return nil
		}
		select {
		case <-s.gate:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}})
	c.Read.Axes = "zyx"
	s.Image = opened(t, c)
	return s
}

// What a user sees while an overview is made is marked as unfinished, and is not remembered.
func TestUnfinishedOverview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSwitched(t)
		if tile, err := p.Tile(t.Context(), second, top, 0, 0); err != nil || tile.Finished || tile.PNG != nil {
			t.Errorf("the first tile is %+v: %v", tile, err)
		}
		if h, finished, err := p.Histogram(t.Context(), second); err != nil || finished || h.Peak != nil {
			t.Errorf("the first histogram is %+v: %v", h, err)
		}
		close(p.gate)
		if tile, _ := finished(t, p.Image, second, top, 0, 0); tile.Ranges[0] != (display.Range{256, 258}) {
			t.Errorf("the final range is %v", tile.Ranges)
		}
	})
}

func TestFailedOverview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSwitched(t)
		close(p.gate)
		_, err := p.Describe(second)
		must(t, err)
		p.broken.Store(true)
		if _, err := p.Tile(t.Context(), second, top, 0, 0); !errors.Is(err, errBroken) {
			t.Errorf("the tile: %v", err)
		}
		if _, _, err := p.Histogram(t.Context(), second); !errors.Is(err, errBroken) {
			t.Errorf("the histogram: %v", err)
		}
	})
}

func TestOverviewThatCannotBeWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSwitched(t)
		_, err := p.Tile(t.Context(), second, top, 0, 0)
		must(t, err)
		p.planes[0].top().file.Descriptor().Close()
		close(p.gate)
		if tile, err := p.Tile(t.Context(), second, top, 0, 0); err == nil {
			t.Errorf("the tile is %+v", tile)
		}

		p.planes[1].top().file.Descriptor().Close()
		if tile, err := p.Tile(t.Context(), Look{Page: 1}, top, 0, 0); err == nil {
			t.Errorf("an overview that cannot be read gives %+v", tile)
		}
	})
}

func TestClosedPlaneAsksForANewRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSwitched(t)
		go func() {
			synctest.Wait()
			p.Close()
		}()
		if _, err := p.Tile(t.Context(), second, top, 0, 0); !errors.Is(err, ErrLater) {
			t.Errorf("while the image is closed: %v", err)
		}
		if _, err := p.Describe(Look{}); !errors.Is(err, context.Canceled) {
			t.Errorf("after the image was closed: %v", err)
		}
	})
}

func TestOverviewLargerThanTheDisk(t *testing.T) {
	l := &level{plane: &plane{owner: &Image{Config: Config{Scratch: scratch.In(t.TempDir())}}}}
	l.overview = &overview{levels: []*level{l}, bytes: 1 << 62}
	err := l.overview.createFiles()
	defer l.file.Close()
	if disk, _ := platform.DiskOf(l.file.Descriptor()); disk.Size == 0 {
		testsample.Skip(t, "the size of the disk is unknown")
	}
	if !errors.As(err, new(*DiskError)) {
		t.Error(err)
	}
}

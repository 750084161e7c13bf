package view

import (
	"context"
	"errors"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

var errInjected = errors.New("injected")

var tileGrid = chunkrows.Grid{Width: 4, Height: 2}

// ramp returns a page whose samples count up from a number, and wrap at a prime.
func ramp(width, height, first int) page {
	p := page{height: height}
	for i := range width * height {
		p.values = append(p.values, float64((first+i)%251))
	}
	return p
}

// Whichever call under a view fails, the view returns that error, and leaves no source open. It may
// do without a source that it cannot open, if the samples are right.
func TestEachFailureUnderAView(t *testing.T) {
	type opener = func(w *watched) (source.Source, error)
	o := source.Request{Depth: samples.Keep, Limits: source.Limits{Scratch: scratch.InMemory}}
	check := func(name string, from source.Planes, open opener) {
		want := must(valuesOf(open(watch(from))))
		for failing := int64(1); ; failing++ {
			var calls atomic.Int64
			w := watch(from)
			w.before = func() error {
				if calls.Add(1) == failing {
					return errInjected
				}
				return nil
			}
			got, err := valuesOf(open(w))
			if !errors.Is(err, errInjected) && (err != nil || w.readFailed.Load() || !slices.Equal(got, want)) {
				t.Errorf("%s, failure of call %d: %v, %v", name, failing, got, err)
			}
			if n := w.open.Load(); n != 0 {
				t.Errorf("%s, failure of call %d: %d sources stay open", name, failing, n)
			}
			if calls.Load() < failing {
				return
			}
		}
	}
	over := func(view func(source.Source) source.Source) opener {
		return func(w *watched) (source.Source, error) {
			s, err := w.Open(0, o)
			if err != nil {
				return nil, err
			}
			return view(s), nil
		}
	}
	pages := func(axis string, cost source.Chunks) *book {
		b := along(axis, ramp(5, 4, 0), ramp(5, 4, 20), ramp(5, 4, 40))
		for i := range b.pages {
			b.pages[i].cost = cost
		}
		return b
	}
	tiles, stream := source.Chunks{Grid: tileGrid}, source.Chunks{FromTop: true}
	layers := newCube(source.Info{Image: metadata.Image{Width: 5, Height: 4, Channels: 1}}, 1, 4, 1, 2)
	for z, plane := range layers.planes {
		for i := range plane {
			plane[i] = byte(20*z + i)
		}
	}

	for kind, cost := range map[string]source.Chunks{"tiles": tiles, "stream": stream} {
		for _, orientation := range []int{3, 6} {
			check(fmt.Sprint(kind, " turned by ", orientation), pages("z", cost), over(func(s source.Source) source.Source {
				s.Describe().Orientation = orientation
				return Upright(s)
			}))
		}
		for _, filter := range []string{FilterNearest, FilterLinear} {
			check(kind+" aligned by "+filter, pages("z", cost), func(w *watched) (source.Source, error) {
				a := Alignment{Filter: filter, Budget: o.Budget(), Open: func(int) (source.Source, error) { return w.Open(0, o) }}
				if filter == FilterNearest {
					a.Budget.Memory, a.Reads = 1, 2 // so that cells go to the scratch file
				}
				return a.Onto(Grid{Width: 10, Height: 8})
			})
		}
		check(kind+" as a partner", pages("z", cost), over(func(s source.Source) source.Source {
			return WithPartners(must(ramp(5, 4, 9).open(o)), []string{"a"}, []source.Source{s})
		}))
	}
	check("a level with alpha added", pyramidOf(dtype.Uint8, nil), func(w *watched) (source.Source, error) {
		return Alignment{Budget: o.Budget(), Open: onMap(w)}.Onto(mapAt(5, 4, 0, 0, 2, 2))
	})
	check("mask", pages("z", tiles), over(Mask))
	check("sRGB", pages("z", tiles), over(func(s source.Source) source.Source {
		s.Describe().Meta.Colours = linearLight
		return must(SRGB(s))
	}))
	channels := pages("c", tiles)
	channels.pages[2].edit = scaledBy(2)
	check("channels", channels, func(w *watched) (source.Source, error) {
		return ChannelsAsBands(w, nil, nil).Open(0, source.Request{Unscale: true})
	})
	check("concatenation", pages("z", tiles), func(w *watched) (source.Source, error) {
		s, err := Concat([][]int{{0}, {1}}, func(planes []int) (source.Source, error) { return w.Open(planes[0], o) })
		return secondPlane{s}, err
	})
	check("windows", pages("z", tiles), func(w *watched) (source.Source, error) {
		windows := NewWindows([]image.Rectangle{image.Rect(0, 0, 5, 4)}, tileGrid)
		return windows.View(must(ramp(5, 4, 0).open(o)), func(plane int) (source.Source, error) { return w.Open(plane, o) }), nil
	})

	scenes := pages("z", tiles)
	scenes.Areas = []image.Rectangle{image.Rect(0, 0, 2, 2), image.Rect(1, 1, 3, 3), image.Rect(3, 0, 5, 3)}
	stacks := map[string]source.Planes{"pages": pages("z", tiles), "layers": layers, "scenes": scenes, "one page": along("z", row(1))}
	for kind, from := range stacks {
		for _, method := range []string{"first", "sum", "median"} {
			check(method+" of "+kind, from, func(w *watched) (source.Source, error) { return must(Project(w, method, "z")).Open(0, o) })
		}
		check("resliced "+kind, from, func(w *watched) (source.Source, error) {
			across := VoxelGrid{Size: [3]int{6, 4, 1}, On: metadata.Matrix{{0: 1}, {2: 1}, {1: 1}}}
			return reslice(w, across, FilterNearest, OutsideNodata).Open(0, o)
		})
	}

	for name, strip := range map[string]*source.Strip{
		"planes": nil, "strip": {Grid: tileGrid, Depth: 1, Down: 2}, "layers": {Grid: tileGrid, Depth: 2, Down: 2},
	} {
		check("joined "+name, layers, func(w *watched) (source.Source, error) {
			return stackOver(w, layers.in, strip).Join(must(layers.Open(0, o)), ChannelsOf(layers))
		})
	}
}

// secondPlane has two planes, and delivers only the second.
type secondPlane struct{ source.Source }

func (s secondPlane) Read(b source.Box) error {
	b.Planes = [][][]byte{nil, b.Rows()}
	return s.Source.Read(b)
}

// stackOver returns the Stack of planes that have one form.
func stackOver(w *watched, in source.Info, strip *source.Strip) Stack {
	o := source.Request{Depth: samples.Keep}
	return Stack{
		StackInfo: &source.StackInfo{Arrangement: w.Arranged(), Forms: []source.Form{{Info: in, Strip: strip}}},
		Plane:     func(n int) (source.Source, error) { return w.Open(n, o) },
		Layer:     func(planes []int) (source.Source, error) { return w.OpenLayer(planes, o) },
	}
}

// A scratch file that cannot be created, written or read fails the view that needs it.
func TestFailingScratchFiles(t *testing.T) {
	const side = 200
	name := filepath.Join(t.TempDir(), "scratch")
	opening := func(flag int) scratch.Maker {
		return func() (*os.File, error) { return os.OpenFile(name, os.O_CREATE|flag, 0o600) }
	}
	stream := ramp(side, side, 0)
	stream.cost.FromTop = true
	turned := func(orientation int) func(o source.Request) (source.Source, error) {
		return func(o source.Request) (source.Source, error) {
			s := must(stream.open(o))
			s.Describe().Orientation = orientation
			return Upright(s), nil
		}
	}
	for view, open := range map[string]func(source.Request) (source.Source, error){
		"upside down": turned(3),
		"rotated":     turned(6),
		"aligned": func(o source.Request) (source.Source, error) {
			a := Alignment{Budget: o.Budget(), Open: func(int) (source.Source, error) { return stream.open(o) }}
			return a.Onto(Grid{Width: side / 2, Height: side / 2})
		},
		"resliced": func(o source.Request) (source.Source, error) {
			swapped := VoxelGrid{Size: [3]int{9, 9, 1}, On: metadata.Matrix{{1: 1}, {0: 1}, {2: 1}}}
			v := reslice(along("z", stream), swapped, FilterNearest, OutsideZero)
			v.Bricks.Reserve = func(_ int64, create scratch.Maker) (*scratch.File, int64, error) {
				f, err := scratch.New(create)
				t.Cleanup(f.Close)
				return f, 0, err
			}
			return v.Open(0, o)
		},
	} {
		read := func(memory int64, create scratch.Maker) ([]float64, error) {
			return valuesOf(open(source.Request{Limits: source.Limits{Memory: memory, Scratch: create}}))
		}
		const little = 32_000
		if got, err := read(little, opening(os.O_RDWR)); err != nil || !slices.Equal(got, must(read(0, nil))) {
			t.Errorf("%s has other samples with a scratch file: %v", view, err)
		}
		for fault, create := range map[string]scratch.Maker{
			"creating": func() (*os.File, error) { return nil, errInjected },
			"writing":  opening(os.O_RDONLY),
			"reading":  opening(os.O_WRONLY),
		} {
			if _, err := read(little, create); !errors.As(err, new(*scratch.Error)) {
				t.Errorf("%s, failure of %s: %v", view, fault, err)
			}
		}
	}
}

// Views of many planes stop when the context of their file ends.
func TestCancelledViews(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p := row(1, 2).with(func(h *source.Header) { h.File.Context = ctx })
	from := along("z", p, p)
	begun := must(projectionOf(from, "max", asStored))
	pixels := source.BoxAt(0, 0, 1, [][]byte{make([]byte, 2)})
	must(0, begun.Read(pixels)) // its planes are now open

	cancel()
	if err := begun.Read(pixels); !errors.Is(err, context.Canceled) {
		t.Errorf("reading a projection: %v", err)
	}
	if _, err := projectionOf(from, "max", asStored); !errors.Is(err, context.Canceled) {
		t.Errorf("opening a projection: %v", err)
	}
	mirrored := reslice(from, alongRow(2, 1, -1), FilterNearest, OutsideZero)
	if _, err := valuesOf(mirrored.Open(0, asStored)); !errors.Is(err, context.Canceled) {
		t.Errorf("reading other voxels: %v", err)
	}
}

// A plane that could not be opened is tried again, and one that is in use stays open.
func TestRecentPlanes(t *testing.T) {
	w := watch(along("z", row(1)))
	planes := newRecent(1, func(n int) (source.Source, error) { return w.Open(n, asStored) })
	w.before = func() error { return errInjected }
	if _, _, err := planes.borrow(0); err != errInjected {
		t.Fatal(err)
	}

	w.before = func() error { return nil }
	_, first, err := planes.borrow(0)
	if err != nil {
		t.Fatal(err)
	}
	_, second, _ := planes.borrow(0)
	planes.close()
	for i, done := range []func(){first, second} {
		if n := w.open.Load(); n != 1 {
			t.Errorf("%d sources are open for %d users", n, 2-i)
		}
		done()
	}
	if w.open.Load() != 0 {
		t.Error("the source stays open")
	}
}

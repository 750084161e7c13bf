package raster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/npy"
	"halorun/internal/codec/samples"
	"halorun/internal/codec/zarr"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
)

// ByReader is the name of the format of all files that Options.Reader opens.
const ByReader = "reader"

// readerFormat is not registered, since no file is recognised as one of it.
func readerFormat() *Format {
	return &Format{Name: ByReader, Title: "Python reader", Reads: Decoding{
		Code: Code{Codec: "halorun/reader"}, Bands: true, Scale: true, Becomes: "tiff", explains: true,
		parse: parseLoaded, describe: describeLoaded,
		stack: func(f file, o Options) (planeSource, error) { return load(f, o) },
	}}
}

// loaded is the layerSource of an array that a worker.Reader has opened.
type loaded struct {
	Arrangement
	*worker.Array
	file    file
	reader  *worker.Reader
	ctx     context.Context
	name    string      // of the file
	axes    string      // a letter for each dimension; those that are not in tczyx have the length 1
	unused  notice.List // about levels
	misread notice.List // about how the shape was read
}

// load opens a file with Options.Reader.
func load(f file, o Options) (*loaded, error) {
	info, err := f.in.Stat()
	if err != nil {
		return nil, err
	}
	l := &loaded{file: f, reader: o.Reader, ctx: cmp.Or(f.in.Context, context.Background()), name: fullName(info.Name)}
	if err := checkSameFile(l.ctx, f.in, info.Name); err != nil {
		return nil, err
	}
	if l.Array, err = l.reader.Open(l.ctx, l.name); err != nil {
		return nil, err
	}
	if err := l.nameAxes(o); err != nil {
		return nil, err
	}
	l.dropOddLevels()
	return l, l.arrange(o)
}

// checkSameFile returns an error unless a library that opens a name gets the given file, which may be that of another host.
func checkSameFile(ctx context.Context, in storage.File, name string) error {
	if storage.IsAddress(name) {
		return nil
	}
	host, _ := os.Hostname() // only the message needs it
	own, err := local.Open(ctx, name)
	if err != nil {
		return fmt.Errorf("option reader needs the file at this path on every host, but %s cannot open it", host)
	}
	defer own.Close()
	here, err := storage.Identify(own, []byte(ByReader))
	wanted, failed := storage.Identify(in, []byte(ByReader))
	if err == nil && failed == nil && (here.Size != wanted.Size || !bytes.Equal(here.Sample, wanted.Sample)) {
		return fmt.Errorf("option reader needs the file at this path on every host, but %s has another one there", host)
	}
	return cmp.Or(err, failed)
}

// nameAxes takes the axes from Options.Axes, from the array, or else from the rules of .npy.
func (l *loaded) nameAxes(o Options) error {
	shape := l.Levels[0].Shape
	text := npy.ShapeText(shape)
	if slices.ContainsFunc(shape, func(n int) bool { return n < 1 || n > maxSide }) {
		return fmt.Errorf("the reader's shape is %s; each dimension must be from 1 to %d", text, maxSide)
	}
	l.axes = cmp.Or(o.Axes, l.Axes)
	if l.axes == "" {
		a := npy.Header{Shape: shape}
		if _, _, _, err := a.Size(len(o.Bands) > 0); err != nil {
			return errors.New(strings.Replace(err.Error(), ".npy ", "", 1))
		}
		l.axes = strings.Repeat("?", len(shape)-len(a.Shape)) + "yxc"[:len(a.Shape)]
		l.misread = npy.Misreading(a.Shape, len(shape), "shape")
	}
	switch {
	case len(l.axes) == len(shape):
	case o.Axes != "":
		return option.Errorf("axes", " %s names %d dimensions, but the array has %d: its shape is %s", o.Axes, len(o.Axes), len(shape), text)
	default:
		return fmt.Errorf("the reader's axes %s do not fit its shape %s; give a letter for each dimension", l.axes, text)
	}
	if l.size(0, 'c') == 1 && l.size(0, 's') > 1 { // the samples of RGB
		l.axes = strings.NewReplacer("c", "?", "s", "c").Replace(l.axes)
	}
	for i, letter := range l.axes {
		known := strings.ContainsRune("tczyx", letter) && strings.IndexRune(l.axes, letter) == i
		if !known && shape[i] > 1 || !strings.Contains(l.axes, "y") || !strings.Contains(l.axes, "x") {
			return fmt.Errorf("the reader's shape %s has the axes %s; name y, x and any of t, c and z, each once, with option axes", text, l.axes)
		}
	}
	return nil
}

// size returns the length of an axis in a level.
func (l *loaded) size(level int, axis byte) int {
	i := strings.IndexByte(l.axes, axis)
	if i >= 0 {
		return l.Levels[level].Shape[i]
	}
	return 1
}

// chunk returns the length of a level's chunks along an axis.
func (l *loaded) chunk(level int, axis byte) int {
	i, chunks := strings.IndexByte(l.axes, axis), l.Levels[level].Chunks
	if i < 0 || chunks == nil {
		return 1
	}
	return min(chunks[i], l.size(level, axis))
}

// dropOddLevels keeps the first levels that shrink along y and x alone.
func (l *loaded) dropOddLevels() {
	for n := 1; n < len(l.Levels); n++ {
		shape, above := l.Levels[n].Shape, l.Levels[n-1].Shape
		fits := len(shape) == len(above)
		for i := 0; fits && i < len(shape); i++ {
			shrinks := l.axes[i] == 'y' || l.axes[i] == 'x'
			fits = shape[i] == above[i] || shrinks && shape[i] > 0 && shape[i] < above[i]
		}
		if !fits {
			l.Levels = l.Levels[:n]
			l.unused.Addf("the reader's levels from %d on are not used: each must be smaller than the one before, along y and x alone", n)
		}
	}
}

func (l *loaded) sizes() (all [][2]int) {
	for n := range l.Levels {
		all = append(all, [2]int{l.size(n, 'x'), l.size(n, 'y')})
	}
	return all
}

// arrange sets the Arrangement. Planes that share chunks are a layer.
func (l *loaded) arrange(o Options) error {
	depth, times := l.size(0, 'z'), l.size(0, 't')
	bands := l.size(0, 'c')
	if depth*times > maxArrayPlanes || bands > maxSamples {
		return fmt.Errorf("the reader's array has %d planes of %d bands; the limits are %d and %d", depth*times, bands, maxArrayPlanes, maxSamples)
	}
	for level := range l.Levels {
		if err := l.checkChunks(level); err != nil {
			return err
		}
	}
	planes := metadata.Planes{Z: l.axis('z'), T: l.axis('t'), Places: zarr.Places(depth, times)}
	l.Count, l.Alike, l.Series = depth*times, true, []metadata.Series{{Planes: planes}}
	level, _ := o.level(l.sizes(), 1) // parse reports the error
	deep, long := l.chunk(level, 'z'), l.chunk(level, 't')
	if deep*long == 1 {
		return nil
	}
	for _, at := range planes.Places {
		l.Layer = append(l.Layer, at.T/long*((depth-1)/deep+1)+at.Z/deep)
	}
	return nil
}

func (l *loaded) arrangement() *Arrangement { return &l.Arrangement }

func (l *loaded) parse(plane int, o Options, _ bool) (*header, error) {
	o.Page, o.parsed, o.Reader = plane+1, l, l.reader
	return l.file.parse(o)
}

// parseLoaded implements Decoding.parse.
func parseLoaded(src *io.SectionReader, o Options) (h *header, err error) {
	l, ok := o.parsed.(*loaded)
	if !ok {
		if l, err = load(file{readerFormat(), src, o.file}, o); err != nil {
			return nil, err
		}
	}
	if o.Page == 0 && l.Count > 1 || o.Page > l.Count {
		return nil, &PagesError{Pages: l.Count, Format: "array"}
	}
	plane := max(1, o.Page) - 1
	h = &header{orientation: 1, parsed: l, levels: l.sizes()}
	level, err := o.level(h.levels, h.orientation)
	if err != nil {
		return nil, err
	}
	if err := l.describe(h, level, plane); err != nil {
		return nil, err
	}
	if o.Level == AutoLevel {
		h.Full = h.levels[0]
	}
	h.deliver = func(s *samples.Step) error {
		r := l.cells(h, level, []int{plane}, s)
		read := func(x, y int, dst [][]byte) error { return r.read(x, y, [][][]byte{dst}) }
		h.setChunks(&chunks{Grid: r.Grid, read: read, work: r.work(), packed: true})
		h.decoded = r.decoded.Load
		return nil
	}
	return h, nil
}

func (l *loaded) layer(planes []int, o Options) (*layerReader, error) {
	h, err := l.parse(planes[0], o, true)
	if err != nil {
		return nil, err
	}
	level, _ := o.level(h.levels, h.orientation) // parse has checked it
	r := l.cells(h, level, planes, h.step)
	return &layerReader{Grid: r.Grid, read: r.read, work: r.work(), decoded: r.decoded.Load}, nil
}

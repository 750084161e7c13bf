package python

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/codec/npy"
	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/worker"
)

// Array has the planes of an array that a worker.Reader has opened.
type Array struct {
	source.Arrangement
	*worker.Array
	file    source.File
	reader  *worker.Reader
	ctx     context.Context
	name    string            // of the file
	axes    string            // a letter for each dimension; those that are not in tczyx have the length 1
	unused  notice.List       // about levels
	misread notice.List       // about how the shape was read
	window  *worker.Windowing // may be nil
}

// prepare finds the axes, the levels and the planes of what the reader has described.
func (l *Array) prepare(o source.Request) error {
	if err := l.nameAxes(o); err != nil {
		return err
	}
	l.dropOddLevels()
	return l.arrange(o)
}

// nameAxes takes the axes from Request.Axes, from the array, or else from the rules of .npy.
func (l *Array) nameAxes(o source.Request) error {
	shape := l.Levels[0].Shape
	text := npy.ShapeText(shape)
	if slices.ContainsFunc(shape, func(n int) bool { return n < 1 || n > source.MaxSide }) {
		return fmt.Errorf("the reader's shape is %s; each dimension must be from 1 to %d", text, source.MaxSide)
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
	if l.Size(0, 'c') == 1 && l.Size(0, 's') > 1 { // the samples of RGB
		l.axes = strings.NewReplacer("c", "?", "s", "c").Replace(l.axes)
	}
	for i, letter := range l.axes {
		known := strings.ContainsRune("tczyx", letter) && strings.IndexRune(l.axes, letter) == i
		if !known && shape[i] > 1 || !strings.Contains(l.axes, "y") || !strings.Contains(l.axes, "x") {
			return notice.Errorf("the reader's shape %s has the axes %s; name y, x and any of t, c and z, each once, with option axes", text, l.axes)
		}
	}
	return nil
}

// Size returns the length of an axis in a level.
func (l *Array) Size(level int, axis byte) int {
	i := strings.IndexByte(l.axes, axis)
	if i >= 0 {
		return l.Levels[level].Shape[i]
	}
	return 1
}

// Chunk returns the length of a level's chunks along an axis.
func (l *Array) Chunk(level int, axis byte) int {
	i, chunks := strings.IndexByte(l.axes, axis), l.Levels[level].Chunks
	if i < 0 || chunks == nil {
		return 1
	}
	return min(chunks[i], l.Size(level, axis))
}

// dropOddLevels keeps the first levels that shrink along y and x alone.
func (l *Array) dropOddLevels() {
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

// Sizes returns the width and height of each level.
func (l *Array) Sizes() (all [][2]int) {
	for n := range l.Levels {
		all = append(all, [2]int{l.Size(n, 'x'), l.Size(n, 'y')})
	}
	return all
}

// arrange sets the Arrangement. Planes that share chunks are a layer.
func (l *Array) arrange(o source.Request) error {
	depth, times := l.Size(0, 'z'), l.Size(0, 't')
	bands := l.Size(0, 'c')
	if depth*times > source.MaxArrayPlanes || bands > source.MaxSamples {
		return fmt.Errorf("the reader's array has %d planes of %d bands; the limits are %d and %d", depth*times, bands, source.MaxArrayPlanes, source.MaxSamples)
	}
	for level := range l.Levels {
		if err := l.checkChunks(level); err != nil {
			return err
		}
	}
	planes := metadata.Planes{Z: l.axis('z'), T: l.axis('t'), Places: zarr.Places(depth, times)}
	l.Count, l.Alike, l.Series = depth*times, true, []metadata.Series{{Planes: planes}}
	level, _ := o.LevelAmong(l.Sizes(), 1) // Open reports the error
	deep, long := l.Chunk(level, 'z'), l.Chunk(level, 't')
	if deep*long == 1 {
		return nil
	}
	for _, at := range planes.Places {
		l.Layer = append(l.Layer, at.T/long*((depth-1)/deep+1)+at.Z/deep)
	}
	return nil
}

// Header describes some planes of a layer.
func (l *Array) Header(planes []int, o source.Request) (*source.Header, error) {
	h := &source.Header{Orientation: 1, Levels: l.Sizes()}
	level, err := o.LevelAmong(h.Levels, h.Orientation)
	if err != nil {
		return nil, err
	}
	if o.Level == source.AutoLevel {
		h.Full = h.Levels[0]
	}
	h.Deliver = func(s *samples.Step) (source.Source, error) {
		h.Notices.Add(l.displayNotices(s, o)...)
		r := l.cells(h, level, planes, s)
		d := h.Decoder(source.Chunks{Grid: r.Grid, Work: r.work(), Packed: true, Shared: true}, r.read)
		d.Decoded = r.decoded.Load
		return d, nil
	}
	return h, l.describe(h, level, planes[0])
}

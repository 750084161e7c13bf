package raster

import (
	"context"
	"errors"
	"io"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
)

// A chain along z may leave one plane, which any format can hold. Ranks compute a stack only InChunks. So a format without
// chunks gets plain rows as its pieces, and Reorder encodes them. So it does for the frames of an animation.

// isLone reports whether the image is a plane of a stack, in a format of one plane.
func (o Output) isLone() bool { return o.Stacked && !o.Writes().Stacks() }

// lone returns the only plane of a stack as an ordinary image.
func (s *OutputStack) lone() (o Output, err error) {
	o = s.Forms[0]
	o.Stacked = false
	o.Meta, err = s.MetaOf(0)
	return o, err
}

// lonePlanes returns the cascade's planes for an output for which isLone is true.
func (o Output) lonePlanes() (*cascade.Planes, error) {
	s, planes := o.Stack, cascade.One(o.Chunks())
	if o.Animates() {
		if slices.ContainsFunc(s.Forms, func(f Output) bool { return f.Bounds() != o.Bounds() || f.Channels != o.Channels }) {
			return nil, errors.New("the frames of an animation must have the same size and bands; write TIFF, or name a folder as OUTPUT")
		}
		planes = cascade.NewPlanes(slices.Repeat(planes.Forms, len(s.Forms)), s.Form, s.Count, nil)
	}
	if planes.Folder == nil {
		planes.File = loneFile{s}
	}
	o.Stack, o.Stacked = nil, false
	return planes, o.Check()
}

// loneFile frames a file with the metadata of the plane that is left.
type loneFile struct{ *OutputStack }

func (f loneFile) Frame(sizes func(int) [][]uint32) (pyramid.Frame, error) {
	o, err := f.lone()
	if err != nil || !o.Tiled() {
		return pyramid.Frame{}, err
	}
	return o.Planes().File.Frame(sizes)
}

// encodeLone passes the file of the only plane, or of all frames, to write.
func encodeLone(ctx context.Context, stack Output, rows io.ReaderAt, write func([]byte) error) error {
	o, err := stack.Stack.lone()
	if err != nil {
		return err
	}
	if stack.Animates() {
		a, _ := stack.Played()
		return o.Writes().Animate(o, a, rows, &storage.Cursor{Context: ctx, Writer: appender{write: write}})
	}
	w := NewWriter(ctx, appender{write: write}, o, true)
	defer w.Abort()
	if err := w.Begin(); err != nil {
		return err
	}
	row := make([]byte, o.Width*o.PixelBytes())
	for y := range o.Height {
		if _, err := rows.ReadAt(row, int64(y*len(row))); err != nil {
			return err
		}
		if err := w.WriteRows(y, [][]byte{row}); err != nil {
			return err
		}
	}
	return w.Finish()
}

// appender is a stream for NewWriter, which calls only WriteAt.
type appender struct {
	storage.Writer
	write func([]byte) error
}

func (a appender) WriteAt(_ context.Context, _ int64, bufs ...[]byte) error {
	return a.write(slices.Concat(bufs...))
}

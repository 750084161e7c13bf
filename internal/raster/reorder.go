package raster

import (
	"context"
	"io"
	"math"

	"halorun/internal/codec/tiff"
	"halorun/internal/scratch"
)

// Reorders reports whether the encoded chunks (pieces) cannot simply follow each other in the file,
// as for a .npy with another order of axes. The image is then written InChunks to a scratch file,
// from which Reorder makes the result.
func (o Output) Reorders() bool {
	if o.isLone() || o.OutputKind().Join != nil {
		return !o.tiled()
	}
	if o.hasAxes() || o.isNIfTI() {
		return !o.array().InOrder()
	}
	return o.isHyperstack() && !o.tiled() && o.tiff().Compression == tiff.None
}

// Reorder lets collect write the frame and the pieces to a scratch file, and then passes the file to write, from its
// first byte to its last.
func (o Output) Reorder(ctx context.Context, collect func(io.WriterAt) error, write func([]byte) error) error {
	file, err := scratch.New(o.Scratch)
	if err != nil {
		return err
	}
	defer file.Close()
	if join := o.OutputKind().Join; join != nil {
		return join(ctx, o, file, collect, write)
	}
	if err := collect(file); err != nil {
		return err
	}
	if o.isLone() {
		return encodeLone(ctx, o, file, write)
	}
	if o.isTIFF() {
		size, err := file.Descriptor().Seek(0, io.SeekEnd)
		if err != nil {
			return err
		}
		return o.Chunks().Container.(*tiff.Strips).Reorder(io.NewSectionReader(file, 0, size), o.Stack.Count, write)
	}
	a := o.array()
	header := a.Header()
	body := io.NewSectionReader(file, int64(len(header)), math.MaxInt64)
	if o.isNIfTI() {
		header = o.niftiHeader().Bytes()
	}
	if err := write(o.packed(header)); err != nil {
		return err
	}
	return a.Reorder(body, func(b []byte) error { return write(o.packed(zeroed(o, b)[0])) })
}

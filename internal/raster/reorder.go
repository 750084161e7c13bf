package raster

import (
	"context"
	"io"

	"halorun/internal/scratch"
)

// Reorders reports whether the encoded chunks (pieces) cannot simply follow each other in the file,
// as for a .npy with another order of axes. The image is then written InChunks to a scratch file,
// from which Reorder makes the result.
func (o Output) Reorders() bool {
	if o.isLone() || o.OutputKind().Join != nil {
		return !o.Tiled()
	}
	reorder := o.Writes().Reorder
	return reorder != nil && !o.Tiled() && reorder(o) != nil
}

// Reordering passes a file to write, from its first byte to its last. It gets the frame and the
// pieces in the order of pyramid.Framer.
type Reordering func(pieces *io.SectionReader, write func([]byte) error) error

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
	size, err := file.Descriptor().Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	return o.Writes().Reorder(o)(io.NewSectionReader(file, 0, size), write)
}

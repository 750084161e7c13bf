package raster

import (
	"context"
	"errors"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster/cascade"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// ChunksBudget is the memory in which the Writer of a picture InChunks keeps encoded chunks and fragments.
const ChunksBudget = 32 << 20

// chunkWriter is the Writer of a picture InChunks. It writes everything at the end, from the first byte on.
type chunkWriter struct {
	to    *storage.Cursor
	all   *cascade.Cascade
	lane  *cascade.Lane
	order inOrder
}

func newChunkWriter(o Output, to *storage.Cursor) *chunkWriter {
	if o.Scratch == nil {
		o.Scratch = scratch.In("")
	}
	c := cascade.New(o.Chunks(), ChunksBudget, o.Scratch)
	c.Follow(c.Missing(nil))
	return &chunkWriter{to, c, c.NewLane(c.ChunkRowBytes()), inOrder{height: o.Height}}
}

func (w *chunkWriter) Direct() bool { return false }
func (w *chunkWriter) Begin() error { return nil }
func (w *chunkWriter) Abort()       { w.all.Close() }

func (w *chunkWriter) WriteRows(y int, rows [][]byte) error {
	err := w.order.accept(y, len(rows))
	if err == nil {
		_, err = w.lane.Put(w.to.Context, y, rows)
	}
	return err
}

func (w *chunkWriter) Finish() error {
	defer w.all.Close()
	if err := w.order.complete(); err != nil {
		return err
	}
	if folder, ok := w.all.Container.(pyramid.Folder); ok {
		return w.writeFolder(folder)
	}
	write := func(b []byte) error {
		_, err := w.to.Write(b)
		return err
	}
	header, err := w.all.Header(w.all.Sizes)
	if err == nil {
		err = write(header)
	}
	for _, row := range w.all.InFileOrder() {
		if err == nil {
			err = w.all.Bytes(row, write)
		}
	}
	return err
}

func (w *chunkWriter) writeFolder(f pyramid.Folder) error {
	put := func(name string, content []byte) error { return Put(w.to.Context, w.to.Writer, name, content) }
	for b := range w.all.All() {
		if err := w.all.Files(b, put); err != nil {
			return err
		}
	}
	return PutMetadata(w.to.Context, w.to.Writer, f)
}

var errNoFolder = errors.New("the result is a folder, which cannot be written to a stream or a file")

// PutMetadata completes a picture that is a folder, after all its chunks were Put.
func PutMetadata(ctx context.Context, w storage.Writer, f pyramid.Folder) error {
	folder, ok := w.(storage.FolderWriter)
	if !ok {
		return errNoFolder
	}
	files, err := f.Metadata(func(name string) ([]byte, error) { return folder.Get(ctx, name) })
	for i := 0; err == nil && i < len(files); i++ {
		err = folder.Put(ctx, files[i].Name, files[i].Content)
	}
	return err
}

// Put writes a file of a picture that is a folder.
func Put(ctx context.Context, w storage.Writer, name string, content []byte) error {
	folder, ok := w.(storage.FolderWriter)
	if !ok {
		return errNoFolder
	}
	return folder.Put(ctx, name, content)
}

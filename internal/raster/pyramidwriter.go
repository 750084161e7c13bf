package raster

import (
	"context"
	"errors"
	"io"

	"halorun/internal/codec/pyramid"
	"halorun/internal/notice"
	"halorun/internal/raster/cascade"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// ChunksBudget is the memory in which the Writer of an image InChunks keeps encoded chunks and fragments.
const ChunksBudget = 32 << 20

// chunkWriter is the Writer of an image InChunks. It writes everything at the end, from the first byte on.
type chunkWriter struct {
	out     Output
	to      *storage.Cursor
	all     *cascade.Cascade
	thread  *cascade.Thread
	notices notice.List // of the Frame
}

func newChunkWriter(o Output, to *storage.Cursor) *chunkWriter {
	if o.Scratch == nil {
		o.Scratch = scratch.In("")
	}
	if o.Section > 0 {
		o = o.InSections(0) // it gets whole rows
	}
	c := cascade.New(o.Planes(), ChunksBudget, o.Scratch)
	c.Follow(c.Missing(nil))
	return &chunkWriter{out: o, to: to, all: c, thread: c.NewThread(c.ChunkRowBytes())}
}

func (w *chunkWriter) Begin() error { return nil }
func (w *chunkWriter) Abort()       { w.all.Close() }

// WriteRows takes rows of one plane, numbered through all planes, as cascade.Thread.Put does.
func (w *chunkWriter) WriteRows(y int, rows [][]byte) error {
	plane := w.all.PlaneAt(y)
	_, err := w.thread.Put(w.to.Context, plane, y-w.all.Top(plane), rows)
	return err
}

func (w *chunkWriter) Finish() error {
	defer w.all.Close()
	if w.all.Folder != nil {
		return w.writeFolder()
	}
	if !w.out.Reorders() {
		return w.writeFile(w.to)
	}
	return w.reorder(w.writeFile)
}

// reorder passes the pieces that write gives through Output.Reorder.
func (w *chunkWriter) reorder(write func(io.Writer) error) error {
	collect := func(to io.WriterAt) error { return write(io.NewOffsetWriter(to, 0)) }
	return w.out.Reorder(w.to.Context, collect, func(b []byte) error {
		_, err := w.to.Write(b)
		return err
	})
}

func (w *chunkWriter) writeFile(to io.Writer) error {
	write := func(b []byte) error {
		_, err := to.Write(b)
		return err
	}
	frame, err := w.all.Frame(w.all.Sizes)
	if err == nil {
		w.notices, err = frame.Notices, write(frame.Header)
	}
	for row := range w.all.All() {
		if err == nil {
			err = w.all.Bytes(row, write)
		}
	}
	if err != nil || len(frame.Trailer) == 0 {
		return err
	}
	return write(frame.Trailer)
}

// Notices returns what a Writer has for the user after Finish.
func Notices(w Writer) notice.List {
	if chunks, ok := w.(*chunkWriter); ok {
		return chunks.notices
	}
	return nil
}

func (w *chunkWriter) writeFolder() error {
	put := func(name string, content []byte) error { return Put(w.to.Context, w.to.Writer, name, content) }
	for b := range w.all.All() {
		if err := w.all.Files(b, put); err != nil {
			return err
		}
	}
	return PutMetadata(w.to.Context, w.to.Writer, w.all.Folder)
}

var errNoFolder = errors.New("the result is a folder, which cannot be written to a stream or a file")

// PutMetadata completes an image that is a folder, after all its chunks were Put.
func PutMetadata(ctx context.Context, w storage.Writer, f pyramid.Files) error {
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

// Put writes a file of an image that is a folder.
func Put(ctx context.Context, w storage.Writer, name string, content []byte) error {
	folder, ok := w.(storage.FolderWriter)
	if !ok {
		return errNoFolder
	}
	return folder.Put(ctx, name, content)
}

package folder

import (
	"context"
	"fmt"
	"io"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// openInput opens a picture's file, or a copy of it from the Dispatcher.
func (l *lane) openInput(ctx context.Context, w *work) (err error) {
	if w.Links != nil {
		return l.openLinked(w)
	}
	if w.Store.IsRemote(w.In) {
		return l.openAddress(w)
	}
	w.file.Context = w.ctx
	if w.file.Object = l.openShared(ctx, w); w.file.Object != nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if l.peek(ctx, w) {
		return nil
	}
	w.file.Object, err = l.fetchFile(ctx, &report{Kind: askBytes, Entry: w.Entry})
	w.remote = err == nil
	return err
}

// openShared opens the Dispatcher's file if this host has access to the same file. Otherwise it
// returns nil.
func (l *lane) openShared(ctx context.Context, w *work) storage.Object {
	f, err := local.Open(ctx, w.In)
	if err != nil {
		return nil // the Dispatcher tells why, or sends the bytes
	}
	st, _ := f.Stat() // after an error, it is not the same
	equal := st.Device == w.Device && st.Inode == w.Inode
	if l.here && equal || !l.here && st.Size == w.Size && st.ModTime == w.ModTime && l.isSame(ctx, f, w) {
		return f.Object
	}
	f.Close()
	return nil
}

// isSame reports whether an open file is the Dispatcher's. One question serves the rest of a batch.
func (l *lane) isSame(ctx context.Context, f storage.File, w *work) bool {
	if l.proofs[w] == nil {
		batch, question := append([]*work{w}, w.later...), &report{Kind: askProof}
		for _, w := range batch {
			question.Inputs = append(question.Inputs, w.In)
		}
		o, err := l.ask(ctx, question)
		if err != nil || len(o.Proofs) != len(batch) {
			return false
		}
		l.proofs = make(map[*work]*storage.Identity)
		for i, w := range batch {
			l.proofs[w] = o.Proofs[i]
		}
	}
	theirs := l.proofs[w]
	delete(l.proofs, w)
	mine, err := storage.Identify(f, l.key)
	return err == nil && theirs != nil && mine.Same(*theirs)
}

// copied receives a file that the Dispatcher sends.
type copied struct {
	to   io.Writer
	size int64
	err  error
}

func (c *copied) write(piece []byte) {
	if c.err == nil {
		_, c.err = c.to.Write(piece)
	}
	c.size += int64(len(piece))
}

// fetchFile copies the file that a question asks for from the Dispatcher into a file in memory.
func (l *lane) fetchFile(ctx context.Context, question *report) (storage.Object, error) {
	f, err := scratch.NamedInMemory(question.Entry.In)
	if err != nil {
		return nil, err
	}
	if err := l.askFile(ctx, question, io.NewOffsetWriter(f, 0)); err != nil {
		f.Close()
		return nil, err
	}
	return local.Of(f), nil
}

// askFile sends a question, and writes the file that answers it. The record of the picture names the input.
func (l *lane) askFile(ctx context.Context, question *report, to io.Writer) error {
	c := &copied{to: to}
	o, err := l.askInto(ctx, question, c)
	switch {
	case err != nil:
	case o.File.Error != "":
		err = &raster.InputError{Err: &remoteError{o.File}}
	case c.err != nil:
		err = fmt.Errorf("copy a file into memory: %w", c.err)
	case c.size != o.File.Size:
		err = &raster.InputError{Err: errChanged}
	}
	return err
}

// remoteError is an error that the Dispatcher sent as text.
type remoteError struct{ announcement }

func (e *remoteError) Error() string { return e.announcement.Error }

// sendOutput sends an output to the Dispatcher, which commits and records it.
func (l *lane) sendOutput(ctx context.Context, out *pending, r *Record) error {
	st, err := out.file.Stat(ctx)
	if err != nil {
		return err
	}
	r.Bytes, r.Rank = st.Size, l.rank()
	l.at("gather")
	if err := send(ctx, l.link, &report{Kind: tellPut, Lane: l.number, Record: r}); err != nil {
		return err
	}
	l.meter.pictures.Add(1)
	return sendFile(ctx, l.link, l.number, storage.File{Context: ctx, Object: out.file.(storage.Object)}, st.Size)
}

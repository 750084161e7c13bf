package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/local"
)

func (fromHead) fetch(ctx context.Context, th *thread, w *work, _ *downloads) error {
	return th.fetchOne(ctx, w)
}

// open opens an image's file, or a copy of it from the Dispatcher.
func (fromHead) open(ctx context.Context, th *thread, w *work) (err error) {
	if w.Links != nil && !th.cutOff.Known() && w.Links.IsHere(w.ctx, w.Store) {
		return w.opened(w.Entry.Open(w.ctx))
	}
	if w.Links != nil { // the Dispatcher sends the files that this host lacks while they are read
		return w.opened(w.Links.Fetch(w.ctx, w.Store, *w.toHead()))
	}
	w.file.Context = w.ctx
	if w.file.Object = th.openShared(ctx, w); w.file.Object != nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if th.job.Read.Reader != nil || !w.StandsForInput() { // a reader reads only parts, or makes a copy on a disk
		return th.openInParts(w)
	}
	if th.peek(ctx, w) {
		return nil
	}
	w.file.Object, err = th.fetchInput(ctx, w)
	w.remote = err == nil
	return err
}

func noFile(context.Context, string) (storage.Object, error) { return nil, fs.ErrNotExist }

// openShared opens the Dispatcher's file if this host has access to the same file. Otherwise it
// returns nil.
func (th *thread) openShared(ctx context.Context, w *work) storage.Object {
	if th.cutOff.Known() {
		return nil
	}
	f, err := local.Open(ctx, w.In)
	if err != nil {
		th.noteMount(err)
		return nil // the Dispatcher tells why, or sends the bytes
	}
	st, _ := f.Stat() // after an error, it is not the same
	sameInode := st.Device == w.Device && st.Inode == w.Inode
	sameSizeAndTime := st.Size == w.Size && st.ModTime == w.ModTime
	if th.here && sameInode || !th.here && sameSizeAndTime && ((w.Source().IsPart() && st == th.same) || th.isSame(ctx, f, w)) {
		th.same = st
		return f.Object
	}
	f.Close()
	return nil
}

// noteMount takes an error in reading an input. After a fault of this host's mount, the Dispatcher
// sends all inputs.
func (th *thread) noteMount(err error) {
	if !th.here {
		th.cutOff.Note(err)
	}
}

// isSame reports whether an open file is the Dispatcher's. One question serves the rest of a batch.
func (th *thread) isSame(ctx context.Context, f storage.File, w *work) bool {
	if th.identities[w] == nil {
		batch := w.withLaterFiles()
		var names []string
		for _, w := range batch {
			names = append(names, w.In)
		}
		identities, err := w.head.Identify(ctx, th.key, names)
		if err != nil {
			return false
		}
		th.identities = make(map[*work]*storage.Identity)
		for i, w := range batch {
			th.identities[w] = identities[i]
		}
	}
	theirs := th.identities[w]
	delete(th.identities, w)
	mine, err := storage.Identify(f, th.key)
	th.noteMount(err)
	return err == nil && theirs != nil && mine.Same(*theirs)
}

// withLaterFiles returns the image, and the rest of its batch without further pages. A window
// of batch-images may be larger, so the result stays within batchImages and batchBytes.
func (w *work) withLaterFiles() []*work {
	all, bytes := []*work{w}, w.Size
	for _, other := range w.later[:min(len(w.later), batchImages-1)] {
		bytes += other.Size
		if other.StandsForInput() && bytes <= batchBytes {
			all = append(all, other)
		}
	}
	return all
}

// copiedFile is a copy that reports when its original was modified.
type copiedFile struct {
	*local.File
	modTime int64
}

func (c copiedFile) Stat(ctx context.Context) (storage.Info, error) {
	info, err := c.File.Stat(ctx)
	info.ModTime = c.modTime
	return info, err
}

// fetchInput copies an image's file into memory. Small files of a batch come in one answer.
func (th *thread) fetchInput(ctx context.Context, w *work) (storage.Object, error) {
	if th.copies[w] == nil && len(w.later) > 0 && w.Size <= head.WholeBytes {
		batch := w.withLaterFiles()
		var wanted []head.Wanted
		for _, w := range batch {
			wanted = append(wanted, head.Wanted{Name: w.In})
		}
		opened, err := w.head.OpenAll(ctx, nil, wanted...)
		if err != nil {
			return nil, err
		}
		th.copies = make(map[*work]*head.Opened)
		for i := range opened {
			th.copies[batch[i]] = &opened[i]
		}
	}

	c := th.copies[w]
	delete(th.copies, w) // a retry gets the file again
	if c == nil || c.Err != nil || int64(len(c.Start)) != c.Info.Size {
		return th.fetchFile(ctx, w, w.In)
	}
	return inMemory(w.In, func(to io.Writer) (int64, error) {
		_, err := to.Write(c.Start)
		return c.Info.ModTime, err
	})
}

// fetchFile copies a file of the Dispatcher into a file in memory. The record of the image names the input.
func (th *thread) fetchFile(ctx context.Context, w *work, name string) (storage.Object, error) {
	return inMemory(w.In, func(to io.Writer) (int64, error) { return w.head.Copy(ctx, name, to) })
}

// inMemory returns a file in memory with what fill writes.
func inMemory(name string, fill func(io.Writer) (modTime int64, err error)) (storage.Object, error) {
	f, err := platform.MemoryFile(name)
	if err != nil {
		return nil, err
	}
	modTime, err := fill(io.NewOffsetWriter(f, 0))
	switch {
	case err == nil:
		return copiedFile{local.Of(f), modTime}, nil
	case errors.Is(err, storage.ErrChanged):
		err = &raster.InputError{Err: errChanged}
	case errors.As(err, new(*head.Error)):
		err = &raster.InputError{Err: err}
	case errors.As(err, new(*fs.PathError)):
		err = fmt.Errorf("copy a file into memory: %w", err)
	}
	f.Close()
	return nil, err
}

// sendOutput gives an output to the Dispatcher, which commits and records it. A small one travels
// with its record, which sendOutput then returns to be reported.
func (th *thread) sendOutput(ctx context.Context, w *work, r *Record) (*Record, error) {
	r.Rank = th.rank()
	th.at("gather")
	if !th.job.durable() { // otherwise each output of a batch would wait for the sync of the one before it
		if r.output = w.out.outputBuffer.small(ctx); r.output != nil {
			th.meter.images.Add(1)
			return r, nil
		}
	}

	// w.head may have failed in reading ahead, after the image was computed. Writes take no answers from it.
	to, err := head.Dial(toHead{th.Member, w}).Write(ctx, "")
	if err == nil {
		err = w.out.outputBuffer.copyTo(ctx, to)
	}
	if err != nil {
		return nil, err
	}
	th.meter.images.Add(1)
	return nil, send(ctx, th.link, &report{Kind: tellPut, Thread: th.number, Record: r})
}

// toHead is the part of a member's link that is about the files of one image. Its store needs no Close, since
// the Dispatcher serves it for as long as the member has the image (servedfiles.go).
type toHead struct {
	member *Member
	work   *work
}

func (toHead) PieceBytes() int { return pieceBytes }

func (c toHead) Send(ctx context.Context, bufs ...[]byte) error {
	return sendFileMessage(ctx, c.member.link, c.work.N, bufs)
}

// Receive implements head.Conn. A cancelled image waits as well, since deliver waits for it.
func (c toHead) Receive(_ context.Context, use func([]byte)) error {
	defer since(&c.member.meter.asking, time.Now())
	select {
	case message := <-c.work.answers:
		use(message)
		c.work.answers <- nil
		return nil
	case <-c.member.quit:
		return context.Canceled
	}
}

// deliver lends a message to the image that has asked for it, and returns when the message is used.
func (m *Member) deliver(image int, message []byte) {
	m.mu.Lock()
	w := m.working[image]
	m.mu.Unlock()
	if w == nil {
		return
	}
	select {
	case w.answers <- message:
		<-w.answers
	case <-m.quit:
	}
}

package sink

import (
	"cmp"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"halorun/internal/byterange"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// together gives all members their places, and calls write on each. own is the member's draft, or nil if it
// cannot open the offered file. viaHead writes through the head, which returns when all members have written.
func (m *member) together(ctx context.Context, to *places, write func(_ context.Context, own, viaHead storage.FolderWriter) error) error {
	own, err := m.share(ctx, to)
	if err != nil {
		return err
	}
	tag := m.group.Tag()
	if m.group.IsHead() {
		g, ctx := errgroup.WithContext(ctx)
		for other := range m.group.Size() {
			if other != m.group.Head {
				g.Go(func() error { return head.Serve(ctx, m.group.Conn(other, tag), head.Draft(own)) })
			}
		}
		return group.WaitWith(g, func() error { return write(ctx, own, own) })
	}
	store := head.Dial(sending{m.group.Conn(m.group.Head, tag), m.Meter})
	viaHead, err := store.Write(ctx, m.File.Path)
	if err != nil {
		return err
	}
	if err := write(ctx, own, viaHead.(storage.FolderWriter)); err != nil {
		return err
	}
	if err := m.end(); err != nil {
		return err
	}
	return store.Close(ctx)
}

// share sends each member its places, and returns the draft if this member can write it directly.
func (m *member) share(ctx context.Context, to *places) (own storage.FolderWriter, err error) {
	defer m.Meter.Time(meter.Gather)()
	if err := m.scatter(ctx, to); err != nil {
		return nil, err
	}
	if m.group.IsHead() || m.join(to.Offer) {
		own = m.watched()
	}
	return own, m.group.Barrier(ctx) // writing changes the file's identity
}

// sending counts the time of sending to the head.
type sending struct {
	head.Conn
	meter *meter.Meter
}

func (s sending) Send(ctx context.Context, bufs ...[]byte) error {
	defer s.meter.Time(meter.Gather)()
	return s.Conn.Send(ctx, bufs...)
}

// watched is the open draft for writing pieces. The meter and the probe see its writes, and the end of an epoch does
// not interrupt them.
type watched struct {
	storage.Writer
	of *member
}

func (m *member) watched() watched { return watched{m.file, m} }

func (w watched) WriteAt(_ context.Context, at int64, bufs ...[]byte) error {
	for _, b := range bufs {
		if len(b) == 0 {
			continue
		}
		if wrote := w.of.Probe.Wrote; wrote != nil {
			wrote(byterange.Range{From: at, To: at + int64(len(b))})
		}
		if err := w.of.write(func() error { return w.Writer.WriteAt(w.of.Life, at, b) }); err != nil {
			return err
		}
		at += int64(len(b))
	}
	return nil
}

func (w watched) Put(_ context.Context, name string, content []byte) error {
	return w.of.write(func() error { return raster.Put(w.of.Life, w.Writer, name, content) })
}

func (watched) Get(context.Context, string) ([]byte, error) { return nil, errors.ErrUnsupported }

// unit returns the size of a write that suits file servers and the head.
func (m *member) unit() int64 { return cmp.Or(m.Probe.Unit, 1<<20) }

// unitWriter collects a member's pieces, which may be tiny, into aligned units.
type unitWriter struct {
	unit int64
	put  func(at int64, b []byte) error
	at   int64
	held []byte // buffered bytes that belong at the offset at; all lie in one unit
}

func (w *unitWriter) write(at int64, b []byte) (err error) {
	if at != w.at+int64(len(w.held)) {
		err, w.at = w.flush(), at
	}
	for len(b) > 0 && err == nil {
		budget := int(w.unit-w.at%w.unit) - len(w.held)
		n := min(len(b), budget)
		w.held, b = append(w.held, b[:n]...), b[n:]
		if n == budget {
			err = w.flush()
		}
	}
	return err
}

func (w *unitWriter) flush() (err error) {
	if len(w.held) > 0 {
		err = w.put(w.at, w.held)
	}
	w.at, w.held = w.at+int64(len(w.held)), w.held[:0]
	return err
}

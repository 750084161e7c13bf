package ranks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// fetchBytes is the memory of each lane for bytes of INPUT that were fetched without a prefetch.
const fetchBytes = 4 << 20

// fetches reports whether ranks that cannot open INPUT get its bytes from the head, instead of rows.
func (r *Rank) fetches() bool {
	return r.picture.Packed || r.picture.Direct && r.job.Input.Links != nil
}

// withInput runs work while the ranks that cannot open INPUT fetch its compressed bytes from the head.
func (r *Rank) withInput(ctx context.Context, work func(context.Context) error) error {
	tag := r.world.Tag()
	if r.world.IsHead() {
		g, ctx := errgroup.WithContext(ctx)
		for _, rank := range r.plan.Fetchers {
			c := &answering{Conn: group.Conn(r.world.World, rank, tag), stop: func() {}, begin: func() func() {
				r.probe.Step("scatter", 0)
				return r.meter.Time(meter.Read)
			}}
			g.Go(func() error { return serveInput(ctx, c, r.job.Input, r.source.file, r.inputBytes) })
		}
		return group.WaitWith(g, func() error { return work(ctx) })
	}
	if !slices.Contains(r.plan.Fetchers, r.world.Rank()) {
		return work(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	from := fetcher{in: r.job.Input, budget: r.plan.Lanes * fetchBytes, waited: &r.fetched, fail: cancel}
	var s *source
	f, err := from.open(ctx, group.Conn(r.world.World, r.job.Head, tag), r.inputBytes)
	if err == nil {
		s, err = r.job.readFrom(f)
	}
	if err == nil {
		r.setSource(s)
		err = work(ctx)
		r.setSource(nil)
	}
	if err = group.RootCause(context.Cause(ctx), err); err != nil {
		return err
	}
	return from.store.Close(ctx)
}

// serveInput offers a rank the files of INPUT, and no others. file is the open INPUT.
func serveInput(ctx context.Context, c head.Conn, in File, file storage.File, size int64) error {
	if in.Links != nil {
		return head.Serve(ctx, c, in.Links.Offer(in.store()))
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	o := watched{offered{file, size}, func(_ int, err error) {
		if err == io.EOF {
			err = ErrInputChanged
		}
		cancel(&raster.InputError{Name: in.Name, Err: err})
	}}
	return head.Serve(ctx, c, head.Inputs(func(context.Context, string) (storage.Object, error) { return o, nil }))
}

// offered is the head's open INPUT. Its reads keep the file's context, and it stays open.
type offered struct {
	file storage.File
	size int64
}

func (o offered) Stat(context.Context) (storage.Info, error) { return storage.Info{Size: o.size}, nil }
func (o offered) Close() error                               { return nil }

func (o offered) ReadAt(_ context.Context, at int64, bufs ...[]byte) (int, error) {
	return o.file.Object.ReadAt(o.file.Context, at, bufs...)
}

// answering is a connection that marks the time from each request to its answer.
type answering struct {
	head.Conn
	begin func() (stop func())
	stop  func()
}

func (a *answering) Receive(ctx context.Context, limit int) ([]byte, error) {
	request, err := a.Conn.Receive(ctx, limit)
	if len(request) > 0 {
		a.stop = a.begin()
	}
	return request, err
}

func (a *answering) Send(ctx context.Context, bufs ...[]byte) error {
	a.stop()
	a.stop = func() {}
	return a.Conn.Send(ctx, bufs...)
}

// fetcher opens INPUT in the head's store.
type fetcher struct {
	in     File
	budget int           // bytes for reading ahead
	waited *atomic.Int64 // gets the time of waiting for the head
	fail   func(error)   // ends the work, since a decoder may take a failed read for damage that it can forgive
	store  *head.Store   // set by open
}

func (f *fetcher) open(ctx context.Context, c head.Conn, size int64) (storage.File, error) {
	in := f.in
	if in.Links == nil {
		f.store = head.Dial(c)
		o := watched{f.store.OpenKnown(storage.Info{Size: size}), func(n int, err error) {
			f.fail(fmt.Errorf("fetch %d bytes of %s: %w", n, in.Name, err))
		}}
		return storage.File{Context: ctx, Object: timed{storage.ReadAhead(ctx, o, size, int64(f.budget)), f.waited}}, nil
	}
	f.store = head.Dial(timedConn{c, f.waited})
	file, err := in.Links.Fetch(ctx, in.store(), links.Head{Store: f.store, Room: f.budget, Fail: func(err error) {
		if errors.As(err, new(*links.ReadError)) {
			f.fail(&raster.InputError{Name: in.Name, Err: err})
		}
		f.fail(fmt.Errorf("fetch a file of %s: %w", in.Name, err)) // only the first cause counts
	}})
	if err != nil {
		return file, &raster.InputError{Name: in.Name, Err: err}
	}
	return file, nil
}

// watched reports each failed read of an object, with its size.
type watched struct {
	storage.Object
	failed func(size int, err error)
}

func (w watched) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := w.Object.ReadAt(ctx, at, bufs...)
	if err != nil {
		size := 0
		for _, b := range bufs {
			size += len(b)
		}
		w.failed(size, err)
	}
	return n, err
}

// timedConn adds up the time of waiting for messages.
type timedConn struct {
	head.Conn
	sum *atomic.Int64
}

func (t timedConn) Receive(ctx context.Context, limit int) ([]byte, error) {
	defer func(began time.Time) { t.sum.Add(int64(time.Since(began))) }(time.Now())
	return t.Conn.Receive(ctx, limit)
}

// timed adds up the time of an object's reads.
type timed struct {
	storage.Object
	sum *atomic.Int64
}

func (t timed) Unwrap() storage.Object { return t.Object }

func (t timed) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	defer func(began time.Time) { t.sum.Add(int64(time.Since(began))) }(time.Now())
	return t.Object.ReadAt(ctx, at, bufs...)
}

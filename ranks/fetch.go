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

// fetchBytes is the memory of each lane for bytes of INPUT that no storage.Prefetch holds.
const fetchBytes = 4 << 20

// fetches reports whether ranks that cannot open INPUT get its bytes from the head, instead of rows.
func (r *Rank) fetches() bool {
	return r.image.Stack != nil || r.picture.Packed || r.picture.Direct && r.job.Input.Links != nil
}

// withInput runs work while the ranks that cannot open INPUT fetch its compressed bytes from the head.
func (r *Rank) withInput(ctx context.Context, work func(context.Context) error) error {
	tag, work := r.world.Tag(), r.onPlane(work)
	if r.world.IsHead() {
		g, ctx := errgroup.WithContext(ctx)
		for _, rank := range r.plan.Fetchers {
			g.Go(func() error { return r.serveInput(ctx, r.world.Conn(rank, tag)) })
		}
		return group.WaitWith(g, func() error { return work(ctx) })
	}
	if !slices.Contains(r.plan.Fetchers, r.world.Rank()) {
		return work(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var s *source
	store, f, err := r.fetchInput(ctx, r.world.Conn(r.job.Head, tag), cancel)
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
	return store.Close(ctx)
}

// serveInput offers a rank the files of INPUT, and no others.
func (r *Rank) serveInput(ctx context.Context, c head.Conn) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	in := r.job.Input
	return head.Serve(ctx, c, head.Inputs(func(ctx context.Context, name string) (o storage.Object, err error) {
		r.probe.Step("scatter", 0)
		defer r.meter.Time(meter.Read)()
		o = offered{r.source.file, r.inputBytes, func(err error) { cancel(&raster.InputError{Name: in.Name, Err: err}) }}
		if in.Links != nil {
			o, err = in.Links.Offer(in.store()).Open(ctx, name)
		}
		return observed{o, func(_ int, took time.Duration, _ error) { r.meter.Add(meter.Read, took) }}, err
	}))
}

// offered is the head's open INPUT. Its reads keep the file's context, and it stays open.
type offered struct {
	file storage.File
	size int64
	fail func(error)
}

func (o offered) Stat(context.Context) (storage.Info, error) { return storage.Info{Size: o.size}, nil }
func (o offered) Close() error                               { return nil }

func (o offered) ReadAt(_ context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := o.file.Object.ReadAt(o.file.Context, at, bufs...)
	if err == io.EOF {
		err = ErrInputChanged
	}
	if err != nil {
		o.fail(err)
	}
	return n, err
}

// fetchInput opens INPUT in the head's store. A failed read calls fail, since a decoder may take it for damage that it
// can forgive.
func (r *Rank) fetchInput(ctx context.Context, c head.Conn, fail func(error)) (*head.Store, storage.File, error) {
	in, budget := r.job.Input, r.plan.Lanes*fetchBytes
	if in.Links == nil {
		store := head.Dial(c)
		requests := observed{store.OpenKnown(storage.Info{Size: r.inputBytes}), func(size int, _ time.Duration, err error) {
			if err != nil {
				fail(fmt.Errorf("fetch %d bytes of %s: %w", size, in.Name, err))
			}
		}}
		ahead := storage.ReadAhead(ctx, requests, r.inputBytes, int64(budget))
		reads := observed{ahead, func(_ int, took time.Duration, _ error) { r.fetched.Add(int64(took)) }}
		return store, storage.File{Context: ctx, Object: reads}, nil
	}
	store := head.Dial(timedConn{c, &r.fetched})
	f, err := in.Links.Fetch(ctx, in.store(), links.Head{Store: store, Room: budget, Fail: func(err error) {
		if errors.As(err, new(*links.ReadError)) {
			fail(&raster.InputError{Name: in.Name, Err: err})
		}
		fail(fmt.Errorf("fetch a file of %s: %w", in.Name, err)) // only the first cause counts
	}})
	if err != nil {
		err = &raster.InputError{Name: in.Name, Err: err}
	}
	return store, f, err
}

// observed reports each read of an object.
type observed struct {
	storage.Object
	report func(size int, took time.Duration, err error)
}

func (o observed) Unwrap() storage.Object { return o.Object }

func (o observed) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	began, size := time.Now(), 0
	for _, b := range bufs {
		size += len(b)
	}
	n, err := o.Object.ReadAt(ctx, at, bufs...)
	o.report(size, time.Since(began), err)
	return n, err
}

// timedConn adds up the time of waiting for messages.
type timedConn struct {
	head.Conn
	sum *atomic.Int64
}

func (t timedConn) Receive(ctx context.Context, use func([]byte)) error {
	defer func(began time.Time) { t.sum.Add(int64(time.Since(began))) }(time.Now())
	return t.Conn.Receive(ctx, use)
}

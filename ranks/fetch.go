package ranks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// fetchBytes is the memory of each thread for bytes of INPUT that no storage.Prefetch holds.
// A head.Recent keeps up to as many for the next plan.
const fetchBytes = 4 << 20

// share runs work while the ranks that cannot open INPUT fetch its compressed bytes from the head.
func (i *input) share(ctx context.Context, fetchers []int, work func(context.Context) error) error {
	tag, openedTag := i.world.Tag(), i.world.Tag()
	if i.world.IsHead() {
		g, ctx := errgroup.WithContext(ctx)
		whole := i.reader() // work may replace it by that of a plane
		for _, rank := range fetchers {
			g.Go(func() error { return i.serveInput(ctx, i.world.Conn(rank, tag), whole) })
		}
		return group.WaitWith(g, func() error {
			i.awaitHeaders(ctx, fetchers, openedTag)
			return work(ctx)
		})
	}
	if !slices.Contains(fetchers, i.world.Rank()) {
		return work(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var s *source
	from := i.dialHead(i.world.Conn(i.job.Head, tag), cancel)
	f, err := i.fetchInput(ctx, from, cancel)
	if err == nil {
		s, err = i.job.readFrom(f, &from)
	}
	if err == nil {
		i.setSource(s)
		if err = i.world.Send(ctx, i.job.Head, openedTag); err == nil {
			err = work(ctx)
		}
		i.setSource(nil)
	}
	if err = group.RootCause(context.Cause(ctx), err); err != nil {
		return err
	}
	return from.Store.Close(ctx)
}

// awaitHeaders gives the fetchers a moment to open INPUT. That takes several round trips, and each is
// slower once the head computes.
func (i *input) awaitHeaders(ctx context.Context, fetchers []int, tag comm.Tag) {
	ctx, cancel := context.WithTimeoutCause(ctx, 300*time.Millisecond, comm.ErrWithdrawn)
	defer cancel()
	for range i.job.threads() { // all threads wait
		defer i.meter.Starved.Start()()
	}
	for _, rank := range fetchers {
		if _, err := i.world.Recv(ctx, rank, tag); err != nil { // serveInput reports a lost rank
			i.world.Discard(tag, tag)
			return
		}
	}
}

// serveInput offers a rank the files of INPUT and its partners, and no others.
func (i *input) serveInput(ctx context.Context, c head.Conn, whole *raster.Reader) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	in := i.job.Input
	return head.Serve(ctx, c, head.Inputs(func(ctx context.Context, name string) (o storage.Object, err error) {
		i.probe.Step("scatter", 0)
		defer i.meter.Time(meter.Read)()
		fail := func(err error) { cancel(&raster.InputError{Name: in.Name, Err: err}) }
		o = offered{i.source.file, i.info(), fail}
		if name == inflatedName {
			content, err := whole.Inflated()
			if err != nil {
				return nil, err // the rank tries it itself
			}
			o = offered{content, storage.Info{Size: content.Size()}, fail}
		} else if set := cmp.Or(in.With.Carried().Holding(ctx, in.store(), name), in.Links); set != nil {
			o, err = set.Offer(in.store()).Open(ctx, name)
		}
		return observed{Object: o, begin: func() func() { return i.meter.Time(meter.Read) }}, err
	}))
}

// info describes INPUT as a file of the head.
func (i *input) info() storage.Info {
	return storage.Info{Name: i.job.Input.Path, Size: i.id.Size, ModTime: i.id.ModTime}
}

// offered is the head's open INPUT, or its inflated content. Its reads keep the file's context, and
// it stays open.
type offered struct {
	file io.ReaderAt
	info storage.Info
	fail func(error)
}

func (o offered) Stat(context.Context) (storage.Info, error) { return o.info, nil }
func (o offered) Close() error                               { return nil }

func (o offered) ReadAt(_ context.Context, at int64, bufs ...[]byte) (n int, err error) {
	for ; len(bufs) > 0 && err == nil; bufs = bufs[1:] {
		var more int
		more, err = o.file.ReadAt(bufs[0], at+int64(n))
		n += more
	}
	if err == io.EOF {
		err = ErrInputChanged
	}
	if err != nil {
		o.fail(err)
	}
	return n, err
}

// inflatedName stands for the content of a gzipped INPUT. The head inflates it once, and a rank
// fetches only its part.
const inflatedName = "\x00inflated"

// inflatedBy implements raster.Options.Inflated.
func inflatedBy(ctx context.Context, from links.Head) func() io.ReaderAt {
	return sync.OnceValue(func() io.ReaderAt {
		opened, err := from.Store.OpenAll(ctx, nil, head.Wanted{Name: inflatedName})
		if err != nil || opened[0].Err != nil {
			return nil
		}
		content := &opened[0].Object
		ahead := storage.ReadAhead(ctx, observed{Object: content, fail: from.Fail}, content.Info.Size, int64(from.Budget))
		return storage.File{Context: ctx, Object: ahead}
	})
}

// dialHead returns the way to the head's files. A failed read calls fail, since a decoder may take it for damage that it
// can ignore.
func (i *input) dialHead(c head.Conn, fail func(error)) links.Head {
	name := i.job.Input.Name
	if i.timesRequests() {
		c = timedConn{c, i.awaitHead}
	}
	return links.Head{Store: head.Dial(c), Budget: i.job.threads() * fetchBytes, Fail: func(err error) {
		if errors.As(err, new(*links.ReadError)) {
			fail(&raster.InputError{Name: name, Err: err})
		}
		fail(fmt.Errorf("fetch a file of %s: %w", name, err)) // only the first cause counts
	}}
}

// fetchInput opens INPUT in the head's store, unless this host lacks only partners. A failed read
// calls fail, since a decoder may take it for damage that it can ignore.
func (i *input) fetchInput(ctx context.Context, from links.Head, fail func(error)) (storage.File, error) {
	in, size := i.job.Input, i.id.Size
	if in.With.Carried() != nil && in.FD == 0 {
		if f, ok := i.openShared(ctx); ok {
			return f, nil
		}
	}
	if in.Links != nil {
		f, err := in.Links.Fetch(ctx, in.store(), from)
		if err != nil {
			err = &raster.InputError{Name: in.Name, Err: err}
		}
		return f, err
	}

	// Keep more than is read ahead, since a new plan needs the current chunk row again.
	kept := min(int64(from.Budget), i.job.usableMemory(i.world.World)/transitShare)
	file := i.recent.Over(from.Store.OpenKnown(i.info()), int(kept))
	requests := observed{Object: file, fail: func(err error) { fail(fmt.Errorf("fetch %s: %w", in.Name, err)) }}
	var o storage.Object = storage.ReadAhead(ctx, requests, size, int64(from.Budget))
	if !i.timesRequests() {
		o = observed{Object: o, begin: i.awaitHead}
	}
	return storage.File{Context: ctx, Object: o}, nil
}

// timesRequests reports whether the wait for the head is measured on the connection, since many files share it.
// Otherwise it is that of the reads of INPUT, which leaves out the reading ahead.
func (i *input) timesRequests() bool {
	return i.job.Input.Links != nil || i.job.Input.With.Carried() != nil
}

// awaitHead counts the time until end is called.
func (i *input) awaitHead() (end func()) {
	began, stop := time.Now(), i.meter.Starved.Start()
	return func() {
		stop()
		i.fetched.Add(int64(time.Since(began)))
	}
}

// observed reports each read of an object. Both functions may be nil.
type observed struct {
	storage.Object
	begin func() (end func())
	fail  func(error)
}

func (o observed) Unwrap() storage.Object { return o.Object }

func (o observed) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if o.begin != nil {
		defer o.begin()()
	}
	n, err := o.Object.ReadAt(ctx, at, bufs...)
	if err != nil && o.fail != nil {
		o.fail(err)
	}
	return n, err
}

// timedConn reports each wait for a message.
type timedConn struct {
	head.Conn
	begin func() (end func())
}

func (t timedConn) Receive(ctx context.Context, use func([]byte)) error {
	defer t.begin()()
	return t.Conn.Receive(ctx, use)
}

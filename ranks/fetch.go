package ranks

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// fetchBytes is the memory of each lane for bytes of INPUT that were fetched without advice.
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
		buffers := new(rowbuf.Pool)
		for _, rank := range r.plan.Fetchers {
			g.Go(func() error {
				if r.job.Input.Links != nil {
					return r.serveLinks(ctx, rank, tag)
				}
				return r.serveInput(ctx, rank, tag, buffers)
			})
		}
		return group.WaitWith(g, func() error { return work(ctx) })
	}
	if !slices.Contains(r.plan.Fetchers, r.world.Rank()) {
		return work(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s, err := r.fetchSource(ctx, tag, cancel)
	if err == nil {
		r.setSource(s)
		err = work(ctx)
		r.setSource(nil)
	}
	if err = group.RootCause(context.Cause(ctx), err); err != nil {
		return err
	}
	return r.world.Send(ctx, r.job.Head, tag) // ends serveInput
}

// fetchSource opens INPUT through the head. A failed read calls fail.
func (r *Rank) fetchSource(ctx context.Context, tag comm.Tag, fail func(error)) (*source, error) {
	in, room := r.job.Input, r.plan.Lanes*fetchBytes
	if in.Links == nil {
		o := storage.ReadAhead(ctx, &headFile{r: r, tag: tag, fail: fail}, r.inputBytes, int64(room))
		return r.job.readFrom(storage.File{Context: ctx, Object: timed{o, &r.fetched}})
	}
	f, err := in.Links.Fetch(ctx, in.store(), links.Head{
		Room: room,
		Ask: func(ctx context.Context, question []byte) ([]byte, error) {
			defer func(began time.Time) { r.fetched.Add(int64(time.Since(began))) }(time.Now())
			if err := r.world.Send(ctx, r.job.Head, tag, question); err != nil {
				return nil, err
			}
			return r.world.RecvBytes(ctx, r.job.Head, tag, links.MaxMessage)
		},
		Fail: func(err error) {
			if errors.As(err, new(*links.ReadError)) {
				fail(&raster.InputError{Name: in.Name, Err: err})
			}
			fail(fmt.Errorf("fetch a file of %s: %w", in.Name, err)) // only the first cause counts
		},
	})
	if err != nil {
		return nil, &raster.InputError{Name: in.Name, Err: err}
	}
	return r.job.readFrom(f)
}

// serveLinks answers a rank's questions about the files of INPUT.
func (r *Rank) serveLinks(ctx context.Context, rank int, tag comm.Tag) error {
	for in := r.job.Input; ; {
		question, err := r.world.RecvBytes(ctx, rank, tag, links.MaxMessage)
		if err != nil || len(question) == 0 {
			return err
		}
		r.probe.Step("scatter", 0)
		stop := r.meter.Time(meter.Read)
		answer := in.Links.Answer(r.life, in.store(), question)
		stop()
		if err := r.world.Send(ctx, rank, tag, answer...); err != nil {
			return err
		}
	}
}

// serveInput answers the requests of a rank's headFile.
func (r *Rank) serveInput(ctx context.Context, rank int, tag comm.Tag, buffers *rowbuf.Pool) error {
	for request := make([]byte, 12); ; {
		if n, err := r.world.Recv(ctx, rank, tag, request); err != nil || n == 0 {
			return err
		}
		r.probe.Step("scatter", 0)
		answer := buffers.Get(1, int(binary.LittleEndian.Uint32(request[8:])))
		stop := r.meter.Time(meter.Read)
		_, err := r.source.file.ReadAt(answer[0], int64(binary.LittleEndian.Uint64(request)))
		stop()
		if err == io.EOF {
			err = ErrInputChanged
		}
		if err != nil {
			return &raster.InputError{Name: r.job.Input.Name, Err: err}
		}
		if err := r.world.Send(ctx, rank, tag, answer...); err != nil {
			return err
		}
		buffers.Put(answer)
	}
}

// headFile is the head's INPUT as a storage.Object, for ranges within the file.
type headFile struct {
	r    *Rank
	tag  comm.Tag
	fail func(error) // ends the work, since a decoder may take a failed read for damage that it can forgive
	mu   sync.Mutex  // held from a request to its answer
}

func (f *headFile) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Size: f.r.inputBytes}, nil
}

func (f *headFile) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (n int, err error) {
	size := 0
	for _, b := range bufs {
		size += len(b)
	}
	request := binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint64(nil, uint64(at)), uint32(size))
	f.mu.Lock()
	defer f.mu.Unlock()
	if err = f.r.world.Send(ctx, f.r.job.Head, f.tag, request); err == nil {
		n, err = f.r.world.Recv(ctx, f.r.job.Head, f.tag, bufs...)
	}
	if err != nil {
		f.fail(fmt.Errorf("fetch %d bytes of %s: %w", size, f.r.job.Input.Name, err))
	}
	return n, err
}

func (f *headFile) Close() error { return nil }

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

package folder

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/sink"
)

// thread is one thread of a rank. It has three goroutines: while one computes an image, the others
// open the next and commit the previous one.
//
//	fetch ──opened──► compute ──computed──► put
type thread struct {
	*Member
	number           int
	opened, computed chan *work
	dealt            chan []*work // answers askNext
	pace             atomic.Int64 // the mean time of its last images, in ns
	computing        atomic.Int64 // that mean without the time for opening them

	first   sync.Mutex // held for the one image that is opened ahead
	opening sync.Mutex // compute also opens images, when it tries them again
	proofs  map[*work]*storage.Identity
	checked chan string // answers askCheck
}

// fetch asks for images and opens them, one ahead of compute.
func (l *thread) fetch(ctx context.Context) error {
	defer close(l.opened)
	if err := l.startCode(ctx); err != nil {
		return err
	}
	d := &downloads{ended: make(chan struct{}, mostRequests)}
	defer d.Wait()
	for {
		began := time.Now()
		all, err := l.next(ctx)
		since(&l.meter.wait, began)
		if err != nil || len(all) == 0 {
			return err
		}
		for _, w := range all {
			if err := w.origin().fetch(ctx, l, w, d); err != nil {
				return err
			}
		}
	}
}

// fetchOne opens an image and sends it to compute.
func (l *thread) fetchOne(ctx context.Context, w *work) error {
	l.first.Lock()
	defer l.first.Unlock()
	w.began = time.Now()
	l.at("read")
	w.err = w.within(l.open)
	since(&l.meter.read, w.began)
	if ctx.Err() != nil {
		w.close()
		return context.Cause(ctx)
	}
	select {
	case l.opened <- w:
		return nil
	case <-ctx.Done():
		w.close()
		return context.Cause(ctx)
	}
}

// next returns the thread's next images, or none when the work has ended.
func (l *thread) next(ctx context.Context) ([]*work, error) {
	if err := send(ctx, l.link, &report{Kind: askNext, Thread: l.number, BatchSize: l.batchSize(), Effort: l.effort()}); err != nil {
		return nil, err
	}
	select {
	case batch := <-l.dealt:
		return batch, nil
	case <-l.ended:
		return nil, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// open opens an image, reads its header and asks the kernel to read the rest ahead.
func (l *thread) open(ctx context.Context, w *work) error {
	return retry(ctx, func() error {
		l.opening.Lock()
		defer l.opening.Unlock()
		w.close()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := w.origin().open(ctx, l, w); err != nil || w.large != nil {
			return err
		}
		if f, ok := w.file.Object.(*local.File); ok {
			f.ReadAhead(min(w.Size, readAhead))
		}
		if err := l.fetchCodec(ctx, w); err != nil {
			w.close()
			return err
		}
		if err := w.readFailure(l.inspect(ctx, w)); err != nil {
			w.close()
			return err
		}
		return nil
	})
}

// readAhead is the number of bytes of a file that the kernel reads ahead.
const readAhead = 32 << 20

// compute computes the opened images.
func (l *thread) compute(ctx context.Context) error {
	defer close(l.computed)
	for w := range l.opened {
		if l.epochs.get().isLeaving() {
			w.err = errReturned
		}
		if w.err == nil && w.large == nil {
			began := time.Now()
			w.err = w.within(l.Member.compute)
			l.timed(time.Since(began), w.took)
			for i := 0; w.err != nil && isTransient(w.err) && i < len(retryPauses) && w.ctx.Err() == nil; i++ {
				select {
				case <-time.After(retryPauses[i]):
				case <-w.ctx.Done():
				}
				if w.err = w.within(l.open); w.err == nil {
					w.err = w.within(l.Member.compute)
				}
			}
			if w.err == nil && w.checksPartners() { // wherever the input is, only the Dispatcher may have them
				w.err = fromHead{}.checkLinks(w.ctx, l, w)
			} else if w.err == nil && w.checksLinks() {
				w.err = w.origin().checkLinks(w.ctx, l, w)
			}
		}
		w.close()
		if w.err != nil && context.Cause(w.ctx) == errReturned {
			w.err = errReturned
		}
		if ctx.Err() != nil {
			w.drop()
			return context.Cause(ctx)
		}
		if err := l.job.fatal(w.err); err != nil {
			w.drop()
			return err
		}
		select {
		case l.computed <- w:
		case <-ctx.Done():
			w.drop()
			return context.Cause(ctx)
		}
	}
	return nil
}

// drop removes the incomplete output.
func (w *work) drop() {
	if w.out != nil {
		w.out.abort()
		w.out = nil
	}
}

// put commits outputs and reports them. Images that were dealt out together are also reported
// together if they are done quickly.
func (l *thread) put(ctx context.Context) (err error) {
	var ends []*Record // to be reported
	var late <-chan time.Time
	var held time.Duration // the CPU time when late was set
	flush := func() error {
		late = nil
		if len(ends) == 0 {
			return nil
		}
		defer since(&l.meter.gather, time.Now())
		all := ends
		ends = nil
		return send(ctx, l.link, &report{Kind: tellEnd, Thread: l.number, Ends: all})
	}
	putNow := func(w *work) error {
		end, err := l.putOne(ctx, w)
		if err != nil {
			return err
		}
		if end != nil {
			ends = append(ends, end)
		}
		if len(w.later) == 0 || w.err != nil || late != nil && cpuTime()-held > unreportedCPU {
			return flush()
		}
		if late == nil {
			late, held = time.After(l.job.batchTime()), cpuTime()
		}
		return nil
	}
	defer func() { err = cmp.Or(err, flush()) }()
	for {
		select {
		case w, more := <-l.computed:
			if !more {
				return nil
			}
			if err := l.job.destination().put(ctx, l, w, putNow); err != nil {
				return err
			}
		case <-late:
			if err := flush(); err != nil {
				return err
			}
		}
	}
}

// putOne commits the output of an image. It returns the record to be reported, or nil if that has
// already been done.
func (l *thread) putOne(ctx context.Context, w *work) (*Record, error) {
	defer l.forget(w)
	defer w.drop()
	if w.err == errReturned {
		return nil, send(ctx, l.link, &report{Kind: tellReturn, N: w.N})
	}
	if w.err == nil && w.large != nil {
		return nil, send(ctx, l.link, &report{Kind: tellLarge, Thread: l.number, Large: w.large})
	}
	r := w.record(Done)
	if w.err == nil {
		began := time.Now()
		l.at("write")
		if w.out.parcel != nil {
			err := l.sendOutput(ctx, w, r)
			since(&l.meter.write, began)
			return nil, err
		}
		w.err = retry(ctx, func() (err error) {
			if err = l.fault("write"); err == nil {
				err = l.job.outputFailure(w.out.commit(r))
			}
			if err != nil {
				err = &sink.Error{Name: w.Out, Err: err}
			}
			return err
		})
		since(&l.meter.write, began)
	}
	if err := l.job.fatal(w.err); err != nil {
		return nil, err
	}
	if errors.Is(w.err, context.Canceled) && ctx.Err() != nil { // the job was stopped while the output waited for its store
		return nil, context.Cause(ctx)
	}
	if w.err == nil {
		l.at("finish")
		l.meter.images.Add(1)
	} else {
		r = failed(w.Entry, w.err)
		if r.Kind == IOError && r.Outage == 0 && RefusesAll(ctx, w.Store, w.In, w.err) {
			r.Outage = FullOutage
		}
		r.Sample, r.Size, r.Borrowed, r.Seconds = w.sample, w.size, w.borrowed, time.Since(w.began).Seconds()
	}
	l.at("gather")
	r.Rank = l.rank()
	return r, nil
}

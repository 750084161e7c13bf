package folder

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/sleep"
	"halorun/internal/storage"
	"halorun/internal/storage/head"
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
	dealt            chan []*work     // answers askNext
	meanTime         atomic.Int64     // the mean time of its last images, in ns
	computing        atomic.Int64     // that mean without the time for opening them
	answerTimes      [2]time.Duration // of the latest askNext; only fetch uses it

	first      sync.Mutex // held for the one image that is opened ahead
	opening    sync.Mutex // compute also opens images, when it tries them again
	identities map[*work]*storage.Identity
	same       storage.Info           // the latest file that has proved to be the Dispatcher's
	copies     map[*work]*head.Opened // of the inputs of a batch
	checked    chan string            // answers askCheck
}

// fetch asks for images and opens them, one ahead of compute.
func (th *thread) fetch(ctx context.Context) error {
	defer close(th.opened)
	if err := th.startCode(ctx); err != nil {
		return err
	}
	d := &downloads{ended: make(chan struct{}, maxRequests)}
	defer d.Wait()
	for {
		began := time.Now()
		all, err := th.next(ctx)
		since(&th.meter.wait, began)
		th.answerTimes = [2]time.Duration{time.Since(began), th.answerTimes[0]}
		if err != nil || len(all) == 0 {
			return err
		}
		for _, w := range all {
			if err := w.origin().fetch(ctx, th, w, d); err != nil {
				return err
			}
		}
		if th.job.images > 0 { // windows must not mix
			d.Wait()
		}
	}
}

// fetchOne opens an image and sends it to compute.
func (th *thread) fetchOne(ctx context.Context, w *work) error {
	th.first.Lock()
	defer th.first.Unlock()
	if w.OnlyHeaders {
		return th.readHeaders(ctx, w)
	}
	w.began = time.Now()
	th.at("read")
	w.err = w.withTimeLimit(th.open)
	since(&th.meter.read, w.began)
	if ctx.Err() != nil {
		w.close()
		return context.Cause(ctx)
	}
	select {
	case th.opened <- w:
		return nil
	case <-ctx.Done():
		w.close()
		return context.Cause(ctx)
	}
}

// next returns the thread's next images, or none when the work has ended.
func (th *thread) next(ctx context.Context) ([]*work, error) {
	if err := send(ctx, th.link, &report{Kind: askNext, Thread: th.number, BatchSize: th.batchSize(), Effort: th.effort()}); err != nil {
		return nil, err
	}
	select {
	case batch := <-th.dealt:
		return batch, nil
	case <-th.ended:
		return nil, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// open opens an image, reads its header and asks the kernel to read the rest ahead.
func (th *thread) open(ctx context.Context, w *work) error {
	return retry(ctx, func() error {
		th.opening.Lock()
		defer th.opening.Unlock()
		w.close()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := w.origin().open(ctx, th, w); err != nil || w.large != nil {
			return err
		}
		if f, ok := w.file.Object.(*local.File); ok {
			f.ReadAhead(min(w.Size, readAhead))
		}
		if err := th.fetchCodec(ctx, w); err != nil {
			w.close()
			return err
		}
		if err := w.readFailure(th.inspect(ctx, w)); err != nil {
			w.close()
			return err
		}
		return nil
	})
}

// readAhead is the number of bytes of a file that the kernel reads ahead.
const readAhead = 32 << 20

// compute computes the opened images.
func (th *thread) compute(ctx context.Context) error {
	defer close(th.computed)
	if th.job.images > 0 {
		return th.computeWindows(ctx)
	}
	for w := range th.opened {
		if err := th.finish(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// finish computes what is left of an image, and passes it on.
func (th *thread) finish(ctx context.Context, w *work) error {
	if th.epochs.get().isLeaving() || w.Filler {
		w.err = errReturned
	}
	if w.err == nil && w.large == nil {
		th.computeWithRetries(w, th.Member.compute)
		if w.err == nil {
			w.err = th.checkLinkedFiles(w)
		}
	}
	w.close()
	w.call = nil

	err := th.passToPut(ctx, w)
	if err != nil {
		w.drop()
	}
	return err
}

// computeWithRetries runs a step of an image and sets w.err. After a transient error it opens the image again.
func (th *thread) computeWithRetries(w *work, do step) {
	guarded := func(ctx context.Context, w *work) error { return th.guard(ctx, w, do) }
	began := time.Now()
	w.err = w.withTimeLimit(guarded)
	th.recordTimes(time.Since(began), w.took)

	for _, pause := range retryPauses {
		if w.err == nil || !isTransient(w.err) || w.ctx.Err() != nil {
			return
		}
		if f, ok := w.file.Object.(*local.File); ok {
			th.noteMount(f.Failure())
		}
		sleep.For(w.ctx, pause)
		if w.err = w.withTimeLimit(th.open); w.err == nil {
			w.err = w.withTimeLimit(guarded)
		}
	}
}

func (th *thread) checkLinkedFiles(w *work) error {
	switch {
	case w.checksPartners(): // wherever the input is, only the Dispatcher may have them
		return fromHead{}.checkLinks(w.ctx, th, w)
	case w.checksLinks():
		return w.origin().checkLinks(w.ctx, th, w)
	}
	return nil
}

// passToPut sends an image to put, even a failed one, or returns the error that ends the thread.
func (th *thread) passToPut(ctx context.Context, w *work) error {
	if w.err != nil && context.Cause(w.ctx) == errReturned {
		w.err = errReturned
	}
	if err := cmp.Or(context.Cause(ctx), th.job.fatal(w.err)); err != nil {
		return err
	}
	select {
	case th.computed <- w:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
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
func (th *thread) put(ctx context.Context) (err error) {
	var ends []*Record // to be reported
	var bytes int      // of the outputs in ends
	var late <-chan time.Time
	var held time.Duration // the CPU time when late was set
	flush := func() error {
		late = nil
		if len(ends) == 0 {
			return nil
		}
		defer since(&th.meter.gather, time.Now())
		all := ends
		ends, bytes = nil, 0
		return sendEnds(ctx, th.link, th.number, all)
	}
	putNow := func(w *work) error {
		end, err := th.putOne(ctx, w)
		if err != nil {
			return err
		}
		if end != nil {
			ends = append(ends, end)
			bytes += len(end.output)
		}
		if len(w.later) == 0 || w.err != nil || bytes >= pieceBytes || (late != nil && cpuTime()-held > unreportedCPU) {
			return flush()
		}
		if late == nil {
			late, held = time.After(th.job.batchTime()), cpuTime()
		}
		return nil
	}
	defer func() { err = cmp.Or(err, flush()) }()
	for {
		select {
		case w, more := <-th.computed:
			if !more {
				return nil
			}
			if err := th.job.destination().put(ctx, th, w, putNow); err != nil {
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
func (th *thread) putOne(ctx context.Context, w *work) (*Record, error) {
	defer th.forget(w)
	defer w.drop()
	if w.err == errReturned {
		return nil, send(ctx, th.link, &report{Kind: tellReturn, N: w.N})
	}
	if w.err == nil && w.large != nil {
		return nil, send(ctx, th.link, &report{Kind: tellLarge, Thread: th.number, Large: w.large})
	}
	r := w.record(Done)
	if w.err == nil {
		began := time.Now()
		th.at("write")
		if w.out.outputBuffer != nil {
			defer since(&th.meter.write, began)
			return th.sendOutput(ctx, w, r)
		}
		w.err = retry(ctx, func() (err error) {
			if err = th.fault("write"); err == nil {
				err = th.job.outputFailure(w.out.commit(r))
			}
			if err != nil {
				err = &sink.Error{Name: w.Out, Err: err}
			}
			return err
		})
		since(&th.meter.write, began)
	}
	if err := th.job.fatal(w.err); err != nil {
		return nil, err
	}
	if errors.Is(w.err, context.Canceled) && ctx.Err() != nil { // the job was stopped while the output waited for its store
		return nil, context.Cause(ctx)
	}
	if w.err == nil {
		th.at("finish")
		th.meter.images.Add(1)
	} else {
		r = failed(w.Entry, w.err)
		if r.Kind == IOError && r.Outage == 0 && RefusesAll(ctx, w.Store, w.In, w.err) {
			r.Outage = FullOutage
		}
		r.Sample, r.Size, r.Borrowed, r.Seconds = w.sample, w.size, w.borrowed, time.Since(w.began).Seconds()
	}
	th.at("gather")
	r.Rank = th.rank()
	return r, nil
}

package folder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/storage"
)

// Open opens the image's file, or its root file, on this host. An object that is pinned by its Tag costs no
// request until it is read.
func (e *Entry) Open(ctx context.Context) (storage.File, error) {
	switch {
	case e.Links != nil:
		return e.Links.Open(ctx, e.Store)
	case e.Tag != "":
		return storage.File{Context: ctx, Object: e.Store.Remote.OpenKnown(e.info())}, nil
	}
	return storage.Open(ctx, e.Store, e.In)
}

// Sample returns the checksum for Record.Sample of the open image.
func (e *Entry) Sample(f storage.File) ([]byte, error) {
	sample, err := Sample(f)
	return e.withLinks(sample), err
}

// withLinks extends the sample of the root file to all files.
func (e *Entry) withLinks(sample []byte) []byte {
	if e.Links == nil {
		return sample
	}
	if e.Links.Partial { // the chunks may change unnoticed, so the image must never count as unchanged
		return fmt.Append(slices.Clone(sample), e.Links.Sum, e.Links.Began)
	}
	return slices.Concat(sample, []byte(e.Links.Sum), e.Links.Inherited)
}

// linksBudget is a thread's memory for the small files of an image that the Dispatcher sends.
const linksBudget = 4 << 20

// opened takes the result of opening an image of many files.
func (w *work) opened(f storage.File, err error) error {
	w.file = f
	if err != nil {
		return w.inputError(err)
	}
	return nil
}

func (fromStore) checkLinks(ctx context.Context, _ *thread, w *work) error {
	if err := w.Links.Check(ctx, w.Store); err != nil {
		return &StoreError{err, OutageWeight(w.In, err, false)}
	}
	return nil
}

func (fromHead) checkLinks(ctx context.Context, th *thread, w *work) error {
	defer since(&th.meter.asking, time.Now())
	if err := send(ctx, th.link, &report{Kind: askCheck, Thread: th.number, N: w.N}); err != nil {
		return err
	}
	// A cancelled image waits as well: the answer must not be taken for that to the next question.
	select {
	case reason := <-th.checked:
		if reason != "" {
			return &raster.InputError{Err: notice.IO.Errorf("", "%s", reason)}
		}
		return nil
	case <-th.quit:
		return context.Canceled
	}
}

// checksLinks reports whether all files are listed again before the commit.
func (e *Entry) checksLinks() bool { return e.Links != nil && e.StandsForInput() }

// check answers askCheck.
func (s *service) check(r *report) {
	err := errUnassigned
	if t := s.ticket(r.N); t != nil {
		err = cmp.Or(t.Links.Check(s.ctx, t.Store), t.With.Check(s.ctx, t.Store))
	}
	o := order{Kind: orderAnswer, Thread: r.Thread}
	if err != nil {
		o.Reason = err.Error()
	}
	s.post(o)
}

package folder

import (
	"context"
	"errors"
	"sync"
	"time"

	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/web"
)

// A request to a store takes as long as computing several small images. So a thread has many under way: for its
// next inputs and its last outputs. Each direction may hold half of Job.Transit.
const (
	maxRequests = 16 // of a thread, in each direction
	// aheadTime is the work for which a thread holds inputs. More would leave other threads idle at the end.
	aheadTime = 250 * time.Millisecond
	// maxWholeDownload is the size above which only the parts of an input are read that an image
	// needs.
	maxWholeDownload = 16 << 20
	// maxWholePagedDownload replaces maxWholeDownload if each page is an image.
	maxWholePagedDownload = 256 << 10
)

// downloads are the images at addresses that a thread has, until it computes them. Only fetch uses it.
type downloads struct {
	sync.WaitGroup
	count int
	ended chan struct{} // gets a value for each
}

// fetch starts to fetch an image at an address, and returns when the thread wants another.
func (fromStore) fetch(ctx context.Context, th *thread, w *work, d *downloads) error {
	if w.Source().IsPart() && th.job.Read.Reader != nil { // it keeps the file open, and needs the pages in order
		return th.fetchOne(ctx, w)
	}
	budget := w.Size
	if budget > min(maxWholeDownload, th.job.Transit/2) || w.Source().IsPart() && budget > maxWholePagedDownload || w.Tag == "" {
		budget = 0
	}
	var partners links.Partners
	whole := budget > 0
	if whole {
		var bytes int64
		partners, bytes = w.smallPartners(min(maxWholeDownload, th.job.Transit/2-budget))
		budget += bytes
	}
	if err := th.inbound.Acquire(ctx, budget); err != nil {
		return context.Cause(ctx)
	}
	d.count++
	d.Go(func() {
		defer func() { d.ended <- struct{}{} }()
		defer th.inbound.Release(budget)
		if whole {
			w.fetched = th.fetchWhole(w)
			w.fetchPartners(partners)
		}
		_ = th.fetchOne(ctx, w) // its error is that of ctx
	})
	for ; d.count >= th.imagesAhead(); d.count-- {
		<-d.ended
	}
	return context.Cause(ctx)
}

// imagesAhead returns how many images the thread should have under way.
func (th *thread) imagesAhead() int {
	if each := time.Duration(th.computing.Load()); each > 0 {
		return int(min(max(aheadTime/each, 1), maxRequests))
	}
	return 1
}

// fetched is an input in memory, or the reason why it is not.
type fetched struct {
	object storage.Object
	err    error
}

// fetchWhole downloads the present version of the input. It returns nil if the object has grown
// beyond its listed size, for which the memory was reserved.
func (th *thread) fetchWhole(w *work) *fetched {
	content, info, err := w.Store.Remote.Get(w.ctx, w.In, w.Size)
	if errors.Is(err, web.ErrTooLarge) {
		return nil
	}
	return &fetched{anywhere.InMemory(content, info), err}
}

// open sets w.file. It uses the download of fetchWhole if there is one, and otherwise the version
// that the launcher has listed. On a retry, or without a listed ETag, it asks the store for the
// present version.
func (fromStore) open(_ context.Context, _ *thread, w *work) (err error) {
	if w.Links != nil {
		return w.opened(w.Entry.Open(w.ctx))
	}
	whole, again := w.fetched, w.tried
	w.fetched, w.tried, w.remote = nil, true, whole != nil
	var o storage.Object
	switch {
	case whole != nil:
		o, err = whole.object, whole.err
	case again || w.Tag == "":
		o, err = w.Store.Open(w.ctx, w.In)
	default:
		o = w.Store.Remote.OpenKnown(w.info())
	}
	if err != nil {
		return w.inputError(wrapStoreError(w.In, err, false))
	}
	info, _ := o.Stat(w.ctx) // sends no request
	w.Pin(info)
	w.file, w.modTime = storage.File{Context: w.ctx, Object: o}, w.ModTime
	return nil
}

// readFailure returns the error of a read from the image's store, which a decoder may take for damage, or else err.
func (w *work) readFailure(err error) error {
	if failed := storage.Failure(w.file.Object); failed != nil && (w.Tag != "" || failed == storage.ErrChanged) && w.ctx.Err() == nil {
		return w.inputError(wrapStoreError(w.In, failed, false))
	}
	return err
}

// put waits until the output fits into the outbound half of Job.Transit, and then commits and
// reports it in the background.
func (toStore) put(ctx context.Context, th *thread, w *work, now func(*work) error) error {
	if w.err != nil || w.large != nil {
		return now(w)
	}
	half := th.job.Transit / 2
	st, _ := w.out.file.Stat(ctx) // the commit reports an error
	w.out.size = st.Size
	budget := min(max(st.Size, half/int64(maxRequests*len(th.threads))), half)
	if err := th.outbound.Acquire(ctx, budget); err != nil {
		w.drop()
		return context.Cause(ctx)
	}
	th.group.Go(func() error {
		defer th.outbound.Release(budget)
		end, err := th.putOne(ctx, w)
		if err != nil {
			return err
		}
		return sendEnds(ctx, th.link, th.number, []*Record{end})
	})
	return nil
}

package job

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/raster/links"
	"halorun/internal/readable"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

// queue is the listing of a running batch. It gives the dispatcher the images to be done.
type queue struct {
	*listPass
	tally      *tally
	dispatcher *folder.Dispatcher
	queued     int             // images that this attempt has to do, so far
	first      []*folder.Entry // of these, at most one for each rank
	needsRanks bool
	stop       context.CancelFunc
	ended      chan struct{}
}

// list queues the images to be done. A list on stdin, one with addresses, and one file with very many pages continue
// in the background while ranks work, and cancel them if they fail.
func (b *batch) list(ctx context.Context, s selector) error {
	ctx, stop := context.WithCancel(ctx)
	q := &queue{
		listPass: newListPass(ctx, b.inputs, b.conversion, b.journal.earlier),
		tally:    b.tally, dispatcher: b.dispatcher, needsRanks: true, stop: stop, ended: make(chan struct{}),
	}
	q.confirm = b.dispatcher.Confirm
	b.queue = q
	begun := make(chan struct{})
	var failure error
	go func() {
		defer close(q.ended)
		defer q.listPass.close()
		failure = q.fill(ctx, s, sync.OnceFunc(func() { close(begun) }))
		if failure != nil && ctx.Err() == nil {
			b.cancel(failure)
		}
	}()
	if q.streams {
		return nil
	}
	select {
	case <-begun:
		return nil
	case <-q.ended:
		q.needsRanks = q.queued > 0
		return failure
	}
}

// close stops the listing if it still goes on.
func (q *queue) close() {
	q.stop()
	if !q.streams { // reading stdin cannot be interrupted
		<-q.ended
	}
}

// fill lists all images. It calls begin if ranks may start before the list is complete.
func (q *queue) fill(ctx context.Context, s selector, begin func()) error {
	q.catalog.Headers = func(ctx context.Context, files *links.Set) []byte {
		begin()
		return q.dispatcher.Headers(ctx, files)
	}
	err := s.each(ctx, q.listPass, func(path, name string) error {
		if q.Read.Reader.ReadsHeaders() {
			q.dispatcher.AwaitEnd()
		}
		err := q.addFile(ctx, s, path, name, begin)
		if err == nil && q.queued > 0 && q.startsEarly {
			begin()
		}
		return err
	}, q.unreadable)
	if err := q.jobError(err); err != nil {
		return err
	}
	q.logOutside()
	if q.outdated > 0 {
		images := readable.Count(q.outdated, "finished image is converted", "finished images are converted")
		q.Log.Warn(fmt.Sprintf("%s again: this version of Halorun gives different results (%s)", images, strings.Join(q.changed, ", ")))
	}
	q.tally.complete.Store(true)
	q.dispatcher.End()
	return nil
}

// addFile offers the job the images of a file. It calls begin if ranks may start.
func (q *queue) addFile(ctx context.Context, s selector, path, name string, begin func()) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	before := q.queued
	for entries, err := range q.lister.Add(path, name) {
		if q.queued > before && (q.startsEarly || q.single) { // the file has very many pages
			begin()
		}
		if err := q.addEntries(ctx, s, name, entries, err); err != nil {
			return err
		}
	}
	return nil
}

// addEntries offers the job what listing.Lister.Add has yielded.
func (q *queue) addEntries(ctx context.Context, s selector, name string, entries []*folder.Entry, err error) error {
	q.tally.listed.Add(int64(len(entries)))
	if err != nil {
		clash, ok := errors.AsType[*listing.Clash](err)
		// A clash fails only its image if the list streams, or if the clash is isolated and
		// FailFast is off. Any other error ends the job.
		if !ok || !q.streams && (!clash.Isolated || q.Many.FailFast) {
			return err
		}
		q.tally.fail(entries[0], clash.Kind, clash.Why)
		return nil
	}
	for _, e := range entries {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if r := q.earlier.Of(e); r != nil {
			e.Refused = r.Outage > 0
		}
		if err := s.take(ctx, q, e, name); err != nil {
			return err
		}
	}
	return nil
}

// add gives the ranks an image.
func (q *queue) add(e *folder.Entry) {
	if q.queued++; q.queued <= len(q.Launch.Placement) {
		q.first = append(q.first, e)
	}
	q.dispatcher.Add(e)
}

// unreadable adds a failure for a folder that cannot be read.
func (q *queue) unreadable(path string, err error) error {
	if q.Many.FailFast {
		return err
	}
	q.tally.listed.Add(1)
	q.tally.fail(&folder.Entry{In: path}, notice.IO, notice.Quote(unreadableReason(err)))
	return nil
}

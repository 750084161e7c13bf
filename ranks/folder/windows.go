package folder

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/notice"
	"halorun/internal/recipe/compute"
	"halorun/kernels"
	"halorun/ranks"
)

// With batch-images=N, each N entries of the list are a window, which one thread gets as a whole.
// If only some of them are left to do, it gets the others as fillers, so that batches never change.

// listWindow is a window that has been dealt out.
type listWindow struct {
	tickets []*ticket
	losses  int // of ranks that had it
}

// windowPatience is the number of losses after which each image of a window is a suspect by itself.
const windowPatience = 3

// together reports whether two entries are in one window.
func (q *queue) together(a, b *Entry) bool {
	return q.images > 0 && !a.OnlyHeaders && !b.OnlyHeaders && (a.N-1)/q.images == (b.N-1)/q.images
}

// completeWindow removes the rest of the last ticket's window, and appends it.
func (q *queue) completeWindow(all []*ticket) []*ticket {
	for q.first() != nil && q.together(all[len(all)-1].Entry, q.first().Entry) {
		all = append(all, q.take())
	}
	return all
}

// fill holds an entry back until its whole window is listed.
func (q *queue) fill(e *Entry) {
	if len(q.filling) > 0 && !q.together(q.filling[0], e) {
		q.endWindow()
	}
	q.filling = append(q.filling, e)
	if e.N%max(1, q.images) == 0 {
		q.endWindow()
	}
}

func (q *queue) endWindow() {
	if slices.ContainsFunc(q.filling, func(e *Entry) bool { return !e.Filler }) {
		for _, e := range q.filling {
			q.addListed(e)
		}
	}
	q.filling = nil
}

// AddFinished takes the place of Add for an image that an earlier attempt has finished.
func (d *Dispatcher) AddFinished(e Entry) {
	e.Filler = true
	d.Add(&e)
}

// dealWindow deals out a window again when no member has any of it, and reports whether it did.
func (d *Dispatcher) dealWindow() bool {
	for at, w := range d.windows {
		if slices.ContainsFunc(w.tickets, func(t *ticket) bool { return t.by != nil }) {
			continue
		}
		retried := slices.IndexFunc(w.tickets, func(t *ticket) bool { return t.first != nil && !t.finished })
		i := slices.IndexFunc(d.requests, func(r *request) bool {
			suits := retried < 0 || slices.Contains(d.retryCandidates(w.tickets[retried].first.by), r.by)
			return suits && !d.mustWait(r) && (w.losses == 0 || d.isIdle(r))
		})
		if i >= 0 {
			d.windows = slices.Delete(d.windows, at, at+1)
			d.requests[i].by.isolated = w.losses > 0
			d.give(i, w.again()...)
			return true
		}
	}
	return false
}

// again returns the tickets without the large images, and makes fillers of the finished ones.
func (w *listWindow) again() (all []*ticket) {
	for _, t := range w.tickets {
		if t.job == nil {
			t.Entry = new(*t.Entry) // an order may still refer to the old one
			t.Filler = t.Filler || t.finished
			all = append(all, t)
		}
	}
	return all
}

// loseWindows counts the loss of a member against its windows.
func (d *Dispatcher) loseWindows(s *service) {
	counted := make(map[*listWindow]bool)
	for _, t := range s.has {
		w := t.within
		if w == nil {
			continue
		}
		if !counted[w] {
			counted[w] = true
			w.losses++
		}
		d.blame.excused[s.member] = s.isolated
		if w.losses >= windowPatience && !slices.Contains(d.windows, w) {
			t.within = nil
		}
	}
}

// isBatched reports whether the image shares its calls with others. A stack has windows of its own.
func (w *work) isBatched() bool { return w.err == nil && w.large == nil && w.image.Stack == nil }

// computeWindows decodes a window while the code works on the one before it.
func (th *thread) computeWindows(ctx context.Context) error {
	var finishing errgroup.Group
	finishing.SetLimit(1)

	var window []*work
	var reserved int64
	for w := range th.opened {
		if w.isBatched() && reserved == 0 { // only once, or threads could wait for each other
			reserved, w.err = th.reserveWindow(w)
		}
		th.advance(w)
		window = append(window, w)
		if len(window) < w.among {
			continue
		}

		full, bytes := window, reserved
		window, reserved = nil, 0
		finishing.Go(func() error {
			defer th.windows.Release(bytes)
			if err := th.finishWindow(ctx, full); err != nil {
				th.group.Go(func() error { return err }) // which ends all threads
			}
			return nil
		})
	}
	for _, w := range window {
		w.close()
	}
	return finishing.Wait()
}

// reserveWindow waits for the memory of a window of images like w.
func (m *Member) reserveWindow(w *work) (int64, error) {
	bytes := w.image.BatchBytes() + int64(w.among)*(w.reader.Memory()+min(w.size, maxWholeDownload))
	bytes = min(bytes, m.windowMemory())
	if err := m.windows.Acquire(w.ctx, bytes); err != nil {
		return 0, err
	}
	return bytes, nil
}

func (m *Member) windowMemory() int64 { return max(m.job.ImageMemory, m.spareBytes) / 2 }

// checkWindow refuses an image whose batches would exceed the user's limit.
func (m *Member) checkWindow(w *work) error {
	bytes := w.image.BatchBytes()
	if m.job.Memory == 0 || bytes <= m.job.ImageMemory {
		return nil
	}
	if m.job.Transit > 0 { // it takes a quarter of a higher limit, too
		bytes += bytes / 3
	}
	bytes += ranks.ProgramBytes
	return notice.NoMemory.Errorf("", "a batch of such images needs %d MiB; raise option memory, or lower batch-images", bytes>>20+1)
}

// advance computes an image up to its next call.
func (th *thread) advance(w *work) {
	if !w.isBatched() {
		return
	}
	th.computeWithRetries(w, func(ctx context.Context, w *work) error {
		defer since(&th.meter.compute, time.Now())
		t := compute.Thread{Input: w.reader, Caller: th.job.caller(w), Watcher: &w.watcher}
		call, err := t.NextCall(ctx, w.image)
		w.call = cmp.Or(call, w.call)
		return err
	})
}

// finishWindow makes the calls of a window, and completes its images.
func (th *thread) finishWindow(ctx context.Context, window []*work) (err error) {
	slices.SortFunc(window, func(a, b *work) int { return a.N - b.N }) // downloads end in any order
	batched := slices.DeleteFunc(th.job.code.UserCode(), func(c kernels.UserCode) bool { return c.Images == 0 })
	for round := range batched {
		var calls []*compute.Call
		for _, w := range window {
			if round > 0 {
				th.advance(w)
			}
			if w.isBatched() {
				// On a rank that had a Trial to borrow, the bad image would fail in this batch.
				w.call.Alone = slices.ContainsFunc(window, func(bad *work) bool { return bad.trialErr != nil && bad.block == w.block })
				calls = append(calls, w.call)
			}
		}
		began := time.Now()
		compute.CallBatches(window[0].ctx, th.job.Workers, calls)
		since(&th.meter.compute, began)
	}
	for _, w := range window {
		err = cmp.Or(err, th.finish(ctx, w))
	}
	return err
}

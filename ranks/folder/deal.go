package folder

import (
	"slices"
	"time"
)

// request is a thread that waits for an image.
type request struct {
	by        *service
	thread    int
	batchSize int
}

// deal gives out all images that can be given out now. It must be called after every change. d.mu
// must be held.
func (d *Dispatcher) deal() {
	defer d.record.flush()
	if d.failure != nil || d.ended {
		return
	}
	d.drain()
	if d.awaitsEnd && !d.complete {
		return
	}
	d.dealSmall()
	d.dealLarge()
	d.dealSmall() // a large image that has failed may wait again, for a trial of its own
	d.recall()
	if d.failure == nil && d.complete && d.smallImagesEnded() && len(d.large) == 0 && d.largeRun == nil {
		d.ended = true
		d.requests = nil
		for _, s := range d.services {
			s.post(order{Kind: orderEnd})
		}
	}
}

func (d *Dispatcher) dealSmall() {
	for d.failure == nil && len(d.requests) > 0 && (d.dealIsolated() || d.dealWindow() || d.dealRetry() || d.dealNext()) {
	}
}

// smallImagesEnded reports whether all small images are finished. d.mu must be held.
func (d *Dispatcher) smallImagesEnded() bool {
	return d.queue.count == 0 && len(d.suspects) == 0 && len(d.retries) == 0 && len(d.windows) == 0 && d.dealt == 0
}

// dealIsolated gives a suspect to a rank that has no image, and reports whether it did.
func (d *Dispatcher) dealIsolated() bool {
	if len(d.suspects) == 0 {
		return false
	}
	i := slices.IndexFunc(d.requests, d.isIdle)
	if i < 0 {
		return false
	}
	r, t := d.requests[i], d.suspects[0]
	d.suspects = d.suspects[1:]
	r.by.isolated = true
	d.give(i, t)
	return true
}

func (d *Dispatcher) isIdle(r *request) bool { return len(r.by.has) == 0 && !d.worksOnLarge(r.by) }

// worksOnLarge reports whether a member computes its part of a large image.
func (d *Dispatcher) worksOnLarge(s *service) bool { return d.largeRun != nil && d.largeRun.waits[s] }

// dealNext gives the next images to the thread that has the fewest, and reports whether it did. A
// thread gets an image early only if enough are left for all threads that have fewer.
func (d *Dispatcher) dealNext() bool {
	if d.job.code != nil {
		return d.dealToRank()
	}
	if d.queue.count == 0 {
		return false
	}
	least := -1
	for i, r := range d.requests {
		if d.takesNext(r) && (least < 0 || r.has() < d.requests[least].has()) {
			least = i
		}
	}
	threads := 0
	for _, s := range d.services {
		threads += s.threads
	}
	areFew := d.queue.count <= threads
	if least < 0 || (areFew && d.queue.count <= d.threadsBelow(d.requests[least].has())) {
		return false
	}
	d.give(least, d.queue.takeFor(d.requests[least], threads)...)
	return true
}

// takesNext reports whether the asking thread may get an image from the queue. A link may be too slow for the last ones.
func (d *Dispatcher) takesNext(r *request) bool {
	return !d.mustWait(r) && !(r.by.lags && d.headComputes())
}

// mustWait reports whether the asking thread must get no image now. Either its rank computes a
// suspect, or the rank has several threads, works on a large image and already has a small one.
func (d *Dispatcher) mustWait(r *request) bool {
	return r.by.isolated || (d.worksOnLarge(r.by) && r.by.threads > 1 && len(r.by.has) > 0)
}

// has returns how many images the thread has.
func (r *request) has() int { return r.by.perThread[r.thread] }

// threadsBelow returns the number of threads that have fewer than n images.
func (d *Dispatcher) threadsBelow(n int) (threads int) {
	if n == 0 {
		return 0
	}
	for _, s := range d.services {
		threads += s.threads
		for _, has := range s.perThread {
			if has >= n {
				threads--
			}
		}
	}
	return threads
}

// give answers the i-th request with images.
func (d *Dispatcher) give(i int, tickets ...*ticket) {
	r := d.requests[i]
	d.requests = slices.Delete(d.requests, i, i+1)
	var entries []*Entry
	now := time.Now()
	if all := d.turns + len(tickets) + d.queue.count; d.complete && all < len(d.hosts) && tickets[0].turn == 0 {
		tickets[0].Among = all
	}
	for _, t := range tickets {
		d.turns++
		t.by, t.thread, t.turn, t.given, t.part, t.delivery = r.by, r.thread, d.turns, now, 0, nil
		r.by.has[t.N] = t
		r.by.perThread[r.thread]++
		d.dealt++
		entries = append(entries, t.Entry)
	}
	r.by.post(order{Kind: orderAnswer, Thread: r.thread, Entries: entries})
}

// release takes an image from its thread. d.mu must be held.
func (d *Dispatcher) release(t *ticket) {
	s := t.by
	t.by = nil
	delete(s.has, t.N)
	s.perThread[t.thread]--
	s.freed[t.thread] = time.Now()
	d.dealt--
	s.isolated = s.isolated && len(s.has) > 0
}

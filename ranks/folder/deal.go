package folder

import (
	"slices"
	"time"
)

// request is a lane that waits for a picture.
type request struct {
	by        *service
	lane      int
	batchSize int
}

// deal gives out all pictures that can be given out now. It must be called after every change. d.mu
// must be held.
func (d *Dispatcher) deal() {
	if d.failure != nil || d.ended {
		return
	}
	d.drain()
	d.dealSmall()
	d.dealLarge()
	d.dealSmall() // a large picture that has failed may wait again, for a trial of its own
	if d.failure == nil && d.complete && d.settled() && len(d.large) == 0 && d.together == nil {
		d.ended = true
		d.requests = nil
		for _, s := range d.services {
			s.post(order{Kind: orderEnd})
		}
	}
}

func (d *Dispatcher) dealSmall() {
	for d.failure == nil && len(d.requests) > 0 && (d.dealAlone() || d.dealRetry() || d.dealNext()) {
	}
}

// settled reports whether all small pictures are finished. d.mu must be held.
func (d *Dispatcher) settled() bool {
	return d.queue.count == 0 && len(d.suspects) == 0 && len(d.retries) == 0 && d.dealt == 0
}

// dealAlone gives a suspect to a rank that has no picture, and reports whether it did.
func (d *Dispatcher) dealAlone() bool {
	if len(d.suspects) == 0 {
		return false
	}
	i := slices.IndexFunc(d.requests, func(r *request) bool { return len(r.by.has) == 0 && !d.isTogether(r.by) })
	if i < 0 {
		return false
	}
	r, t := d.requests[i], d.suspects[0]
	d.suspects = d.suspects[1:]
	r.by.alone = true
	d.give(i, t)
	return true
}

// isTogether reports whether a member computes its part of a large picture.
func (d *Dispatcher) isTogether(s *service) bool { return d.together != nil && d.together.waits[s] }

// dealNext gives the next pictures to the lane that has the fewest, and reports whether it did. A
// lane gets a picture early only if enough are left for all lanes that have fewer.
func (d *Dispatcher) dealNext() bool {
	if d.job.code != nil {
		return d.dealToRank()
	}
	if d.queue.first() == nil {
		return false
	}
	least := -1
	for i, r := range d.requests {
		if !d.isKept(r) && (least < 0 || r.has() < d.requests[least].has()) {
			least = i
		}
	}
	if least < 0 || d.queue.count <= d.lanesBelow(d.requests[least].has()) {
		return false
	}
	lanes := 0
	for _, s := range d.services {
		lanes += s.lanes
	}
	d.give(least, d.queue.takeBatch(d.requests[least].batchSize, lanes)...)
	return true
}

// isKept reports whether a lane is kept for a suspect or a large picture. One lane stays for small pictures.
func (d *Dispatcher) isKept(r *request) bool {
	return r.by.alone || d.isTogether(r.by) && r.by.lanes > 1 && len(r.by.has) > 0
}

// has returns how many pictures the lane has.
func (r *request) has() int { return r.by.perLane[r.lane] }

// lanesBelow returns the number of lanes that have fewer than n pictures.
func (d *Dispatcher) lanesBelow(n int) (lanes int) {
	if n == 0 {
		return 0
	}
	for _, s := range d.services {
		lanes += s.lanes
		for _, has := range s.perLane {
			if has >= n {
				lanes--
			}
		}
	}
	return lanes
}

// give answers the i-th request with pictures.
func (d *Dispatcher) give(i int, tickets ...*ticket) {
	r := d.requests[i]
	d.requests = slices.Delete(d.requests, i, i+1)
	var entries []*Entry
	now := time.Now()
	for _, t := range tickets {
		d.turns++
		t.by, t.lane, t.turn, t.given, t.part = r.by, r.lane, d.turns, now, 0
		r.by.has[t.N] = t
		r.by.perLane[r.lane]++
		d.dealt++
		entries = append(entries, t.Entry)
	}
	r.by.post(order{Kind: orderAnswer, Lane: r.lane, Entries: entries})
}

// release takes a picture from its lane. d.mu must be held.
func (d *Dispatcher) release(t *ticket) {
	s := t.by
	t.by = nil
	delete(s.has, t.N)
	s.perLane[t.lane]--
	s.freed[t.lane] = time.Now()
	d.dealt--
	s.alone = s.alone && len(s.has) > 0
}

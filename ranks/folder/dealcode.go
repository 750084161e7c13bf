package folder

import (
	"math"
	"slices"
	"time"

	"halorun/internal/worker/grid"
)

// The user's code may take minutes for an image, and all threads of a rank share one process for it. So such
// images are dealt out to ranks, not to threads, and a rank gets only those that it will soon begin.

// dealToRank deals out the next image of a job with python or exec, and reports whether it could.
func (d *Dispatcher) dealToRank() bool {
	if !d.allLoaded() || d.queue.count == 0 {
		return false
	}
	least, threads, speeds := -1, 0, 0
	for _, s := range d.services {
		if s.threads > 0 {
			threads, speeds = threads+s.threads, speeds+s.speed()
		}
	}
	for i, r := range d.requests {
		if d.takesNext(r) && r.by.mayTakeMore(speeds-r.by.speed()) && (least < 0 || len(r.by.has) < len(d.requests[least].by.has)) {
			least = i
		}
	}
	if least < 0 {
		return false
	}
	tickets := d.queue.takeFor(d.requests[least], threads)
	if d.job.images > 0 && len(tickets) > 1 {
		w := &listWindow{tickets: tickets}
		for _, t := range tickets {
			t.within = w
		}
	}
	d.give(least, tickets...)
	return true
}

// allLoaded reports whether all ranks had loaded the user's code at some time. A host that lacks a module thus
// ends the job before any image is begun.
func (d *Dispatcher) allLoaded() bool {
	if !d.loaded {
		members := d.latest()
		d.loaded = members != nil && !slices.ContainsFunc(members, func(s *service) bool { return s.threads > 0 && !s.asked })
	}
	return d.loaded
}

// speed estimates the member's speed, relative to that of the others.
func (s *service) speed() int { return s.succeeded + 1 }

// mayTakeMore reports whether the member may get more images. others is the sum of the other
// members' speeds. The member must be able to finish its present images in half the time that the
// others need to empty the queue. Early estimates are poor, so it also must not have more images
// than it has finished.
func (s *service) mayTakeMore(others int) bool {
	calls := len(s.has) / max(1, s.job.images)
	if others == 0 { // hosts may still join
		return calls < max(s.threads, s.speed())
	}
	return calls < s.speed() && 2*len(s.has)*others < s.queue.count*s.speed()
}

// leaveTime is how long a member that leaves may go on with images on which the user's code works.
const leaveTime = 3 * time.Second

// returnCodeImages gives back the images of a job with python or exec.
func (m *Member) returnCodeImages() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, w := range m.working {
		if m.job.code != nil {
			w.cancel(errReturned)
		}
	}
}

// manyPlanes is the number of planes for each rank with which hardly any rank waits for the last planes of a stack.
const manyPlanes = 8

// gainsBySharing reports whether an image with user code should count as large despite its size.
// That holds if the job has fewer images than ranks, and sharing the blocks of every image leaves
// each rank fewer calls than one whole image has. It also holds for a stack of many planes, since
// only large images have checkpoints of their parts.
func (m *Member) gainsBySharing(w *work) bool {
	if m.job.code == nil || m.job.Split != DefaultLarge {
		return false
	}
	calls, ranks := math.MaxInt32, max(1, m.epochs.get().Ranks)
	for _, s := range w.image.Stages {
		if g := s.Grid(); g != nil {
			calls = min(calls, grid.Batches(g))
		}
	}
	if s := w.image.Stack; s != nil {
		if s.Input.Count >= manyPlanes*ranks {
			return true
		}
		calls *= s.Input.Count
	}
	return w.Among > 0 && w.Among*((calls+ranks-1)/ranks) < calls
}

package store

import (
	"slices"
	"time"
)

// maxLatest is how many of the latest images the store finds at once. Some of them may be deleted.
const maxLatest = 100

// ended is an image that has ended.
type ended struct {
	place
	at time.Time
}

// noteEnd adds an image to the latest ones if it has ended late enough.
func (s *Store) noteEnd(j *Job, i int) {
	p := &j.Images[i]
	if p.State != Done && p.State != Failed {
		return
	}
	at := len(s.latest)
	for at > 0 && s.latest[at-1].at.After(p.End.Time) {
		at--
	}
	if at == 0 && len(s.latest) == maxLatest {
		return
	}
	if len(s.latest) == maxLatest {
		s.latest = slices.Delete(s.latest, 0, 1)
		at--
	}
	s.latest = slices.Insert(s.latest, at, ended{place{j.ID, i}, p.End.Time})
}

// Ended is an image that has ended.
type Ended struct {
	Client string
	Image
}

// Latest returns at most n of the images that ended last, the latest first.
func (s *Store) Latest(n int) (all []Ended) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range slices.Backward(s.latest) {
		if p := s.image(e.job, e.image); p != nil && p.State != Deleted && len(all) < n {
			all = append(all, Ended{s.jobs[e.job].Client, *p})
		}
	}
	return all
}

package store

// Change is a change of an image. The changes of a job form a list, so that everybody who follows the
// job sees each of them once. The other fields are set when C is closed.
type Change struct {
	C      chan struct{}
	Number int // of the image
	Before State
	Image  Image
	Next   *Change // nil if the job was deleted
}

// Happened reports whether C is closed.
func (c *Change) Happened() bool {
	select {
	case <-c.C:
		return true
	default:
		return false
	}
}

// Follow is like Job, but also returns the next change.
func (s *Store) Follow(id string) (*Job, *Change) {
	s.mu.Lock()
	defer s.mu.Unlock()
	j := s.jobs[id]
	if j == nil {
		return nil, nil
	}
	if s.next[id] == nil {
		s.next[id] = &Change{C: make(chan struct{})}
	}
	return s.lend(j), s.next[id]
}

// changed tells those who follow a job that an image has changed from the state before.
func (s *Store) changed(id string, number int, before State) {
	if c := s.next[id]; c != nil {
		c.Number, c.Before, c.Image, c.Next = number, before, s.jobs[id].Images[number], &Change{C: make(chan struct{})}
		s.next[id] = c.Next
		close(c.C)
	}
}

// vanished tells those who follow a job that it was deleted.
func (s *Store) vanished(id string) {
	if c := s.next[id]; c != nil {
		delete(s.next, id)
		close(c.C)
	}
}

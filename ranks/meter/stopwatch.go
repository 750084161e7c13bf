package meter

import (
	"sync"
	"time"
)

// Stopwatch adds up times, including those that have not ended. It is safe for concurrent use.
type Stopwatch struct {
	mu      sync.Mutex
	running int
	since   time.Time
	sum     time.Duration
}

// Start counts the time until stop is called.
func (s *Stopwatch) Start() (stop func()) {
	s.change(+1)
	return func() { s.change(-1) }
}

// Total returns the time so far.
func (s *Stopwatch) Total() time.Duration { return s.change(0) }

func (s *Stopwatch) change(by int) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.running > 0 {
		s.sum += time.Duration(s.running) * now.Sub(s.since)
	}
	s.running, s.since = s.running+by, now
	return s.sum
}

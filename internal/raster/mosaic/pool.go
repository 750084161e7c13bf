package mosaic

import (
	"runtime"
	"slices"
	"sync"

	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
)

// pool keeps the cells and the open members of a VRT, and of those within it.
type pool struct {
	source.Counter
	spill  *view.Spill
	memory int64 // for cells, and as much for decoders

	mu     sync.Mutex
	parked []parked // the oldest first
	closed bool
}

// newPool returns the pool for a VRT of a width. If its chunk rows are aligned with those of all members, only the cells
// at the sides of a box stay.
func newPool(b source.Budget, width int, aligned bool) *pool {
	b.Memory /= 4
	if aligned {
		b.Memory /= 4
	}
	return &pool{spill: view.NewSpill(b, width), memory: b.Memory}
}

func (s *pool) close() {
	s.spill.Close()
	s.mu.Lock()
	all := s.parked
	s.parked, s.closed = nil, true
	s.mu.Unlock()
	for _, p := range all {
		p.close()
	}
}

// parked is a decoder that stays open between two reads.
type parked struct {
	*decoder
	memory int64 // 0 if it costs little to open the member again
}

// maxParked is the most members that stay open between reads. It is well below the usual limits of open files.
const maxParked = 100

// park keeps a decoder for later reads, and closes others if there are too many.
func (s *pool) park(d *decoder, of *member) {
	p := parked{decoder: d}
	if of.InOrder || d.Chunks().Caches {
		p.memory = max(1, source.MemoryOf(d))
	}
	var surplus []parked
	s.mu.Lock()
	if s.closed || of.InOrder && d.next == of.Size.Y {
		surplus = append(surplus, p)
	} else {
		s.parked = append(s.parked, p)
	}
	for i := s.surplus(); i >= 0; i = s.surplus() {
		surplus = append(surplus, s.parked[i])
		s.parked = slices.Delete(s.parked, i, i+1)
	}
	s.mu.Unlock()
	for _, p := range surplus {
		p.close()
	}
}

// surplus returns the index of a parked decoder that must be closed, or -1. s.mu must be held.
func (s *pool) surplus() int {
	var memory int64
	costly := 0
	for _, p := range s.parked {
		memory, costly = memory+p.memory, costly+int(min(p.memory, 1))
	}
	switch {
	case memory > s.memory && costly > runtime.GOMAXPROCS(0):
		return slices.IndexFunc(s.parked, func(p parked) bool { return p.memory > 0 })
	case len(s.parked) > maxParked:
		return max(0, slices.IndexFunc(s.parked, func(p parked) bool { return p.memory == 0 }))
	}
	return -1
}

// unpark returns the decoder that reaches row y of a member soonest, or nil if that is a new one.
func (s *pool) unpark(of *member, y int) *decoder {
	s.mu.Lock()
	defer s.mu.Unlock()
	best := -1
	for i, p := range s.parked {
		if p.key == of.Key && (p.next <= y || !of.InOrder) && (best < 0 || p.next > s.parked[best].next) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	d := s.parked[best].decoder
	s.parked = slices.Delete(s.parked, best, best+1)
	return d
}

package jpeg

import (
	"slices"
	"sync"

	"halorun/internal/machine"
)

// Share prepares for a few callers of ReadRows that take turns from top to bottom, at most the given number of rows
// apart. They then share one decoder: instead of skipping the rows of the others, a caller decodes them, and the
// image keeps their samples. 0 ends that. Any calls still get the same rows, but others may take longer.
func (m *Image) Share(rows int) {
	if rows == 0 || m.Keeps() || m.first.restart > 0 { // markers are faster
		m.shared.Store(nil)
		return
	}
	s := &shared{m: m, users: make([]int, ceil(min(rows, m.Height), m.frame.side*m.frame.v)+2)}
	s.changed.L = &s.mu
	m.shared.Store(s)
}

// shared is a decoder whose planes are a long ring of rows of MCUs.
type shared struct {
	m       *Image
	decoder *sequential // nil before the first read
	views   sync.Pool   // of *planes with the decoder's samples and their own lines

	mu           sync.Mutex
	changed      sync.Cond
	first, next  int   // the ring has the rows of MCUs from first to next-1
	users        []int // for each place in the ring, how many callers read from there on
	busy, failed bool  // a caller is decoding row next; decoding that row has failed
}

// readRows reads the first of some rows, and returns their number. It leaves the others, and all errors, to a Stream.
func (s *shared) readRows(y int, dst [][]byte) (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.decoder == nil && s.begin() != nil {
		return 0
	}
	view := s.views.Get().(*planes)
	defer s.views.Put(view)
	for rows := min(len(dst), s.m.Height-y); n < rows; {
		end := min(n+view.rows, rows)
		from, to := view.bands(y+n, y+end)
		switch {
		case from < s.first, s.next < to && s.failed:
			return n
		case s.next >= to:
			s.use(from, func() {
				for ; n < end; n++ {
					view.emit(y+n, dst[n])
				}
			})
		case s.busy || s.users[s.next%len(s.users)] > 0:
			s.changed.Wait()
		default:
			s.decode(s.next < to-len(s.users))
		}
	}
	return n
}

// begin creates the decoder. s.mu must be held, as for the methods below.
func (s *shared) begin() (err error) {
	if s.decoder, err = newSequential(s.m); err != nil {
		return err
	}
	p, size := s.decoder.planes, 0
	for _, l := range p.comps {
		size += len(s.users) * l.rows * l.stride
	}
	memory := machine.Large(size)
	for i := range p.comps {
		l := &p.comps[i]
		l.ring = len(s.users)
		l.samples, memory = memory[:l.ring*l.rows*l.stride], memory[l.ring*l.rows*l.stride:]
	}
	s.views.New = func() any {
		view := *p
		view.comps = slices.Clone(p.comps)
		for i := range view.comps {
			view.comps[i].line = slices.Clone(p.comps[i].line)
		}
		return &view
	}
	return nil
}

// use keeps the rows of MCUs from the given one on while read runs.
func (s *shared) use(band int, read func()) {
	s.users[band%len(s.users)]++
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.users[band%len(s.users)]--
		s.changed.Broadcast()
	}()
	read()
}

// decode replaces the oldest row of MCUs by the next one.
func (s *shared) decode(skip bool) {
	band, done := s.next, false
	s.busy, s.first = true, max(s.first, band+1-len(s.users))
	if skip {
		s.first = band + 1
	}
	s.mu.Unlock()
	defer func() { // also after a panic
		s.mu.Lock()
		s.busy, s.failed = false, !done
		if done {
			s.next++
		}
		s.changed.Broadcast()
	}()
	done = s.decoder.decode(band, skip) == nil
}

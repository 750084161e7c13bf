package jpeg

import (
	"slices"
	"sync"
)

// The most streams that idle keeps. There may be more readers if the image is Random, but damaged.
const (
	maxIdle       = 4
	maxIdleRandom = 16
)

// idle keeps streams between calls of ReadRows. A few callers that read rows in order then need
// only one pass each.
type idle struct {
	mu      sync.Mutex
	streams []*Stream
}

// take returns the stream that is closest to row y and can still reach it, or nil.
func (l *idle) take(y int) *Stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	best := -1
	for i, s := range l.streams {
		if s.reaches(y) && (best < 0 || s.band > l.streams[best].band) {
			best = i
		}
	}
	if best < 0 {
		return nil
	}
	s := l.streams[best]
	l.streams = slices.Delete(l.streams, best, best+1)
	return s
}

// put keeps a stream. If there are already the given number, it drops the oldest one.
func (l *idle) put(s *Stream, most int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.streams) == most {
		l.streams = slices.Delete(l.streams, 0, 1)
	}
	l.streams = append(l.streams, s)
}

func (l *idle) closeOldest() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.streams) > 0 {
		l.streams[0].Close()
		l.streams = slices.Delete(l.streams, 0, 1)
	}
}

// Random reports whether ReadRows takes time only for the rows that it delivers. That is so if
// there are restart markers between rows of MCUs. ReadRows searches the file for these markers,
// without decoding the data between them. After a missing marker it decodes all rows from the top.
func (m *Image) Random() bool {
	return !m.Keeps() && m.tables.restart > 0 && m.tables.restart%m.first.mcusX == 0
}

// Sequential reports whether reading the whole image needs memory only for some rows. Several
// processes can then each read the image from the top, instead of sending rows to each other.
func (m *Image) Sequential() bool { return !m.Keeps() }

// ReadRows reads len(dst) rows of Width·Channels bytes each, beginning with row y. It is safe for
// concurrent use. It decodes from the nearest place above: the rows of an earlier call, a restart
// marker between rows of MCUs, or the top.
func (m *Image) ReadRows(y int, dst [][]byte) error {
	shared := m.shared.Load()
	if shared != nil {
		n := shared.readRows(y, dst)
		y, dst = y+n, dst[n:]
	}
	if len(dst) == 0 {
		return nil
	}
	s := m.idle.take(y)
	fresh := s == nil
	if fresh {
		var err error
		if s, err = m.Stream(); err != nil {
			return err
		}
	}
	s.seek(y)
	if m.Keeps() { // the stream is too large to keep
		return s.ReadRows(dst)
	}
	if err := s.jump(); err != nil {
		return err
	}
	if fresh && s.band > 0 && s.band == s.first { // new streams cost nothing here, so they should not pile up
		m.idle.closeOldest()
	}
	if err := s.ReadRows(dst); err != nil {
		return err
	}
	if m.Random() {
		m.idle.put(s, maxIdleRandom)
	} else {
		m.idle.put(s, maxIdle)
	}
	return nil
}

// jump moves a sequential stream to the last restart marker before the rows that it needs, if that
// marker is ahead.
func (s *Stream) jump() error {
	m := s.planes.m
	if m.first.restart == 0 {
		return nil
	}
	bands, intervals := m.first.period()
	n := s.first / bands
	if n*bands <= s.band {
		return nil
	}
	start, err := m.index.find(m, n)
	if isDamage(err) {
		return nil // the faults above determine what is here
	}
	if err == nil {
		s.band = n * bands
		s.decoder.(*sequential).entropy.start(m.first, start, n*intervals)
	}
	return err
}

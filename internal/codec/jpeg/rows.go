package jpeg

import (
	"runtime"
	"slices"
	"sync"
)

// maxIdle returns the most streams that idle keeps: enough for all threads.
func maxIdle() int { return 2 + 2*runtime.GOMAXPROCS(0) }

// idle keeps streams between calls of ReadRows. A few callers that read rows in order then need
// only one pass each.
type idle struct {
	mu      sync.Mutex
	streams []*Stream
}

// take returns the stream that is closest to row y and can still reach it, or nil. It leaves the
// streams above a row of MCUs to their readers.
func (l *idle) take(y, band int) *Stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	best := -1
	for i, s := range l.streams {
		if s.reaches(y) && s.band >= band && (best < 0 || s.band > l.streams[best].band) {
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

// put keeps a stream. If there are already maxIdle, it drops the oldest one.
func (l *idle) put(s *Stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.streams) >= maxIdle() {
		l.streams[0].Close()
		l.streams = slices.Delete(l.streams, 0, 1)
	}
	l.streams = append(l.streams, s)
}

// Random reports whether ReadRows takes time only for the rows that it delivers. That is so if
// there are restart markers between rows of MCUs. ReadRows searches the file for these markers,
// without decoding the data between them. After a missing marker it decodes all rows from the top.
func (m *Image) Random() bool {
	return !m.Keeps() && m.tables.restart > 0 && m.tables.restart%m.first.mcusX == 0
}

// ReadRows reads len(dst) rows of Width·Channels bytes each, beginning with row y. It is safe for
// concurrent use. It decodes from the nearest place above: the rows of an earlier call, an entry
// point, or the top.
func (m *Image) ReadRows(y int, dst [][]byte) error {
	shared := m.shared.Load()
	if shared != nil {
		n := shared.readRows(y, dst)
		y, dst = y+n, dst[n:]
	}
	if len(dst) == 0 {
		return nil
	}
	s, err := m.streamAt(y)
	if err == nil {
		err = s.ReadRows(dst)
	}
	if err == nil && !m.Keeps() { // otherwise the stream is too large to keep
		m.idle.put(s)
	}
	return err
}

// streamAt returns a stream whose next row is y.
func (m *Image) streamAt(y int) (s *Stream, err error) {
	band := y/(m.frame.side*m.frame.v) - 1
	if s = m.idle.take(y, band); s != nil {
		s.seek(y)
		return s, nil
	}
	if s, err = m.Stream(); err != nil {
		return nil, err
	}
	s.seek(y)
	if m.Keeps() || s.first == 0 {
		return s, nil
	}

	across := m.first.mcusX
	t, err := m.entriesUpTo(s.first * across)
	if err != nil {
		return nil, err
	}
	e := t[t.before(s.first*across)]
	s.band = ceil(int(e.mcu), across)
	if nearer := m.idle.take(y, s.band); nearer != nil {
		s.Close()
		nearer.seek(y)
		return nearer, nil
	}
	return s, s.decoder.(*sequential).enter(e, s.band*across)
}

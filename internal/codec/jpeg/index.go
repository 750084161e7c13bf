package jpeg

import (
	"bytes"
	"io"
	"sync"
)

// index holds the offsets of the data after restart markers, as far as they have been searched for.
type index struct {
	mu      sync.Mutex
	starts  []int64 // offset of each period
	at      int64   // where to continue the search
	err     error
	buf     []byte
	markers int // how many were found
}

// period returns the length of a period, in rows of MCUs and in restart intervals. A period is the
// shortest run after which a restart marker falls at the start of a row, where decoding can begin.
func (s *scan) period() (bands, intervals int) {
	common, rest := s.restart, s.mcusX
	for rest > 0 {
		common, rest = rest, common%rest
	}
	return s.restart / common, s.mcusX / common
}

// find returns the offset of the data of a period.
func (x *index) find(m *Image, period int) (int64, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.starts == nil {
		x.starts, x.at = []int64{m.first.data}, m.first.data
	}
	for len(x.starts) <= period && x.err == nil {
		x.err = x.look(m)
	}
	if len(x.starts) <= period {
		return 0, x.err
	}
	return x.starts[period], nil
}

// look searches the next part of the file for markers.
func (x *index) look(m *Image) error {
	if x.buf == nil {
		x.buf = make([]byte, 4*sourceSize)
	}
	b := x.buf[:min(int64(len(x.buf)), m.size-x.at)]
	if n, err := m.src.ReadAt(b, x.at); n < len(b) && err != io.EOF {
		return err
	} else if n < 2 {
		return errShort
	} else {
		b = b[:n]
	}
	_, intervals := m.first.period()
	at := 0
	for {
		n := bytes.IndexByte(b[at:], 0xff)
		if n < 0 {
			x.at += int64(len(b))
			return nil
		}
		at += n
		if at+1 == len(b) { // the second byte is in the next part
			x.at += int64(at)
			return nil
		}
		switch marker := b[at+1]; {
		case marker == 0:
			at += 2
		case marker == 0xff:
			at++
		case marker == markerRST0+byte(x.markers)&7:
			at += 2
			x.markers++
			if x.markers%intervals == 0 {
				x.starts = append(x.starts, x.at+int64(at))
			}
		default:
			return damaged("found marker %#x instead of restart marker %#x", marker, markerRST0+x.markers&7)
		}
	}
}

package jpeg

import (
	"math"

	"halorun/internal/scratch"
)

// bandDecoder decodes one row of MCUs after the other.
type bandDecoder interface {
	decode(band int, skip bool) error
	close()
}

// Stream reads the rows of an image from top to bottom.
type Stream struct {
	planes  *planes
	decoder bandDecoder
	band    int // the next row of MCUs to decode
	first   int // the first row of MCUs whose samples are needed
	y       int // the next row of the image
	err     error
}

// Stream returns a stream of all rows, which takes about Memory bytes.
func (m *Image) Stream() (*Stream, error) { return m.StreamIn(math.MaxInt64, nil) }

// StreamIn returns a Stream that takes about the given number of bytes, but not fewer than Least.
// Coefficients that need more memory go into a scratch file.
func (m *Image) StreamIn(memory int64, file scratch.Maker) (*Stream, error) {
	if m.Keeps() {
		if memory >= m.Memory() {
			file = nil
		}
		b, err := newBuffered(m, memory, file)
		if err != nil {
			return nil, err
		}
		return &Stream{planes: b.planes, decoder: b}, nil
	}
	d, err := newSequential(m)
	if err != nil {
		return nil, err
	}
	return &Stream{planes: d.planes, decoder: d}, nil
}

// ReadRows reads the next len(dst) rows, with Width·Channels bytes each.
func (s *Stream) ReadRows(dst [][]byte) error {
	for _, d := range dst {
		if s.err != nil {
			return s.err
		}
		if s.y >= s.planes.m.Height {
			s.err = errBeyond
			return s.err
		}
		if s.err = s.decode(s.y); s.err != nil {
			return s.err
		}
		s.planes.emit(s.y, d)
		s.y++
	}
	return nil
}

// reaches reports whether row y can be read next: the rows of MCUs that it needs are still buffered
// or not yet decoded.
func (s *Stream) reaches(y int) bool {
	from, _ := s.planes.bands(y, y+1)
	return from >= s.band || from >= s.first && from >= s.band-s.planes.comps[0].ring
}

// seek moves to a row that the stream can reach.
func (s *Stream) seek(y int) {
	s.y = y
	if from, _ := s.planes.bands(y, y+1); from > s.band && y < s.planes.m.Height {
		s.first = from
	}
}

// decode decodes the rows of MCUs that row y needs.
func (s *Stream) decode(y int) error {
	if y+s.planes.m.frame.v < s.band*s.planes.rows { // saves the divisions in bands
		return nil
	}
	_, to := s.planes.bands(y, y+1)
	for ; s.band < to; s.band++ {
		if err := s.decoder.decode(s.band, s.band < s.first); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the stream.
func (s *Stream) Close() error {
	if s.err != errClosed {
		s.decoder.close()
	}
	s.err = errClosed
	return nil
}

package png

import (
	"errors"
	"fmt"
	"io"

	"halorun/internal/codec/inflate"
	"halorun/internal/scratch"
)

// One block is decompressed while another is unfiltered. A third may hold the row above, and the
// others wait.
const (
	blockBytes = 128 << 10 // about how much is decompressed at a time
	blocks     = 5
)

// block holds rows as they are stored, each after its filter type, or the error after the last row.
type block struct {
	bytes []byte
	rows  int
	row   int // bytes per row, including the filter type
	pass  int
	err   error
}

// Stream reads rows from top to bottom. Only one goroutine at a time may use it.
type Stream struct {
	m       *Image
	passes  []pass
	filters *unfilterer

	full chan *block // decompressed, in order; the last one has an error
	free chan *block
	stop chan struct{} // closed by Close
	done chan struct{} // closed when the decompressing goroutine ends

	now, before *block    // the current block, and the one that may hold the row above
	at          int       // rows of now that were read
	above       []byte    // nil for the first row of a pass
	y           int       // the next row of the image
	evenRows    *evenRows // of an interlaced image
	err         error     // returned by all later calls
}

var errClosed = errors.New("the stream is closed")

// StreamIn returns a Stream that takes about the given number of bytes, but not fewer than Least.
// If an interlaced image needs more, its even rows go into a scratch file.
func (m *Image) StreamIn(memory int64, file scratch.Maker) (*Stream, error) {
	s := &Stream{m: m, passes: m.passes(), filters: newUnfilterer(m.pixelBytes())}
	if m.interlaced {
		if memory >= m.Memory() {
			file = nil
		}
		var err error
		if s.evenRows, err = newEvenRows(m, s.passes, file); err != nil {
			return nil, err
		}
	}
	s.full, s.free = make(chan *block, blocks+1), make(chan *block, blocks)
	for range blocks {
		s.free <- new(block)
	}
	s.stop, s.done = make(chan struct{}), make(chan struct{})
	go s.inflate()
	return s, nil
}

// Keeps reports whether a Stream stores half of the image before it delivers a row. It does so if
// the image is interlaced.
func (m *Image) Keeps() bool { return m.interlaced }

// Memory returns about how many bytes a Stream takes. For an interlaced image, this includes half
// of its samples.
func (m *Image) Memory() int64 { return m.streamBytes() + m.evenBytes() }

// Least returns about how many bytes a Stream takes if it may use a scratch file.
func (m *Image) Least() int64 { return m.streamBytes() + min(m.evenBytes(), m.spillBytes()) }

// streamBytes returns about how many bytes a Stream takes for decompression.
func (m *Image) streamBytes() int64 {
	n := int64(fileBuffer + inflate.ReaderBytes)
	largest := m.passes()
	row := 1 + m.rowBytes(largest[len(largest)-1].width)
	return n + blocks*int64(max(row, blockBytes))
}

// inflate fills blocks until all rows are decompressed, an error occurs or the stream is closed.
func (s *Stream) inflate() {
	defer close(s.done)
	s.full <- &block{err: s.inflateAll()} // never blocks: full has room for all blocks
}

func (s *Stream) inflateAll() error {
	f := newInflater(s.m.src, s.m.data, s.m.size)
	defer f.close()
	for i, p := range s.passes {
		row := 1 + s.m.rowBytes(p.width)
		for left := p.height; left > 0; {
			var b *block
			select {
			case b = <-s.free:
			case <-s.stop:
				return errClosed
			}
			rows := min(left, max(1, blockBytes/row))
			if n := rows * row; cap(b.bytes) < n {
				b.bytes = make([]byte, n)
			} else {
				b.bytes = b.bytes[:n]
			}
			n, err := io.ReadFull(&f.flate, b.bytes)
			b.pass, b.row, b.rows = i, row, n/row
			s.full <- b // never blocks
			if err != nil {
				return inflateError(err)
			}
			left -= rows
		}
	}
	if err := f.end(); err != nil {
		return err
	}
	return io.EOF
}

// ReadRows reads the next rows into dst, into slices of Width·Channels bytes each. With the last
// row, it also checks the rest of the image data. Errors are of type Damage, except for errors of
// reading the file.
func (s *Stream) ReadRows(dst [][]byte) error {
	if s.err != nil || len(dst) == 0 {
		return s.err
	}
	if len(dst) > s.m.Height-s.y {
		return fmt.Errorf("cannot read %d rows: only %d of %d are left", len(dst), s.m.Height-s.y, s.m.Height)
	}
	s.err = s.readRows(dst)
	return s.err
}

func (s *Stream) readRows(dst [][]byte) error {
	if s.evenRows != nil && s.y == 0 {
		if err := s.readEvenRows(); err != nil {
			return err
		}
	}
	for _, d := range dst {
		d = d[:s.m.Width*s.m.Channels]
		if s.evenRows != nil && s.y%2 == 0 {
			if err := s.evenRows.merge(d, s.y); err != nil {
				return err
			}
		} else {
			row, _, err := s.next()
			if err != nil {
				return err
			}
			s.m.deliver(d, row)
		}
		s.y++
	}
	if s.y == s.m.Height {
		return s.end()
	}
	return nil
}

// end waits for the result of the checks after the last row.
func (s *Stream) end() error {
	if _, _, err := s.next(); err != io.EOF {
		return err
	}
	return nil
}

// next returns the next stored row and the number of its pass. The row is valid until the call
// after the next one.
func (s *Stream) next() (row []byte, pass int, err error) {
	if s.now == nil || s.at == s.now.rows {
		if s.before != nil {
			s.free <- s.before // never blocks
		}
		s.before, s.now, s.at = s.now, <-s.full, 0
		for s.now.err == nil && s.now.rows == 0 {
			s.free <- s.now
			s.now = <-s.full
		}
		if s.now.err != nil {
			return nil, 0, s.now.err
		}
		if s.before == nil || s.before.pass != s.now.pass {
			s.above = nil
		}
	}
	b := s.now
	row = b.bytes[s.at*b.row : (s.at+1)*b.row]
	s.at++
	filter, row := row[0], row[1:]
	if filter >= filters {
		return nil, 0, damagef("a row has the unknown filter type %d", filter)
	}
	s.filters.undo(filter, row, s.above)
	s.above = row
	return row, b.pass, nil
}

// Close ends the stream.
func (s *Stream) Close() error {
	if s.err != errClosed {
		s.err = errClosed
		close(s.stop)
		<-s.done
		s.evenRows.close()
	}
	return nil
}

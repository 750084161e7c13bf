package tiff

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

// reader decodes rows, and caches what the next calls may need.
type reader struct {
	*Image
	cache *cache

	mu      sync.Mutex // protects the fields below
	cursors []*cursor  // one for each column of a row of cells; may be nil
	row     int        // the row of cells of the cursors
}

func (m *Image) newReader(limit int64) *reader { return &reader{Image: m, cache: newCache(limit)} }

// Random reports whether ReadRows takes time only for the rows that it delivers. If not, large
// strips are decoded from their first row on, so rows should be read from top to bottom, by one
// goroutine.
func (m *Image) Random() bool { return m.mode != modeRows }

// ReadRows reads rows into dst, beginning with row y. Each row has Width·Channels bytes: 8-bit
// samples of grey, or of red, green and blue.
func (m *Image) ReadRows(y int, dst [][]byte) error {
	m.once.Do(func() { m.shared = m.newReader(m.limit) })
	return m.shared.readRows(y, dst)
}

func (r *reader) readRows(y int, dst [][]byte) error {
	if y < 0 || len(dst) > r.Height-y {
		return fmt.Errorf("rows %d to %d do not exist; the TIFF has %d rows", y, y+len(dst)-1, r.Height)
	}
	for len(dst) > 0 {
		row := y / r.blocks.blockH
		from := y - row*r.blocks.blockH
		n := min(len(dst), r.blocks.rows(row)-from)
		if err := r.band(row, from, dst[:n]); err != nil {
			return damaged(err)
		}
		y, dst = y+n, dst[n:]
	}
	return nil
}

// band reads rows that lie in one row of cells.
func (r *reader) band(row, from int, dst [][]byte) error {
	if r.mode == modeRows {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.row != row {
			r.rewind()
			r.row = row
		}
	}
	s := r.unpack.pool.Get().(*unpackScratch)
	defer r.unpack.pool.Put(s)
	for column := range r.blocks.across {
		var err error
		switch r.mode {
		case modeRaw:
			err = r.raw(row, column, from, dst, s)
		case modeWhole:
			err = r.cell(row, column, from, dst, s)
		default:
			err = r.readForward(row, column, from, dst, s)
		}
		if err != nil {
			return fmt.Errorf("strip or tile %d: %w", r.blocks.block(row, column, 0), err)
		}
	}
	return nil
}

// part returns the part of a row of the picture that a column of cells covers.
func (r *reader) part(dst []byte, column int) []byte {
	at := column * r.blocks.blockW * r.Channels
	return dst[at : at+r.blocks.columns(column)*r.Channels]
}

// rawBytes is how much uncompressed data is read at once.
const rawBytes = 256 << 10

// raw reads rows of uncompressed blocks.
func (r *reader) raw(row, column, from int, dst [][]byte, s *unpackScratch) error {
	b := r.blocks
	at := make([]int64, b.planes)
	for p := range at {
		var err error
		if at[p], _, err = b.place(b.block(row, column, p)); err != nil {
			return err
		}
		at[p] += int64(from) * b.rowBytes
	}
	once := max(1, rawBytes/int(b.rowBytes))
	for len(dst) > 0 {
		rows := min(len(dst), once)
		if r.open && rows == 1 {
			if err := r.readAt(dst[0][:b.rowBytes], at[0]); err != nil {
				return err
			}
			at[0] += b.rowBytes
			dst = dst[1:]
			continue
		}
		size := rows * int(b.rowBytes)
		s.raw = sized(s.raw, size*b.planes)
		for p := range at {
			if err := r.readAt(s.raw[p*size:(p+1)*size], at[p]); err != nil {
				return err
			}
			at[p] += int64(size)
		}
		if r.unpack.reversed {
			reverseBits(s.raw)
		}
		r.convertRows(column, rows, s, func(y int) []byte { return r.part(dst[y], column) })
		dst = dst[rows:]
	}
	return nil
}

// readAt fills b. The data was there when the picture was parsed.
func (m *Image) readAt(b []byte, at int64) error {
	err := m.file.readAt(b, at)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errors.New("the file was truncated while it was read")
	}
	return err
}

// cell reads rows of a cell that is decoded completely.
func (r *reader) cell(row, column, from int, dst [][]byte, s *unpackScratch) error {
	number := r.blocks.block(row, column, 0)
	rows, width := r.blocks.rows(row), r.blocks.columns(column)*r.Channels
	if len(dst) == rows && !r.cache.has(number) {
		if whole, ok := contiguous(dst); ok && r.plain(row, column) && r.blocks.across == 1 {
			return r.unpack.block(whole, r.blocks, number, row, rows, s)
		}
		return r.decode(row, column, s, func(y int) []byte { return r.part(dst[y], column) })
	}
	return r.cache.use(number, rows*width, from+len(dst) < rows, func(pixels []byte) error {
		if r.plain(row, column) {
			return r.unpack.block(pixels, r.blocks, number, row, rows, s)
		}
		return r.decode(row, column, s, func(y int) []byte { return pixels[y*width : (y+1)*width] })
	}, func(pixels []byte) {
		for i, d := range dst {
			copy(r.part(d, column), pixels[(from+i)*width:(from+i+1)*width])
		}
	})
}

// plain reports whether a cell has a single block that contains exactly its pixels.
func (r *reader) plain(row, column int) bool {
	return r.convert.copies && r.blocks.stored(row) == r.blocks.rows(row) && r.blocks.blockW == r.blocks.columns(column)
}

// contiguous returns the rows as one slice if they follow each other in memory.
func contiguous(rows [][]byte) ([]byte, bool) {
	n := len(rows[0])
	total := n * len(rows)
	if total > cap(rows[0]) {
		return nil, false
	}
	whole := rows[0][:total]
	for y, r := range rows {
		if len(r) != n || &r[0] != &whole[y*n] {
			return nil, false
		}
	}
	return whole, true
}

// decode decodes a cell into rows.
func (r *reader) decode(row, column int, s *unpackScratch, dst func(y int) []byte) error {
	b := r.blocks
	full, rows := b.stored(row)*int(b.rowBytes), b.rows(row)
	s.raw = sized(s.raw, b.planes*full)
	for p := range b.planes {
		if err := r.unpack.block(s.raw[p*full:(p+1)*full:(p+1)*full], b, b.block(row, column, p), row, rows, s); err != nil {
			return err
		}
	}
	r.convertRows(column, rows, s, dst)
	return nil
}

// convertRows converts the first rows in s.raw, which holds one plane after the other.
func (r *reader) convertRows(column, rows int, s *unpackScratch, dst func(y int) []byte) {
	b := r.blocks
	n, planeBytes := b.columns(column), len(s.raw)/b.planes
	s.row = sized(s.row, r.convert.scratchBytes(n))
	for y := range rows {
		s.planes = s.planes[:0]
		for p := range b.planes {
			s.planes = append(s.planes, s.raw[p*planeBytes+y*int(b.rowBytes):][:b.rowBytes])
		}
		r.convert.row(dst(y), s.planes, n, s.row)
	}
}

// readForward reads rows of a cell that is decoded row by row.
func (r *reader) readForward(row, column, from int, dst [][]byte, s *unpackScratch) (err error) {
	if r.cursors == nil {
		r.cursors = make([]*cursor, r.blocks.across)
	}
	c := r.cursors[column]
	if c != nil && c.next > from {
		c.done()
		c = nil
	}
	r.cursors[column] = nil
	if c == nil {
		if c, err = r.newCursor(row, column); err != nil {
			return err
		}
	}
	n := r.blocks.columns(column)
	for c.next < from {
		if err := c.row(r.unpack, s); err != nil {
			c.done()
			return err
		}
	}
	for _, d := range dst {
		if err := c.row(r.unpack, s); err != nil {
			c.done()
			return err
		}
		s.row = sized(s.row, max(len(s.row), r.convert.scratchBytes(n)))
		r.convert.row(r.part(d, column), c.raw, n, s.row)
	}
	if c.next == r.blocks.rows(row) {
		c.done()
		c = nil
	}
	r.cursors[column] = c
	return nil
}

// rewind closes the cursors.
func (r *reader) rewind() {
	for i, c := range r.cursors {
		if c != nil {
			c.done()
			r.cursors[i] = nil
		}
	}
}

// Stream reads all rows from top to bottom.
type Stream struct {
	reader *reader
	next   int
}

// Stream returns a reader of all rows. It decodes each strip and tile once, and takes about Memory
// bytes.
func (m *Image) Stream() (*Stream, error) {
	return &Stream{reader: m.newReader(m.bandBytes())}, nil
}

// ReadRows reads the next rows into dst, into slices of Width·Channels bytes each.
func (s *Stream) ReadRows(dst [][]byte) error {
	if err := s.reader.readRows(s.next, dst); err != nil {
		return err
	}
	s.next += len(dst)
	return nil
}

// Close frees the memory of the stream.
func (s *Stream) Close() error {
	s.reader.mu.Lock()
	defer s.reader.mu.Unlock()
	s.reader.rewind()
	s.reader.cache = newCache(0)
	return nil
}

// bandBytes returns the size of the pixels in a row of cells.
func (m *Image) bandBytes() int64 {
	return int64(m.Width) * int64(m.Channels) * int64(min(m.blocks.blockH, m.Height))
}

// Memory returns about how many bytes a Stream takes: the pixels of a row of tiles, and a block
// before and after it is decoded.
func (m *Image) Memory() int64 {
	scratch := int64(m.convert.scratchBytes(m.blocks.columns(0)))
	switch m.mode {
	case modeRaw:
		return scratch + int64(m.blocks.planes)*max(rawBytes, m.blocks.rowBytes)
	case modeRows:
		return scratch + m.rowsMemory()
	}
	cell := m.blocks.cellBytes()
	if isJPEG(m.unpack.compression) {
		cell *= 3 // its planes, and the compressed bytes
	}
	if m.unpack.compression == compressLERC {
		cell += 4 * cell / int64(m.unpack.bits/8) // 8 bytes a sample
	}
	if m.unpack.compression == compressWebP {
		cell *= 4
	}
	return scratch + m.bandBytes() + 2*cell
}

package raster

import (
	"io"
	"sync"
)

// conversion converts stored pixels to samples of the picture.
type conversion struct {
	pixels, bytes int // a group of pixels takes that many bytes in the file
	channels      int // bytes of a delivered pixel
	// apply fills dst with the samples of len(dst)/channels pixels. src begins at the start of a
	// group and holds enough pixels.
	apply func(dst, src []byte)
}

// conversionBytes is how much is read at a time. It fits into the processor's cache.
const conversionBytes = 256 << 10

var conversionBuffers = sync.Pool{New: func() any { b := make([]byte, conversionBytes); return &b }}

// readConverted fills dst with rows, beginning with row y. It never allocates more than
// conversionBytes per call, however long a row is.
func (p *storedRows) readConverted(f io.ReaderAt, y int, dst [][]byte) error {
	c := p.convert
	held := conversionBuffers.Get().(*[]byte)
	defer conversionBuffers.Put(held)
	return p.adjacent(y, dst, func(rows [][]byte, at int64) error {
		if p.rowBytes > conversionBytes {
			for _, row := range rows {
				if err := c.wide(f, row, at, p.rowBytes, *held); err != nil {
					return err
				}
				at += int64(p.rowBytes)
			}
			return nil
		}
		for most := conversionBytes / p.rowBytes; len(rows) > 0; {
			n := min(most, len(rows))
			src := (*held)[:n*p.rowBytes]
			if _, err := f.ReadAt(src, at); err != nil {
				return truncatedError(err)
			}
			for i, row := range rows[:n] {
				c.apply(row, src[i*p.rowBytes:(i+1)*p.rowBytes])
			}
			rows, at = rows[n:], at+int64(len(src))
		}
		return nil
	})
}

// wide reads a row that is larger than buf, piece by piece.
func (c *conversion) wide(f io.ReaderAt, row []byte, at int64, rowBytes int, buf []byte) error {
	groups := max(1, len(buf)/c.bytes)
	if c.bytes > len(buf) { // one pixel has very many samples
		buf = make([]byte, c.bytes)
	}
	for len(row) > 0 {
		n := min(groups*c.pixels*c.channels, len(row))
		src := buf[:min(groups*c.bytes, rowBytes)]
		if _, err := f.ReadAt(src, at); err != nil {
			return truncatedError(err)
		}
		c.apply(row[:n], src)
		row, at, rowBytes = row[n:], at+int64(len(src)), rowBytes-len(src)
	}
	return nil
}

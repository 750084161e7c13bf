package source

import (
	"io"
	"sync"
)

// Conversion converts stored pixels to samples of the image.
type Conversion struct {
	Pixels, Bytes int // a group of pixels takes that many bytes in the file
	PixelBytes    int // bytes of a delivered pixel
	// Apply fills dst with the samples of len(dst)/channels pixels. src begins at the start of a
	// group and holds enough pixels.
	Apply func(dst, src []byte)
}

// conversionBytes is how much is read at a time. It fits into the processor's cache.
const conversionBytes = 256 << 10

var conversionBuffers = sync.Pool{New: func() any { b := make([]byte, conversionBytes); return &b }}

// readConverted fills dst with rows, beginning with row y. It never allocates more than
// conversionBytes per call, however long a row is.
func (p *Rows) readConverted(f io.ReaderAt, y int, dst [][]byte) error {
	c := p.Convert
	held := conversionBuffers.Get().(*[]byte)
	defer conversionBuffers.Put(held)
	return p.Adjacent(y, dst, func(rows [][]byte, at int64) error {
		if p.Bytes > conversionBytes {
			for _, row := range rows {
				if err := c.wide(f, row, at, p.Bytes, *held); err != nil {
					return err
				}
				at += int64(p.Bytes)
			}
			return nil
		}
		for most := conversionBytes / p.Bytes; len(rows) > 0; {
			n := min(most, len(rows))
			src := (*held)[:n*p.Bytes]
			if _, err := f.ReadAt(src, at); err != nil {
				return TruncatedError(err)
			}
			for i, row := range rows[:n] {
				c.Apply(row, src[i*p.Bytes:(i+1)*p.Bytes])
			}
			rows, at = rows[n:], at+int64(len(src))
		}
		return nil
	})
}

// wide reads a row that is larger than buf, piece by piece.
func (c *Conversion) wide(f io.ReaderAt, row []byte, at int64, rowBytes int, buf []byte) error {
	groups := max(1, len(buf)/c.Bytes)
	if c.Bytes > len(buf) { // one pixel has very many samples
		buf = make([]byte, c.Bytes)
	}
	for len(row) > 0 {
		n := min(groups*c.Pixels*c.PixelBytes, len(row))
		src := buf[:min(groups*c.Bytes, rowBytes)]
		if _, err := f.ReadAt(src, at); err != nil {
			return TruncatedError(err)
		}
		c.Apply(row[:n], src)
		row, at, rowBytes = row[n:], at+int64(len(src)), rowBytes-len(src)
	}
	return nil
}

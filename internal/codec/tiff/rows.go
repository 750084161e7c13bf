package tiff

import (
	"bufio"
	"errors"
	"io"
	"math"

	"github.com/klauspost/compress/zstd"

	"halorun/internal/codec/inflate"
)

// maxStreamWindow is the largest window of a zstd stream that is accepted when blocks are decoded
// row by row.
const maxStreamWindow = 32 << 20

// bufferBytes is how much of a large block is read at once.
const bufferBytes = 64 << 10

// cursor reads the rows of a cell whose blocks are too large to be decoded completely.
type cursor struct {
	next   int         // the next row
	planes []io.Reader // nil for those that are not read
	done   func()
	raw    [][]byte // one row of each plane
}

// cursorBytes returns about how much memory a cursor takes.
func (m *Image) cursorBytes() int64 {
	decoder := int64(inflate.ReaderBytes - bufferBytes) // LZW takes less
	switch m.unpack.compression {
	case compressLogLuv:
		decoder = 4 * int64(m.blocks.blockW)
	case compressLZMA:
		decoder = maxLZMAWindow
	case compressZstd:
		decoder = 20 << 20 // twice the window of level 19
	case compressFaxRuns, compressFaxWords, compressFax3, compressFax4:
		decoder = 16 * int64(m.blocks.blockW)
	case compressJPEG, compressOldJPEG:
		decoder = 512<<10 + 96*int64(m.blocks.blockW)*int64(m.unpack.inBlock) // two rows of MCUs
	}
	return int64(len(m.planes)) * (decoder + bufferBytes + m.blocks.rowBytes)
}

// rowsMemory returns how much memory the cursors of a row of cells take.
func (m *Image) rowsMemory() int64 {
	n, ok := product(int64(m.blocks.across), m.cursorBytes())
	if !ok {
		return 1 << 62
	}
	return n
}

// newCursor returns a cursor at the first row of a cell.
func (m *Image) newCursor(row, column int) (*cursor, error) {
	c := &cursor{planes: make([]io.Reader, m.blocks.planes), raw: make([][]byte, m.blocks.planes)}
	var closers []func()
	c.done = func() {
		for _, f := range closers {
			f()
		}
	}
	for _, p := range m.planes {
		at, n, err := m.blocks.place(m.blocks.block(row, column, p))
		if err == nil && int64(m.blocks.stored(row))*m.blocks.rowBytes/m.unpack.expansion > n {
			err = errors.New("its data is too short for its pixels")
		}
		if err != nil {
			c.done()
			return nil, err
		}
		r, done, err := m.rows(io.NewSectionReader(m.file.src, at, n), row)
		if err != nil {
			c.done()
			return nil, err
		}
		if done != nil {
			closers = append(closers, done)
		}
		c.planes[p], c.raw[p] = r, make([]byte, m.blocks.rowBytes)
	}
	return c, nil
}

// rows returns a reader of the decompressed rows of a block. row is the row of cells.
func (m *Image) rows(block *io.SectionReader, row int) (r io.Reader, done func(), err error) {
	if !isJPEG(m.unpack.compression) {
		r, done, err = m.unpack.stream(block)
		if err == nil && m.unpack.chroma.some() {
			r = &subsampledRows{subsampled: m.unpack.chroma, src: r}
		}
		return r, done, err
	}
	j, err := m.unpack.newJPEGRows(block, block.Size(), m.blocks.stored(row))
	if err != nil {
		return nil, nil, err
	}
	return j, j.close, nil
}

// stream returns a reader that decompresses a block. done frees the decoder, and may be nil.
func (u *unpacker) stream(src io.Reader) (r io.Reader, done func(), err error) {
	if u.reversed {
		src = reversedReader{src}
	}
	if u.compression == compressLZW {
		return newLZWReader().begin(make([]byte, 0, bufferBytes), src), nil, nil
	}
	b := bufio.NewReaderSize(src, bufferBytes)
	switch u.compression {
	case compressNone:
		return b, nil, nil
	case compressFaxRuns, compressFaxWords, compressFax3, compressFax4:
		return newFaxReader(u.fax, u.blockW, nil, b), nil, nil
	case compressLZMA:
		r, err := newLZMAReader(b, math.MaxInt64)
		return r, nil, err
	case compressLogLuv:
		return newLogLuvReader(b, u.blockW, u.inBlock), nil, nil
	case compressPackBits:
		return &packBitsReader{src: b}, nil, nil
	case compressZstd:
		z, err := newZstdStream(b)
		if err != nil {
			return nil, nil, err
		}
		return z, z.Close, nil
	}
	return inflate.NewReader(src), nil, nil
}

// row decodes the next row into raw.
func (c *cursor) row(u *unpacker, s *unpackScratch) error {
	for p, r := range c.planes {
		if r == nil {
			continue
		}
		if _, err := io.ReadFull(r, c.raw[p]); err != nil {
			return err
		}
		u.unpredictRow(c.raw[p], s)
	}
	c.next++
	return nil
}

func newZstdStream(src io.Reader) (*zstd.Decoder, error) {
	return zstd.NewReader(src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxStreamWindow))
}

// reversedReader reverses the bits of each byte.
type reversedReader struct{ io.Reader }

func (r reversedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	reverseBits(b[:n])
	return n, err
}

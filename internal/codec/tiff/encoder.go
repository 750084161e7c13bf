package tiff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"sync"

	"github.com/klauspost/compress/flate"

	"halorun/internal/codec/inflate"
	"halorun/internal/codec/zstdblock"
	"halorun/internal/rowbuf"
)

// segmentBytes is about how many bytes of samples a strip of a compressed TIFF has.
const segmentBytes = 512 << 10

// Encoder encodes the segments of a compressed TIFF. Each segment is a strip. An Encoder is safe
// for concurrent use.
type Encoder struct {
	given, out             Output // the rows of Encode, and those of the file
	rowBytes               int
	rows                   int // per segment
	big                    bool
	header                 []byte
	offsets                int       // where header has the table of strip offsets
	sizes                  int       // where header has the table of strip sizes
	maskOffsets, maskSizes int       // the same for the mask
	pool                   sync.Pool // of *encodeScratch
}

type encodeScratch struct {
	strip    []byte
	groups   []byte // of a row, for predictor 3
	deflate  *flate.Writer
	deflated bytes.Buffer
	zstd     *zstdblock.Encoder
	lzw      *lzwTable
}

func (o Output) predictor() int {
	switch {
	case o.Compression != LZW && o.Compression != Deflate && o.Compression != Zstd:
		return 1
	case o.Predictor > 0:
		return o.Predictor
	case o.Palette != nil: // differences between classes mean nothing
		return 1
	case o.Type.IsFloat() && o.Meta.IsOME(): // Bio-Formats refuses predictor 3
		return 1
	case o.Type.IsFloat():
		return 3
	}
	return 2
}

// segmentRows returns the number of rows per segment. It depends only on the width of the image.
func (o Output) segmentRows() int { return max(1, segmentBytes/(o.Width*o.pixelBytes())) }

func (o Output) segments() int { return (o.Height-1)/o.segmentRows() + 1 }

// NewEncoder returns an encoder, or an error if the options are invalid. The file is a BigTIFF if
// it could reach 4 GiB.
func NewEncoder(o Output) (*Encoder, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	e := newStripEncoder(o)
	o = o.stored()
	strips := o.segments()
	layOut := func() {
		e.header, e.offsets, e.sizes = o.header(min(e.rows, o.Height), strips, e.big, 8)
		if o.HasMask() {
			e.header, e.maskOffsets, e.maskSizes = e.appendMaskDirectory(e.header)
		}
	}
	layOut()
	if !e.big && int64(len(e.header))+int64(strips)*int64(e.Bound()+1) > math.MaxUint32 {
		e.big = true
		layOut()
	}
	return e, nil
}

// newStripEncoder returns an Encoder without a header, which is enough for encodeStrip.
func newStripEncoder(o Output) *Encoder {
	o.Predictor = o.predictor()
	out := o.stored()
	e := &Encoder{given: o, out: out, rowBytes: o.Width * out.pixelBytes(), rows: out.segmentRows(), big: o.Big}
	e.pool.New = func() any { return new(encodeScratch) }
	return e
}

// SegmentRows returns the number of rows per segment. The last segment may have fewer.
func (e *Encoder) SegmentRows() int { return e.rows }

// Segments returns the number of segments.
func (e *Encoder) Segments() int { return e.out.segments() }

// Bound returns the largest possible size of a segment in bytes.
func (e *Encoder) Bound() int { return e.stripBound() + e.out.maskBytes(min(e.rows, e.out.Height)) }

func (e *Encoder) stripBound() int {
	n := e.rowBytes * min(e.rows, e.out.Height)
	switch e.out.Compression {
	case LZW:
		return n + n/2 + n/1024 + 16 // up to 12 bits per byte
	case PackBits:
		return n + (e.rowBytes/128+1)*min(e.rows, e.out.Height)
	case Group4:
		return 2*n + 8*min(e.rows, e.out.Height) // up to 7 bits for each change of colour, and 2 for each above
	case Deflate, Zstd:
		return n + n/256 + 1024
	}
	return n
}

// Encode appends the segment that begins at row y, a multiple of SegmentRows. The result depends
// only on the rows and the options.
func (e *Encoder) Encode(dst []byte, y int, rows [][]byte) ([]byte, error) {
	if y%e.rows != 0 || y < 0 || len(rows) != min(e.rows, e.out.Height-y) {
		return dst, fmt.Errorf("rows %d to %d of the TIFF are not a strip of %d rows", y, y+len(rows)-1, e.rows)
	}
	for _, row := range rows {
		if want := e.given.Width * e.given.pixelBytes(); len(row) != want {
			panic(fmt.Sprintf("tiff: a row of %d bytes, not %d", len(row), want))
		}
	}
	stored := rows
	if e.out.AlphaAsMask {
		stored = rowbuf.New(len(rows), e.rowBytes)
		for i, row := range rows {
			rowbuf.Pick(stored[i], row, e.out.pixelBytes(), e.given.pixelBytes())
		}
	}
	dst, err := e.encodeStrip(dst, stored)
	if e.out.HasMask() {
		for _, row := range rows {
			dst = e.given.appendMask(dst, row)
		}
	}
	return dst, err
}

func (e *Encoder) encodeStrip(dst []byte, rows [][]byte) ([]byte, error) {
	switch e.out.Compression {
	case PackBits:
		for _, row := range rows {
			dst = packBits(dst, row)
		}
		return dst, nil
	case Group4:
		return e.out.appendGroup4(dst, rows)
	case None, "":
		return rowbuf.Append(dst, rows), nil
	}
	s := e.pool.Get().(*encodeScratch)
	defer e.pool.Put(s)
	s.strip = sized(s.strip, len(rows)*e.rowBytes)
	for i, row := range rows {
		e.predict(s.strip[i*e.rowBytes:(i+1)*e.rowBytes], row, s)
	}
	switch e.out.Compression {
	case LZW:
		if s.lzw == nil {
			s.lzw = new(lzwTable)
		}
		return packLZW(dst, s.strip, s.lzw), nil
	case Zstd:
		if s.zstd == nil {
			s.zstd = zstdblock.NewEncoder(e.out.Level)
		}
		return s.zstd.Append(dst, s.strip, e.out.Type.Bytes())
	}
	return e.encodeDeflate(dst, s)
}

// encodeDeflate writes the frame of RFC 1950 itself, since package zlib has a slow checksum.
func (e *Encoder) encodeDeflate(dst []byte, s *encodeScratch) (_ []byte, err error) {
	const method, flagsByLevel = 0x78, "\x01\x01\x5e\x5e\x5e\x5e\x9c\xda\xda\xda"
	level := max(e.out.Level, flate.BestSpeed)
	if s.deflate == nil {
		if s.deflate, err = flate.NewWriter(nil, level); err != nil {
			return dst, err
		}
	}
	s.deflated = *bytes.NewBuffer(append(dst, method, flagsByLevel[level]))
	s.deflate.Reset(&s.deflated)
	if _, err := s.deflate.Write(s.strip); err != nil {
		return dst, err
	}
	err = s.deflate.Close()
	return binary.BigEndian.AppendUint32(s.deflated.Bytes(), inflate.Adler(1, s.strip)), err
}

// Writer writes segments into a file, in order.
type Writer struct {
	*Encoder
	w    io.Writer
	next int
	at   int64
	head []byte // the header; its tables are filled by WriteSegment
}

// NewWriter returns a writer to w. w must also be an io.WriterAt, such as an *os.File at its
// beginning, because Finish writes the tables at the start of the file. For a pipe, write to a
// temporary file first.
func (e *Encoder) NewWriter(w io.Writer) *Writer { return &Writer{Encoder: e, w: w} }

// Begin writes the header and the directory.
func (w *Writer) Begin() error {
	if _, ok := w.w.(io.WriterAt); !ok {
		return fmt.Errorf("cannot write a compressed TIFF to a %T: its tables are written last, at the start of the file", w.w)
	}
	w.head = bytes.Clone(w.header)
	w.at = int64(len(w.head))
	_, err := w.w.Write(w.head)
	return err
}

// WriteSegment writes the next segment, as returned by Encode.
func (w *Writer) WriteSegment(b []byte) error {
	err := w.Skip(len(b), nil)
	if err == nil {
		_, err = w.w.Write(b)
	}
	return err
}

// Skip counts the next segment without writing it.
func (w *Writer) Skip(size int, _ []byte) error {
	if w.next == w.Segments() {
		return fmt.Errorf("the TIFF already has all its %d strips", w.next)
	}
	putTable(w.head[w.offsets:], w.big, w.next, w.at)
	mask := w.out.maskBytes(min(w.rows, w.out.Height-w.next*w.rows))
	putTable(w.head[w.sizes:], w.big, w.next, int64(size-mask))
	if mask > 0 {
		putTable(w.head[w.maskOffsets:], w.big, w.next, w.at+int64(size-mask))
		putTable(w.head[w.maskSizes:], w.big, w.next, int64(mask))
	}
	w.next++
	w.at += int64(size)
	return nil
}

// Finish writes the tables of strips.
func (w *Writer) Finish() error {
	if w.next < w.Segments() {
		return fmt.Errorf("only %d of %d strips were written", w.next, w.Segments())
	}
	_, err := w.w.(io.WriterAt).WriteAt(w.head, 0)
	return err
}

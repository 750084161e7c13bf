package png

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"

	"halorun/internal/codec/inflate"
	"halorun/internal/metadata"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// DefaultCompression chooses the fastest level that makes files small.
const DefaultCompression = -1

// Options describe the image to be written.
type Options struct {
	Width, Height int
	Channels      int              // 1 for grey, 3 for red, green, blue; one more if Alpha
	Alpha         bool             // the last sample of each pixel is alpha
	Deep          bool             // samples have 16 bits, and arrive little-endian
	Palette       metadata.Palette // for one channel of 8 bits; may be nil
	// Compression is a level from 0 to 9, or DefaultCompression. Level 0 does not compress. Level 1
	// is fast, and the default. Level 9 makes files a little smaller, and may take a hundred times
	// as long.
	Compression int
	// Meta is written as far as PNG supports it. Geo is ignored, and so is an ICC profile for
	// another number of channels.
	Meta metadata.Metadata
}

// colours returns the number of channels without alpha.
func (o Options) colours() int {
	if o.Alpha {
		return o.Channels - 1
	}
	return o.Channels
}

func (o Options) sampleBytes() int {
	if o.Deep {
		return 2
	}
	return 1
}

func (o Options) rowBytes() int { return o.Width * o.Channels * o.sampleBytes() }

// A segment has about this many filtered bytes. Each image has enough segments to occupy many
// ranks, but smaller segments compress worse.
const (
	minSegment   = 8 << 10
	maxSegment   = 1 << 20
	segmentsEach = 16 // per image
)

// Encoder encodes segments of rows. The number of rows per segment depends only on the size of the
// image. Segments are filtered and compressed independently; sync flushes join them to one
// deflate stream. An Encoder is safe for concurrent use.
type Encoder struct {
	o      Options
	rows   int // per segment
	filter filterer
}

// works holds *work by level of compression, for all images. A compressor needs more time to begin
// than a small image takes.
var works [10]sync.Pool

// work holds the buffers for encoding one segment.
type work struct {
	raw     []byte              // filtered rows, each after its filter type
	swapped [2][]byte           // a row of 16 bits and the one above, big-endian
	packed  [ways]packed        // results, by way to compress
	writers [ways]*flate.Writer // to packed
}

// packed is an io.Writer that appends.
type packed []byte

func (p *packed) Write(b []byte) (int, error) {
	*p = append(*p, b...)
	return len(b), nil
}

// TrailerBytes is the length of the trailer of a segment: the Adler-32 checksum and the length of the
// uncompressed data. The Writer needs them but does not write them.
const TrailerBytes = 12

// NewEncoder returns an encoder, or an error that says which option is invalid.
func NewEncoder(o Options) (*Encoder, error) {
	switch {
	case min(o.Width, o.Height) < 1 || max(o.Width, o.Height) > math.MaxInt32:
		return nil, fmt.Errorf("a PNG must have from 1 to %d pixels per side, not %d×%d", math.MaxInt32, o.Width, o.Height)
	case o.colours() != 1 && o.colours() != 3:
		return nil, fmt.Errorf("unsupported PNG with %d channels; supported: 1 and 3, and alpha", o.Channels)
	case o.Compression < DefaultCompression || o.Compression > 9:
		return nil, fmt.Errorf("PNG compression %[1]d: use 0 to 9", o.Compression)
	}
	if o.Compression == DefaultCompression {
		o.Compression = 1
	}
	row := 1 + o.rowBytes()
	rows := min(max(o.Height/segmentsEach, minSegment/row), maxSegment/row)
	return &Encoder{o: o, rows: min(max(1, rows), o.Height), filter: filterer{size: o.Channels * o.sampleBytes(), fast: fast()}}, nil
}

// SegmentRows returns the number of rows per segment. The last segment has the remaining rows.
func (e *Encoder) SegmentRows() int { return e.rows }

// Bound returns the largest possible size of a segment in bytes.
func (e *Encoder) Bound() int {
	n := storedBytes(e.rows*(1+e.o.rowBytes())) + 2
	return n + 12*(n/maxChunk+1) + TrailerBytes
}

// Encode appends the segment that begins at row y, a multiple of SegmentRows. The segment consists
// of IDAT chunks and a trailer for the Writer. Each row has Width·Channels samples.
func (e *Encoder) Encode(dst []byte, y int, rows [][]byte) ([]byte, error) {
	if y < 0 || y >= e.o.Height || y%e.rows != 0 || len(rows) != min(e.rows, e.o.Height-y) {
		return dst, fmt.Errorf("%d rows from row %d on are not a segment of the PNG", len(rows), y)
	}
	pool := &works[e.o.Compression]
	w, ok := pool.Get().(*work)
	if !ok {
		w = new(work)
	}
	defer pool.Put(w)
	n := e.o.rowBytes()
	raw := rowbuf.Resized(w.raw, len(rows)*(1+n))
	w.raw = raw
	var above []byte
	for i, row := range rows {
		if len(row) != n {
			return dst, fmt.Errorf("row %d of the PNG has %d bytes, not %d", y+i, len(row), n)
		}
		if e.o.Deep {
			row = dtype.AppendSwapped16(w.swapped[i%2][:0], row)
			w.swapped[i%2] = row
		}
		e.filterRow(raw[i*(1+n):(i+1)*(1+n)], row, above)
		above = row
	}
	data := e.deflate(w, raw, y == 0)
	for part := range slices.Chunk(data, maxChunk) {
		dst = appendChunk(dst, "IDAT", part)
	}
	dst = binary.BigEndian.AppendUint32(dst, inflate.Adler(1, raw))
	return binary.BigEndian.AppendUint64(dst, uint64(len(raw))), nil
}

// filterRow filters a row. The first row of a segment does not use the row above, which another
// rank may have.
func (e *Encoder) filterRow(dst, row, above []byte) {
	filter := filterSub
	switch {
	case e.o.Compression == 0 || e.o.Palette != nil: // differences between indexes mean nothing
		filter = filterNone
	case above != nil:
		filter = e.filter.choose(row, above)
	}
	dst[0] = byte(filter)
	e.filter.apply(dst[1:], filter, row, above)
}

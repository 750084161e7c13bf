package tiff

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"halorun/internal/codec/inflate"
	"halorun/internal/codec/jpeg"
)

// unpacker decompresses blocks.
type unpacker struct {
	layout
	*file
	inBlock   int // samples per pixel in a block
	blockW    int // pixels in a row of a block
	expansion int64
	tables    []byte // for JPEG
	old       *oldJPEG
	tolerated jpeg.Damage
	damage    jpeg.WorstDamage
	zstd      *zstd.Decoder
}

// All images share their buffers and the decoder of zstd, since a projection has hundreds of pages open.
var (
	unpackPool  = sync.Pool{New: func() any { return new(unpackScratch) }}
	zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecodeAllCapLimit(true))
	})
)

// unpackScratch holds the buffers of one goroutine.
type unpackScratch struct {
	packed  []byte
	units   []byte // of subsampled YCbCr
	raw     []byte // decoded blocks of a cell
	mask    []byte
	row     []byte // buffer for the samples of a row
	inflate *inflate.Decoder
	lzw     *lzwReader
	planes  [][]byte
}

// maxZstdWindow is the largest window of a zstd frame that is accepted.
const maxZstdWindow = 128 << 20

// maxJPEGTables is the most bytes of JPEG tables; all possible tables together are smaller.
const maxJPEGTables = 64 << 10

func (d *directory) unpacker(l layout, inBlock, blockW int, expansion int64, tolerated jpeg.Damage) (*unpacker, error) {
	u := &unpacker{layout: l, file: d.file, inBlock: inBlock, blockW: blockW, expansion: expansion, tolerated: tolerated}
	switch {
	case l.compression == compressZstd || l.around == compressZstd:
		var err error
		u.zstd, err = zstdDecoder()
		return u, err
	case l.compression == compressOldJPEG:
		var err error
		u.old, err = d.oldJPEG(l.samples)
		return u, err
	case l.compression == compressJPEG:
		if e, ok := d.entries[tagJPEGTables]; ok {
			b, err := d.bytes(e, maxJPEGTables)
			if err != nil {
				return nil, fmt.Errorf("tag %d: %w", tagJPEGTables, err)
			}
			u.tables = slices.Clone(b)
		}
	}
	return u, nil
}

// sized returns b with a length of n. Its content is undefined.
func sized(b []byte, n int) []byte {
	if cap(b) < n {
		return make([]byte, n, n+n/4)
	}
	return b[:n]
}

// mostPacked returns more bytes than any encoder needs for n bytes, including its tables: a fax of
// single pixels takes six times the bits. Larger blocks are read only up to this size.
func mostPacked(n int64) int64 { return 8*n + 64<<10 }

// block decodes the first rows of a block into dst. The capacity of dst must be enough for the
// whole block.
func (u *unpacker) block(dst []byte, b *blocks, number int64, row, rows int, s *unpackScratch) error {
	if isJPEG(u.compression) {
		return u.jpegBlock(slices.Chunk(dst[:rows*int(b.rowBytes)], u.blockW*u.inBlock), b, number, row, s)
	}
	if err := u.load(b, number, row, s); err != nil {
		return err
	}
	if isJPEG2000(u.compression) {
		return u.unpackJPEG2000(dst[:rows*int(b.rowBytes)], s.packed)
	}
	if u.reversed {
		reverseBits(s.packed)
	}
	if u.chroma.some() {
		return u.subsampled(dst, b, row, rows, s)
	}
	if err := u.bytes(dst[:int64(b.stored(row))*b.rowBytes], s.packed, rows*int(b.rowBytes), s); err != nil {
		return err
	}
	for y := range rows {
		u.unpredictRow(dst[y*int(b.rowBytes):(y+1)*int(b.rowBytes)], s)
	}
	return nil
}

// load reads a block into s.packed.
func (u *unpacker) load(b *blocks, number int64, row int, s *unpackScratch) error {
	at, n, err := b.place(number)
	if err != nil {
		return err
	}
	full := int64(b.stored(row)) * b.rowBytes
	if full/u.expansion > n {
		return fmt.Errorf("%d×%d pixels do not fit into its %d bytes", b.blockW, b.stored(row), n)
	}
	s.packed = sized(s.packed, int(min(n, mostPacked(full))))
	return u.readAt(s.packed, at)
}

// subsampled decodes the first rows of a block of YCbCr from s.packed.
func (u *unpacker) subsampled(dst []byte, b *blocks, row, rows int, s *unpackScratch) error {
	n, pixels := u.chroma.rowBytes(b.blockW), int(b.rowBytes)
	s.units = sized(s.units, n*u.chroma.rows(b.stored(row)))
	if err := u.bytes(s.units, s.packed, n*u.chroma.rows(rows), s); err != nil {
		return err
	}
	for y := range rows {
		u.chroma.expand(dst[y*pixels:(y+1)*pixels], s.units[y/u.chroma.down*n:], y%u.chroma.down)
	}
	return nil
}

func (u *unpacker) unpredictRow(row []byte, s *unpackScratch) {
	if u.predictor == 3 {
		s.row = sized(s.row, len(row))
	}
	unpredict(row, u.predictor, u.bits/8, u.inBlock, u.order, s.row)
}

// bytes decompresses the first n bytes of a block into dst, which must have room for the whole
// block.
func (u *unpacker) bytes(dst, packed []byte, n int, s *unpackScratch) error {
	switch u.compression {
	case compressNone:
		if copy(dst[:n], packed) < n {
			return io.ErrUnexpectedEOF
		}
		return nil
	case compressLZW:
		if s.lzw == nil {
			s.lzw = newLZWReader()
		}
		_, err := s.lzw.begin(packed, nil).Read(dst[:n])
		return err
	case compressPackBits:
		return unpackBits(dst[:n], packed)
	case compressLERC:
		return u.unpackLERC(dst[:n], packed, len(dst))
	case compressWebP:
		return u.unpackWebP(dst[:n], packed, len(dst))
	case compressLogLuv:
		return readEachRow(newLogLuvReader(bytes.NewReader(packed), u.blockW, u.inBlock), dst[:n], u.blockW*u.inBlock)
	case compressLZMA:
		r, err := newLZMAReader(bufio.NewReader(bytes.NewReader(packed)), int64(len(dst)))
		if err == nil {
			_, err = io.ReadFull(r, dst[:n])
		}
		return err
	case compressFaxRuns, compressFaxWords, compressFax3, compressFax4:
		return readEachRow(newFaxReader(u.fax, u.blockW, packed, nil), dst[:n], (u.blockW+7)/8)
	case compressZstd:
		return u.unpackZstd(dst, packed, n)
	}
	if s.inflate == nil {
		s.inflate = new(inflate.Decoder)
	}
	return s.inflate.Decode(dst[:n], packed)
}

// unpackZstd decompresses a block of zstd into dst. If the data is longer than the block, DecodeAll
// either returns other memory than dst, or stops too early. A stream then tells that case from
// damage.
func (u *unpacker) unpackZstd(dst, packed []byte, n int) error {
	out, err := u.zstd.DecodeAll(packed, dst[:0:len(dst)])
	if errors.Is(err, zstd.ErrCRCMismatch) {
		return err
	}
	if copy(dst[:n], out) == n {
		return nil // errors after the wanted bytes do not matter
	}
	z, err := newZstdStream(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	defer z.Close()
	_, err = io.ReadFull(z, dst[:n])
	return err
}

// readEachRow fills dst from a decoder that delivers one row in each call.
func readEachRow(r io.Reader, dst []byte, rowBytes int) error {
	for row := range slices.Chunk(dst, rowBytes) {
		if _, err := r.Read(row); err != nil {
			return err
		}
	}
	return nil
}

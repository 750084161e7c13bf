package zarr

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"halorun/internal/codec/blosc"
	"halorun/internal/codec/inflate"
)

// packing is what was done to the bytes of a chunk: checksums, then at most one compression, then checksums.
type packing struct {
	inner, outer int // numbers of checksums
	name         string
	*compressor  // nil: none
}

// compressor decodes a format. One of whole and part is set.
type compressor struct {
	whole blosc.Unpacker
	// part decodes only what it needs, as blosc.Decoder.Decode does.
	part func(d *blosc.Decoder, dst []byte, offset, total int, src *io.SectionReader) error
	// stream needs at most streamBytes of memory. It may be nil.
	stream func(io.Reader) (io.ReadCloser, error)
}

// streamBytes is enough for the window of zstd's level 19. Higher levels take more.
const streamBytes = 20 << 20

var compressors = map[string]*compressor{
	"blosc": {part: (*blosc.Decoder).Decode},
	"gzip":  {whole: gunzip, stream: gzipStream},
	"lz4":   {whole: unpackLZ4},
	"zlib":  {whole: inflate.DecodeAll, stream: func(r io.Reader) (io.ReadCloser, error) { return io.NopCloser(inflate.NewReader(r)), nil }},
	"zstd": {whole: blosc.Zstd, stream: func(r io.Reader) (io.ReadCloser, error) {
		d, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(128<<20))
		if err != nil {
			return nil, err
		}
		return d.IOReadCloser(), nil
	}},
}

// readPacking reads the codecs that follow transpositions.
func readPacking(codecs []extension) (p packing, big bool, err error) {
	switch {
	case len(codecs) == 0:
		return p, false, errors.New("the codec bytes is missing")
	case codecs[0].Name == "sharding_indexed":
		return p, false, unsupportedf("shards within shards (sharding_indexed); save the array with plain shards")
	case codecs[0].Name != "bytes" && codecs[0].Name != vlenUTF8:
		return p, false, unsupportedCodec(codecs[0].Name)
	}
	endian := "little"
	codecs[0].Configuration.get("endian", &endian)
	if endian != "little" && endian != "big" {
		return p, false, fmt.Errorf("the byte order %.20q is neither little nor big", endian)
	}
	for _, c := range codecs[1:] {
		err = cmp.Or(err, p.add(c.Name))
	}
	return p, endian == "big", err
}

func unsupportedCodec(name string) error {
	return unsupportedf("Zarr codec %.40q; supported: blosc, gzip, lz4, zlib, zstd, crc32c, transpose and sharding_indexed; save the array with one of these", name)
}

func (p *packing) add(called string) error {
	switch name := strings.TrimPrefix(called, "numcodecs."); {
	case called == "crc32c" && p.compressor == nil:
		p.inner++
	case called == "crc32c":
		p.outer++
	case compressors[name] == nil:
		return unsupportedCodec(called)
	case p.compressor != nil:
		return unsupportedf("Zarr with both %s and %s; save the array with one compressor", p.name, name)
	default:
		p.name, p.compressor = name, compressors[name]
	}
	return nil
}

// canDecodePart reports whether decoding a part of a chunk costs only as much as that part.
func (p packing) canDecodePart() bool {
	return p.inner+p.outer == 0 && (p.compressor == nil || p.part != nil)
}

// canStream reports whether decoding a part of a chunk needs no memory for the rest.
func (p packing) canStream() bool {
	return p.inner+p.outer == 0 && p.compressor != nil && p.stream != nil
}

// unpacker holds the buffers of one goroutine.
type unpacker struct {
	packed []byte
	blosc  blosc.Decoder
}

// slack is the capacity after a chunk that lets zstd take its fastest path.
const slack = 64

func resized(b []byte, n int) []byte { return slices.Grow(b[:0], n+slack)[:n] }

// mostStored returns more bytes than any compressor makes of a chunk.
func mostStored(total int64) int64 { return total + total/4 + 64<<10 }

// unpack returns the bytes from lo to hi of a chunk of total bytes, in buf if that is large enough. Unless they are
// the whole chunk, the packing must slice or stream.
func (u *unpacker) unpack(p packing, buf []byte, lo, hi, total int, src *io.SectionReader) (_ []byte, err error) {
	whole, sums := hi-lo == total, crc32.Size*p.inner
	switch total += sums; {
	case p.compressor == nil && src.Size() != int64(total):
		return buf, fmt.Errorf("a chunk has %d bytes, not %d", src.Size(), total)
	case src.Size() > mostStored(int64(total)):
		return buf, fmt.Errorf("a chunk of %d bytes is stored in %d", total, src.Size())
	}
	buf = resized(buf, hi-lo+sums)
	var packed []byte
	if p.outer > 0 || whole && p.compressor != nil {
		u.packed = resized(u.packed, int(src.Size()))
		if err := readAt(src, u.packed, 0); err != nil {
			return buf, err
		}
		if packed, err = verified(u.packed, p.outer); err != nil {
			return buf, err
		}
		src = io.NewSectionReader(bytes.NewReader(packed), 0, int64(len(packed)))
	}
	switch {
	case p.compressor == nil:
		err = readAt(src, buf, int64(lo))
	case p.part != nil:
		if err = p.part(&u.blosc, buf, lo, total, src); errors.Is(err, blosc.ErrUnsupported) {
			err = unsupportedError{err}
		}
	case whole:
		err = p.whole(buf, packed)
	default:
		err = readStream(p.stream, bufio.NewReaderSize(src, 64<<10), buf, lo, total)
	}
	if err != nil {
		return buf, err
	}
	return verified(buf, p.inner)
}

// decodedBytes returns the size of a chunk of texts, which no metadata gives. unpack finds out if the chunk is damaged.
func (p packing) decodedBytes(src *io.SectionReader) (int, error) {
	packed, err := io.ReadAll(io.LimitReader(src, maxCoordinateBytes))
	n := int64(len(packed))
	switch {
	case p.compressor == nil || n < 8:
	case p.stream == nil: // the header has it
		n = int64(binary.LittleEndian.Uint32(packed[map[string]int{"blosc": 4}[p.name]:]))
	default:
		if r, err := p.stream(bytes.NewReader(packed)); err == nil {
			defer r.Close()
			n, _ = io.CopyN(io.Discard, r, maxCoordinateBytes)
		}
	}
	return max(0, int(min(n, maxCoordinateBytes))-crc32.Size*p.inner), err
}

// verified returns b without the checksums at its end.
func verified(b []byte, checksums int) ([]byte, error) {
	for range checksums {
		n := len(b) - crc32.Size
		if n < 0 || crc32.Checksum(b[:n], crc32.MakeTable(crc32.Castagnoli)) != binary.LittleEndian.Uint32(b[n:]) {
			return b, errors.New("its checksum (crc32c) is wrong")
		}
		b = b[:n]
	}
	return b, nil
}

// readStream fills dst with the bytes from offset on. It decodes all total bytes, since the checksum comes last.
func readStream(open func(io.Reader) (io.ReadCloser, error), src io.Reader, dst []byte, offset, total int) error {
	r, err := open(src)
	if err != nil {
		return err
	}
	defer r.Close()
	if _, err := io.CopyN(io.Discard, r, int64(offset)); err != nil {
		return err
	}
	if _, err := io.ReadFull(r, dst); err != nil {
		return err
	}
	rest := int64(total - offset - len(dst))
	n, err := io.Copy(io.Discard, io.LimitReader(r, rest+1))
	if err == nil && n != rest {
		return fmt.Errorf("a chunk does not hold %d bytes", total)
	}
	return err
}

func gzipStream(r io.Reader) (io.ReadCloser, error) { return gzip.NewReader(r) }

// gunzip leaves optional headers, several members and all errors to the library, which takes three times as long.
func gunzip(dst, src []byte) error {
	const header, trailer = 10, 8
	if end := len(src) - trailer; end > header && bytes.HasPrefix(src, []byte{0x1f, 0x8b, 8, 0}) {
		if inflate.DecodeBare(dst, src[header:end]) == nil && binary.LittleEndian.Uint64(src[end:]) == uint64(len(dst))<<32|uint64(crc32.ChecksumIEEE(dst)) {
			return nil
		}
	}
	return readStream(gzipStream, bytes.NewReader(src), dst, 0, len(dst))
}

// unpackLZ4 decodes the format of numcodecs, in which the decoded size precedes a block.
func unpackLZ4(dst, src []byte) error {
	if len(src) < 4 || int(binary.LittleEndian.Uint32(src)) != len(dst) {
		return fmt.Errorf("its LZ4 data does not hold %d bytes", len(dst))
	}
	return blosc.LZ4(dst, src[4:])
}

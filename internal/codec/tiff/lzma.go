package tiff

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/ulikunitz/xz/lzma"
)

// maxLZMAWindow is the largest window of a stream that is accepted. Level 9 of xz needs 64 MiB.
const maxLZMAWindow = 64 << 20

// newLZMAReader decompresses a strip or tile, which is a file of xz with one block (tukaani.org,
// xz-file-format 1.2.1). libtiff adds the delta filter, which the library does not know. So the
// headers are read here. At most size bytes are needed.
func newLZMAReader(src *bufio.Reader, size int64) (io.Reader, error) {
	head := make([]byte, 13)
	if _, err := io.ReadFull(src, head); err != nil {
		return nil, err
	}
	if string(head[:6]) != "\xfd7zXZ\x00" || head[12] == 0 {
		return nil, errors.New("its LZMA data does not begin like an xz file")
	}
	rest := make([]byte, 4*int(head[12])+3) // of the header of the block
	if _, err := io.ReadFull(src, rest); err != nil {
		return nil, err
	}
	flags, b := rest[0], rest[1:len(rest)-4]
	number := func() uint64 {
		v, n := binary.Uvarint(b)
		b = b[max(n, 0):]
		return v
	}
	for _, has := range []byte{0x40, 0x80} { // the sizes of the block
		if flags&has != 0 {
			number()
		}
	}
	distance := 0
	for range flags&3 + 1 {
		id, length := number(), number()
		if length != 1 || len(b) == 0 {
			return nil, fmt.Errorf("its LZMA data has the unknown filter %d", id)
		}
		value := int(b[0])
		b = b[1:]
		switch id {
		case 3:
			distance = value + 1
		case 0x21:
			window := int64(1) << 62
			if value < 40 {
				window = int64(2|value&1) << (value/2 + 11)
			}
			if window = min(window, size); window > maxLZMAWindow {
				return nil, fmt.Errorf("its LZMA data needs a window of %d MiB; the maximum is %d", window>>20, maxLZMAWindow>>20)
			}
			r, err := lzma.Reader2Config{DictCap: int(max(window, lzma.MinDictCap))}.NewReader2(src)
			if err != nil || distance == 0 {
				return r, err
			}
			return &deltaReader{src: r, before: make([]byte, distance)}, nil
		default:
			return nil, fmt.Errorf("its LZMA data has the unknown filter %d", id)
		}
	}
	return nil, errors.New("its LZMA data has no LZMA filter")
}

// deltaReader adds to each byte the one that is len(before) bytes before it.
type deltaReader struct {
	src    io.Reader
	before []byte
	at     int
}

func (r *deltaReader) Read(b []byte) (int, error) {
	n, err := r.src.Read(b)
	for i := range b[:n] {
		b[i] += r.before[r.at]
		r.before[r.at] = b[i]
		r.at++
		if r.at == len(r.before) {
			r.at = 0
		}
	}
	return n, err
}

package blosc

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Unpacker decompresses data that must fill dst exactly. It may overwrite the capacity of dst.
type Unpacker func(dst, src []byte) error

func checkLength(format string, got, want int, err error) error {
	switch {
	case err != nil:
		return fmt.Errorf("its %s data is invalid: %w", format, err)
	case got != want:
		return fmt.Errorf("its %s data holds %d bytes, not %d", format, got, want)
	}
	return nil
}

// LZ4 is the Unpacker of a block of LZ4.
func LZ4(dst, src []byte) error {
	n, err := lz4.UncompressBlock(src, dst)
	return checkLength("LZ4", n, len(dst), err)
}

func snappy(dst, src []byte) error {
	n, err := s2.DecodedLen(src)
	if err == nil && n == len(dst) {
		_, err = s2.Decode(dst, src)
	}
	return checkLength("Snappy", n, len(dst), err)
}

// The window costs no memory, because dst is the window.
var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxWindow(1<<31), zstd.WithDecodeAllCapLimit(true))
})

// Zstd is the Unpacker of zstd. Its frames need not state their size.
func Zstd(dst, src []byte) error {
	d, err := zstdDecoder()
	if err != nil {
		return err
	}
	out, err := d.DecodeAll(src, dst[:0])
	if err == nil && len(out) == len(dst) && len(out) > 0 && &out[0] != &dst[0] {
		copy(dst, out)
	}
	return checkLength("zstd", len(out), len(dst), err)
}

var errMatch = errors.New("a match lies outside the block")

// bloscLZ decodes Blosc's own compression. A token below 32 counts literal bytes. Any other has the length of a
// match in its upper three bits, and the upper bits of the distance in the rest.
func bloscLZ(dst, src []byte) error {
	const longest, farthest = 7, 1<<13 - 1 // these values announce further bytes
	at, in := 0, 0
	next := func() (b int) {
		if in < len(src) {
			b = int(src[in])
		}
		in++
		return b
	}
	for in < len(src) {
		token := next()
		if in == 1 {
			token &= 31 // the other bits hold a version
		}
		n := token + 1
		if token < 32 {
			if n > len(src)-in || n > len(dst)-at {
				return checkLength("BloscLZ", 0, 0, io.ErrUnexpectedEOF)
			}
			copy(dst[at:], src[in:in+n])
			at, in = at+n, in+n
			continue
		}
		length := token>>5 + 2
		for more := token>>5 == longest; more; {
			b := next()
			length, more = length+b, b == 255
		}
		distance := token&31<<8 + next()
		if distance == farthest {
			distance += next() << 8
			distance += next()
		}
		from := at - distance - 1
		if in > len(src) || from < 0 || length > len(dst)-at {
			return checkLength("BloscLZ", 0, 0, errMatch)
		}
		for end := at + length; at < end; {
			at += copy(dst[at:end], dst[from:at])
		}
	}
	return checkLength("BloscLZ", at, len(dst), nil)
}

package inflate

import "io"

const (
	windowBytes = 32 << 10 // the greatest distance of a match
	inBytes     = 32 << 10
	outBytes    = 3 * windowBytes
)

// ReaderBytes is about how much memory a Reader takes.
const ReaderBytes = inBytes + outBytes + 48<<10

// Reader decompresses a stream. It may read beyond the end of the compressed data.
type Reader struct {
	decoder Decoder
	unread  []byte
	err     error // what follows unread
	in      [inBytes]byte
	out     [outBytes]byte
}

// NewReader returns a Reader of the compressed data in src.
func NewReader(src io.Reader) *Reader {
	r := new(Reader)
	r.Reset(src)
	return r
}

// Reset begins another stream.
func (r *Reader) Reset(src io.Reader) {
	r.decoder.progress = progress{in: r.in[:0], src: src, out: r.out[:], sum: 1}
	r.unread, r.err = nil, errFull
}

// Read implements io.Reader. It returns all bytes before any damage. ErrChecksum takes the place of
// the last byte, so that it also reaches callers who know the length and read no further.
func (r *Reader) Read(p []byte) (int, error) {
	for d := &r.decoder; len(r.unread) == 0; {
		if r.err != errFull {
			return 0, r.err
		}
		from := copy(d.out, d.out[max(0, d.at-windowBytes):d.at])
		d.at = from
		if r.err = d.decode(); r.err == ErrChecksum {
			d.at = max(from, d.at-1)
		}
		r.unread = d.out[from:d.at]
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

package inflate

import (
	"encoding/binary"
	"io"
)

// input reads bits from the lowest to the highest. After the end of the data it returns zeros.
type input struct {
	in   []byte
	pos  int    // index of the next byte for acc
	acc  uint64 // the next bits; those above have are zero or already correct
	have int    // negative once bits after the end were taken
	src  io.Reader
	err  error // why src has no more data
}

// more reports whether in has another byte, after reading from src if necessary.
func (r *input) more() bool {
	for r.pos == len(r.in) && r.err == nil {
		n, err := r.src.Read(r.in[:cap(r.in)])
		r.in, r.pos, r.err = r.in[:n], 0, err
	}
	return r.pos < len(r.in)
}

// fill makes 56 bits available, or all that remain.
func (r *input) fill() {
	if r.pos+8 <= len(r.in) {
		r.acc |= binary.LittleEndian.Uint64(r.in[r.pos:]) << (r.have & 63)
		r.pos += (63 - r.have) >> 3
		r.have |= 56
		return
	}
	for ; r.have < 56 && r.more(); r.have += 8 {
		r.acc |= uint64(r.in[r.pos]) << r.have
		r.pos++
	}
}

// take returns the next n of the available bits.
func (r *input) take(n int) int {
	v := int(r.acc & (1<<(n&63) - 1))
	r.acc >>= n & 63
	r.have -= n
	return v
}

// value takes the bits of an entry and returns its value.
func (r *input) value(e entry) int {
	v := e.value(r.acc)
	r.take(e.bits())
	return v
}

// align skips to the next byte boundary, and fills.
func (r *input) align() {
	r.take(r.have & 7)
	r.fill()
}

// bytes fills dst from a byte boundary on. It returns fewer bytes only if the data is short.
func (r *input) bytes(dst []byte) (n int) {
	for ; n < len(dst) && r.have > 0; n++ {
		dst[n] = byte(r.take(8))
	}
	for n < len(dst) && r.more() {
		got := copy(dst[n:], r.in[r.pos:])
		n, r.pos, r.acc = n+got, r.pos+got, 0
	}
	if n < len(dst) {
		r.have = -1
	}
	return n
}

// short reports whether bits after the end were taken.
func (r *input) short() bool { return r.have < 0 }

// unlessShort returns err, or else the reason why the bits that led to err were missing.
func (r *input) unlessShort(err error) error {
	switch {
	case !r.short():
		return err
	case r.err == io.EOF:
		return io.ErrUnexpectedEOF
	}
	return r.err
}

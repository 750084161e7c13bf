package heif

import (
	"encoding/binary"
	"errors"
	"slices"
)

var errShort = errors.New("the file is too short, or its boxes are damaged")

// box is a part of the file in memory.
type box struct {
	kind string
	data []byte // without its header
	at   int64  // of data, in the file
}

// fields reads numbers from the start of a box. After an error, all numbers are 0.
type fields struct {
	b   []byte
	err error
}

func (f *fields) take(n int) []byte {
	if n < 0 || n > len(f.b) {
		f.b, f.err = nil, errShort
		return make([]byte, max(0, min(n, 8)))
	}
	b := f.b[:n]
	f.b = f.b[n:]
	return b
}

// number reads a number of 0 to 8 bytes.
func (f *fields) number(size int) uint64 {
	var b [8]byte
	copy(b[8-size:], f.take(size))
	return binary.BigEndian.Uint64(b[:])
}

func (f *fields) u8() int     { return int(f.number(1)) }
func (f *fields) u16() int    { return int(f.number(2)) }
func (f *fields) u32() uint32 { return uint32(f.number(4)) }

// version reads the version and flags that begin many boxes.
func (f *fields) version() (version, flags int) {
	v := f.u32()
	return int(v >> 24), int(v & 0xffffff)
}

// boxes returns the boxes in b, which begins at an offset of the file.
func boxes(b []byte, at int64) (all []box, err error) {
	for len(b) > 0 {
		f := fields{b: b}
		size, kind := uint64(f.u32()), string(f.take(4))
		if size == 1 {
			size = f.number(8)
		}
		head := len(b) - len(f.b)
		if size == 0 {
			size = uint64(len(b))
		}
		if f.err != nil || size < uint64(head) || size > uint64(len(b)) {
			return nil, errShort
		}
		all = append(all, box{kind, b[head:size], at + int64(head)})
		b, at = b[size:], at+int64(size)
	}
	return all, nil
}

// find returns the first box of a kind. Without one, its data are nil.
func find(all []box, kind string) box {
	for _, b := range all {
		if b.kind == kind {
			return b
		}
	}
	return box{}
}

// pack returns a box.
func pack(kind string, parts ...[]byte) []byte {
	data := slices.Concat(parts...)
	b := binary.BigEndian.AppendUint32(nil, uint32(8+len(data)))
	return append(append(b, kind...), data...)
}

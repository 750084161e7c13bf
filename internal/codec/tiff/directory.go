package tiff

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"halorun/internal/metadata"
)

// file is a TIFF or BigTIFF.
type file struct {
	src   io.ReaderAt
	size  int64
	order binary.ByteOrder
	big   bool
	wide  bool   // an NDPI whose offsets have 64 bits
	first uint64 // offset of the first directory

	common *common
	listed *listed // nil unless a Source parses the page
}

// maxEntries is the most entries of a directory. It is the limit of TIFF; BigTIFF has none.
const maxEntries = math.MaxUint16

// openFile reads the header.
func openFile(src io.ReaderAt, size int64) (*file, error) {
	var b [16]byte
	n, err := src.ReadAt(b[:], 0)
	if n < 8 {
		return nil, shortRead(err)
	}
	f := &file{src: src, size: size}
	switch string(b[:2]) {
	case "II":
		f.order = binary.LittleEndian
	case "MM":
		f.order = binary.BigEndian
	default:
		return nil, fmt.Errorf("it begins with %q instead of II or MM", b[:4])
	}
	switch version := f.order.Uint16(b[2:]); {
	case version == 42:
		f.first = uint64(f.order.Uint32(b[4:]))
	case version != 43:
		return nil, fmt.Errorf("unknown version %d; only 42 (TIFF) and 43 (BigTIFF) exist", version)
	case n < 16:
		return nil, shortRead(err)
	case f.order.Uint16(b[4:]) != 8 || f.order.Uint16(b[6:]) != 0:
		return nil, fmt.Errorf("it is a BigTIFF with offsets of %d bytes; only 8 are defined", f.order.Uint16(b[4:]))
	default:
		f.big, f.first = true, f.order.Uint64(b[8:])
	}
	f = f.widened(b[:])
	// Parsing returns to the first directory and its values many times.
	first := &window{src: src}
	_, _ = f.entryCount(first, f.first) // the next read reports an error
	f.src, f.common = first, f.readCommon()
	return f, nil
}

// shortRead returns the error of a read that returned too few bytes.
func shortRead(err error) error {
	if err == nil {
		return io.ErrUnexpectedEOF
	}
	return err
}

// shape returns the sizes in a directory: of the number of entries, of an entry, and of the offset
// of the next directory.
func (f *file) shape() (count, entry, next int64) {
	if f.big {
		return 8, 20, 8
	}
	if f.wide {
		return 2, 12, 8
	}
	return 2, 12, 4
}

// offset reads an offset.
func (f *file) offset(b []byte) uint64 {
	if f.big || f.wide {
		return f.order.Uint64(b)
	}
	return uint64(f.order.Uint32(b))
}

// entryCount reads the number of entries of the directory at an offset.
func (f *file) entryCount(near *window, at uint64) (int64, error) {
	if at < 8 || at >= uint64(f.size) {
		return 0, fmt.Errorf("a directory begins at byte %d of %d: %w", at, f.size, errShort)
	}
	n, _, _ := f.shape()
	b, err := near.bytes(int64(at), int(n))
	if err != nil {
		return 0, err
	}
	count := uint64(f.order.Uint16(b))
	if f.big {
		count = f.order.Uint64(b)
	}
	if count > maxEntries {
		return 0, fmt.Errorf("a directory has %d entries; the maximum is %d", count, maxEntries)
	}
	return int64(count), nil
}

// directory describes an image.
type directory struct {
	*file
	at      uint64 // its offset
	count   int64  // of entries in the file
	entries map[uint16]entry
	again   *entry // a second description, or nil
	err     error  // the first error of number and list
}

type entry struct {
	kind  uint16
	count uint64
	value [8]byte // the values, or their offset
	at    int64   // offset of value in the file

	widened bool // value has 64 bits, although the file is not a BigTIFF
}

// directoryAt reads the directory at an offset.
func (f *file) directoryAt(at uint64) (*directory, error) {
	count, err := f.entryCount(&window{src: f.src}, at)
	if err != nil {
		return nil, err
	}
	head, size, tail := f.shape()
	n := count * size
	if f.wide {
		n += tail + 4*count // the upper halves of the values follow the link
	}
	if from := int64(at) + head; n > f.size-from {
		return nil, io.ErrUnexpectedEOF
	}
	b := make([]byte, n)
	if err := f.readAt(b, int64(at)+head); err != nil {
		return nil, err
	}
	d := &directory{file: f, at: at, count: count, entries: make(map[uint16]entry, count)}
	for i := int64(0); i < count; i++ {
		raw := b[i*size : (i+1)*size]
		tag := f.order.Uint16(raw)
		width := (size - 4) / 2
		e := entry{kind: f.order.Uint16(raw[2:]), count: whole(f.order, raw[4:], int(width)), at: int64(at) + head + i*size + 4 + width}
		copy(e.value[:], raw[4+width:])
		if f.wide {
			e.widen(b[count*size+tail+4*i:])
		}
		if !d.has(tag) { // libtiff also keeps the first entry
			d.entries[tag] = e
		} else if tag == tagDescription {
			d.again = new(e)
		}
	}
	return d, nil
}

// has reports whether the directory has a tag.
func (d *directory) has(tag uint16) bool {
	_, ok := d.entries[tag]
	return ok
}

// place returns the offset and size of a tag's values. They lie inside the file.
func (d *directory) place(e entry) (at, n int64, err error) {
	size := uint64(sizeOfType(e.kind))
	room := uint64(4)
	if d.big || e.widened {
		room = 8
	}
	switch {
	case size == 0:
		return 0, 0, fmt.Errorf("unknown type %d", e.kind)
	case e.count == 0 || e.count > max(room, uint64(d.size))/size:
		return 0, 0, fmt.Errorf("invalid number of values: %d", e.count)
	}
	if n := size * e.count; n <= room {
		return e.at, int64(n), nil
	}
	n = int64(size * e.count)
	from := d.offset(e.value[:])
	if from > uint64(d.size-n) {
		return 0, 0, io.ErrUnexpectedEOF
	}
	return int64(from), n, nil
}

// bytes returns a tag's values in the byte order of the file. It returns an error if they are
// longer than limit.
func (d *directory) bytes(e entry, limit int64) ([]byte, error) {
	at, n, err := d.place(e)
	switch {
	case err != nil:
		return nil, err
	case n > limit:
		return nil, fmt.Errorf("too many values: %d", e.count)
	case at == e.at:
		return e.value[:n:n], nil
	}
	b := make([]byte, n)
	return b, d.readAt(b, at)
}

// readAt fills b. An io.EOF after the last byte is not an error.
func (f *file) readAt(b []byte, at int64) error {
	n, err := f.src.ReadAt(b, at)
	if n == len(b) {
		return nil
	}
	return shortRead(err)
}

// number returns the first value of a tag, or missing if the directory does not have the tag.
func (d *directory) number(tag uint16, missing uint64) uint64 {
	if vs := d.list(tag, 1<<16); len(vs) > 0 {
		return vs[0]
	}
	return missing
}

// list returns the values of a tag, or nil if the directory does not have the tag. More than limit
// values are an error.
func (d *directory) list(tag uint16, limit int64) []uint64 {
	e, ok := d.entries[tag]
	if !ok || d.err != nil || tag == tagExtraSamples && e.count == 0 { // some programs write it without values
		return nil
	}
	vs, err := d.wholes(e, limit)
	if err != nil {
		d.err = fmt.Errorf("tag %d: %w", tag, err)
	}
	return vs
}

// wholes returns the unsigned integers of an entry. More than limit values are an error.
func (d *directory) wholes(e entry, limit int64) ([]uint64, error) {
	if !isWhole(e.kind) {
		return nil, fmt.Errorf("type %d is not an integer type", e.kind)
	}
	size := sizeOfType(e.kind)
	b, err := d.bytes(e, limit*int64(size))
	if err != nil {
		return nil, err
	}
	vs := make([]uint64, e.count)
	for i := range vs {
		vs[i] = whole(d.order, b[i*size:], size)
	}
	return vs, nil
}

// whole reads an integer of size bytes.
func whole(order binary.ByteOrder, b []byte, size int) uint64 {
	switch size {
	case 1:
		return uint64(b[0])
	case 2:
		return uint64(order.Uint16(b))
	case 4:
		return uint64(order.Uint32(b))
	}
	return order.Uint64(b)
}

// maxTag is the most bytes of a tag that are carried over. It is the limit of the largest kind of
// metadata.
const maxTag = max(metadata.MaxICC, metadata.MaxXMP)

var errLarge = errors.New("larger than the limit")

// tag returns an entry with its values in little-endian byte order.
func (d *directory) tag(number uint16) (metadata.Tag, bool, error) {
	e, ok := d.entries[number]
	if !ok {
		return metadata.Tag{}, false, nil
	}
	if _, n, err := d.place(e); err == nil && n > maxTag {
		return metadata.Tag{}, false, errLarge
	}
	b, err := d.bytes(e, maxTag)
	if err != nil {
		return metadata.Tag{}, false, err
	}
	t := metadata.Tag{Number: number, Type: e.kind, Count: e.count, Data: append([]byte(nil), b...)}
	if d.order == binary.BigEndian {
		reverseNumbers(t.Data, partOfType(t.Type))
	}
	return t, true, nil
}

// reverseNumbers reverses the bytes of each number. A number has size bytes.
func reverseNumbers(b []byte, size int) {
	for ; size > 1 && len(b) >= size; b = b[size:] {
		for i, j := 0, size-1; i < j; i, j = i+1, j-1 {
			b[i], b[j] = b[j], b[i]
		}
	}
}

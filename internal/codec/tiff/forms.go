package tiff

import (
	"bytes"
	"slices"
)

// formReader finds out whether consecutive pages have the same form, which is much faster than
// parsing them. The form of a page is the raw bytes of the directory entries that determine its
// size, samples and strips or tiles.
type formReader struct {
	*file
	near, values *window
	entries      []byte
	form, before []byte
}

func newFormReader(f *file) *formReader {
	return &formReader{file: f, near: &window{src: f.src}, values: &window{src: f.src}}
}

const (
	tagPageName     = 285
	tagPageNumber   = 297
	tagMicroManager = 51123
)

// formless are the tags that have no effect on the size, samples and chunks of a page.
var formless = []uint16{
	tagDocumentName, tagDescription, tagStripOffsets, tagXResolution, tagYResolution, tagPageName, tagResolutionUnit, tagPageNumber,
	tagSoftware, tagDateTime, tagTileOffsets, tagImageJCounts, tagImageJ, tagMicroManager,
}

// repeats reports whether a directory certainly has the form of the one of the last call.
func (r *formReader) repeats(at uint64) bool {
	r.form, r.before = r.before[:0], r.form
	if !r.read(at) {
		r.form = r.form[:0]
	}
	return len(r.form) > 0 && bytes.Equal(r.form, r.before)
}

// read sets form to the entries that matter. Short values replace their offsets. It reports whether that was possible.
func (r *formReader) read(at uint64) bool {
	const short = 256
	head, size, _ := r.shape()
	count, err := r.entryCount(r.near, at)
	if err != nil || r.wide || count*size > int64(len(r.near.buf)) {
		return false
	}
	all, err := r.near.bytes(int64(at)+head, int(count*size))
	if err != nil {
		return false
	}
	r.entries = append(r.entries[:0], all...)
	width, packed := int(size-4)/2, false
	for raw := range slices.Chunk(r.entries, int(size)) {
		tag, kind, value := r.order.Uint16(raw), r.order.Uint16(raw[2:]), raw[4+width:]
		n := int(min(whole(r.order, raw[4:], width), 1<<32)) * sizeOfType(kind)
		switch {
		case tag == tagSubIFDs:
			return false
		case tag == tagCompression && kind == typeShort:
			packed = r.order.Uint16(value) != compressNone
		case slices.Contains(formless, tag):
			continue
		case packed && (tag == tagStripByteCounts || tag == tagTileByteCounts):
			continue // without compression they say whether all rows are stored, and so how they are read
		}
		if n <= width {
			value = value[:n]
		} else if n <= short {
			if value, err = r.value(int64(r.offset(value)), n); err != nil {
				return false
			}
		}
		r.form = append(append(r.form, raw[:4+width]...), value...)
	}
	return true
}

// value reads n bytes at an offset without moving r.near, which buffers the directories.
func (r *formReader) value(at int64, n int) ([]byte, error) {
	if r.near.holds(at, n) {
		return r.near.bytes(at, n)
	}
	return r.values.bytes(at, n)
}

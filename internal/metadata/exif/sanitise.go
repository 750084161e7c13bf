package exif

import (
	"bytes"
	"errors"
)

// Sanitise returns EXIF data that says that the image is upright and has no thumbnail. All other
// bytes keep their offsets, because maker notes contain offsets. The bytes of the thumbnail become
// 0, or are cut off if they were the last. An error means that the data is damaged and must not be
// carried over.
func Sanitise(data []byte) ([]byte, error) {
	e, err := Open(bytes.Clone(data))
	if err != nil {
		return nil, err
	}
	first := e.First()
	fields, next, ok := e.Directory(first)
	if !ok {
		return nil, errors.New("its directory lies outside the data")
	}
	for _, f := range fields {
		if f.Tag == TagOrientation {
			e.Order.PutUint16(e.Bytes[f.At+2:], TypeShort)
			e.Order.PutUint32(e.Bytes[f.At+4:], 1)
			e.Order.PutUint16(e.Bytes[f.At+8:], 1)
			e.Order.PutUint16(e.Bytes[f.At+10:], 0)
		}
	}
	if next == 0 {
		return e.Bytes, nil
	}
	second := uint64(e.Order.Uint32(e.Bytes[next:]))
	e.Order.PutUint32(e.Bytes[next:], 0)
	return e.without(e.thumbnail(second), e.used(first)), nil
}

// thumbnail returns the extents of the thumbnail that the directory at an offset describes: the
// directory and the pixels.
func (e Data) thumbnail(at uint64) []extent {
	fields, _, ok := e.Directory(at)
	if !ok {
		return nil
	}
	gone := []extent{e.table(at, fields)}
	values := make(map[uint16]Field)
	for _, f := range fields {
		values[f.Tag] = f
	}
	for _, pair := range [][2]uint16{{TagThumbnail, TagThumbnailBytes}, {TagStripOffsets, TagStripByteCounts}} {
		offsets, counts := values[pair[0]], values[pair[1]]
		for i := range min(offsets.Count, counts.Count, 1<<10) {
			from := e.Number(offsets, i)
			gone = append(gone, extent{from, from + e.Number(counts, i)})
		}
	}
	for i := range gone {
		gone[i] = gone[i].within(uint64(len(e.Bytes)))
	}
	return gone
}

// maxDirectories is more than EXIF data has. It ends loops between directories.
const maxDirectories = 16

// used returns all extents that are reachable from the directory at an offset.
func (e Data) used(at uint64) []extent {
	used := []extent{{0, 8}}
	seen := make(map[uint64]bool)
	for queue := []uint64{at}; len(queue) > 0 && len(seen) < maxDirectories; queue = queue[1:] {
		fields, _, ok := e.Directory(queue[0])
		if !ok || seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		used = append(used, e.extents(queue[0], fields)...)
		for _, f := range fields {
			switch f.Tag {
			case TagExifIFD, TagGPSIFD, TagInteropIFD, TagSubIFDs:
				for i := range min(f.Count, maxDirectories) {
					queue = append(queue, e.Number(f, i))
				}
			}
		}
	}
	return used
}

// without clears the extents in gone, except for parts in used. It cuts them off at the end of the
// data.
func (e Data) without(gone, used []extent) []byte {
	keep := union(used)
	for _, g := range union(gone) {
		for _, x := range keep.Outside(g) {
			clear(e.Bytes[x.From:x.To])
			if x.To == int64(len(e.Bytes)) {
				e.Bytes = e.Bytes[:x.From]
			}
		}
	}
	return e.Bytes
}

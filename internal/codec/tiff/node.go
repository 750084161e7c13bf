package tiff

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"halorun/internal/metadata"
)

// node is a directory with its subdirectories.
type node struct {
	number uint16         // of the entry that points to this directory
	tags   []metadata.Tag // with little-endian values
	subs   []*node
	below  []*node // SubIFDs
}

func (n *node) of(number uint16) *node {
	n.number = number
	return n
}

// maxEXIF is the most bytes of EXIF data that are read.
const maxEXIF = 4 << 20

// pointers are the EXIF tags that point to subdirectories.
var pointers = []uint16{tagEXIF, tagGPS, tagInterop}

// subdirectory reads the directory that an entry points to.
func (d *directory) subdirectory(e entry, depth int) (*node, error) {
	vs, err := d.wholes(e, 1)
	if err != nil {
		return nil, err
	}
	below, err := d.directoryAt(vs[0])
	if err != nil {
		return nil, err
	}
	room := int64(maxEXIF)
	return below.node(depth, &room)
}

// node reads a directory and its subdirectories. The depth is limited to that of EXIF, which ends
// loops.
func (d *directory) node(depth int, room *int64) (*node, error) {
	n := &node{}
	for _, number := range slices.Sorted(maps.Keys(d.entries)) {
		e := d.entries[number]
		if slices.Contains(pointers, number) {
			if depth == 2 {
				continue
			}
			vs, err := d.wholes(e, 1)
			if err != nil {
				continue
			}
			below, err := d.directoryAt(vs[0])
			if err != nil {
				continue
			}
			sub, err := below.node(depth+1, room)
			if err != nil {
				return nil, err
			}
			n.subs = append(n.subs, sub.of(number))
			continue
		}
		_, size, err := d.place(e)
		if err != nil || isWholeIFD(e.kind) {
			continue // skip damaged entries and unknown pointers
		}
		*room -= size + 12
		if *room < 0 {
			return nil, errLarge
		}
		if t, ok, err := d.tag(number); ok && err == nil {
			n.tags = append(n.tags, t)
		}
	}
	return n, nil
}

func isWholeIFD(kind uint16) bool { return kind == typeIFD || kind == typeIFD8 }

// readEXIF reads EXIF data, which is a TIFF without an image. It skips the second directory, which
// describes the thumbnail.
func readEXIF(b []byte) (*node, error) {
	if len(b) == 0 {
		return nil, errors.New("there is none")
	}
	f, err := openFile(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return nil, err
	}
	d, err := f.directoryAt(f.first)
	if err != nil {
		return nil, err
	}
	room := int64(maxEXIF)
	return d.node(0, &room)
}

// sizes returns the sizes in a directory: of the number of entries, of an entry, of the offset of
// the next directory, and of values that an entry holds itself.
func sizes(big bool) (head, entry, tail, inline int) {
	if big {
		return 8, 20, 8, 8
	}
	return 2, 12, 4, 4
}

// aligned rounds n up to a multiple of 8, where values begin.
func aligned(n int) int { return (n + 7) &^ 7 }

// entries returns the tags of the directory and the pointers to its subdirectories, sorted by
// number. The pointers are 0 until append knows the offsets.
func (n *node) entries(big bool) []metadata.Tag {
	all := slices.Clone(n.tags)
	for _, s := range n.subs {
		t := metadata.Tag{Number: s.number, Type: typeLong, Count: 1, Data: make([]byte, 4)}
		if big {
			t.Type, t.Data = typeIFD8, make([]byte, 8)
		}
		all = append(all, t)
	}
	if len(n.below) > 0 {
		t := emptyTable(tagSubIFDs, len(n.below), big)
		t.Type = map[bool]uint16{false: typeIFD, true: typeIFD8}[big]
		all = append(all, t)
	}
	slices.SortStableFunc(all, metadata.ByNumber)
	return all
}

// append appends the directory to b, whose length must be aligned and is the offset of the
// directory in the file. It calls values, if not nil, with the offset of the values of each tag.
func (n *node) append(b []byte, big bool, values func(number uint16, at int)) []byte {
	return n.appendAt(b, 0, big, values)
}

// linkAt returns where the directory has the offset of the next one.
func (n *node) linkAt(big bool) int {
	head, entry, _, _ := sizes(big)
	return head + entry*(len(n.tags)+len(n.subs)+min(len(n.below), 1))
}

// appendAt is like append, for a b that begins at the offset base of the file, and ends at an aligned one.
func (n *node) appendAt(b []byte, base int, big bool, values func(number uint16, at int)) []byte {
	le := binary.LittleEndian
	head, entry, tail, inline := sizes(big)
	all := n.entries(big)
	start := len(b)
	at := start + aligned(head+entry*len(all)+tail) // offset of the next value
	if big {
		b = le.AppendUint64(b, uint64(len(all)))
	} else {
		b = le.AppendUint16(b, uint16(len(all)))
	}
	offset := func(v int) []byte {
		if big {
			return le.AppendUint64(b, uint64(v))
		}
		return le.AppendUint32(b, uint32(v))
	}
	below := make(map[uint16]int, len(n.subs))
	for _, t := range all {
		b = le.AppendUint16(b, t.Number)
		b = le.AppendUint16(b, t.Type)
		b = offset(int(t.Count))
		if len(t.Data) > inline {
			b = offset(base + at)
			if values != nil {
				values(t.Number, at)
			}
			below[t.Number] = at
			at += aligned(len(t.Data))
			continue
		}
		if values != nil {
			values(t.Number, len(b))
		}
		below[t.Number] = len(b)
		b = append(append(b, t.Data...), make([]byte, inline-len(t.Data))...)
	}
	b = offset(0)
	b = pad(b, aligned(len(b)-start)+start)
	for _, t := range all {
		if len(t.Data) > inline {
			b = append(b, t.Data...)
			b = pad(b, aligned(len(b)-start)+start)
		}
	}
	for _, s := range n.subs {
		putTable(b[below[s.number]:], big, 0, int64(base+len(b)))
		b = s.appendAt(b, base, big, nil)
	}
	for i, s := range n.below {
		putTable(b[below[tagSubIFDs]:], big, i, int64(base+len(b)))
		b = s.appendAt(b, base, big, nil)
	}
	return b
}

// pad appends zeros until b has n bytes.
func pad(b []byte, n int) []byte {
	if n < len(b) {
		panic(fmt.Sprintf("tiff: %d bytes in the place of %d", len(b), n))
	}
	return append(b, make([]byte, n-len(b))...)
}

// begin returns the header of a file whose directory follows immediately.
func begin(big bool) []byte {
	if big {
		return []byte("II+\x00\x08\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x00")
	}
	return []byte("II*\x00\x08\x00\x00\x00")
}

// file returns a file that contains only the directory.
func (n *node) file(big bool) []byte { return n.append(begin(big), big, nil) }

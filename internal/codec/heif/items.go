package heif

import (
	"bytes"
	"io"
	"math"
)

// item is an image or metadata in the file.
type item struct {
	kind       string // hvc1, av01, grid, Exif, mime, …
	mime       string
	parts      []extent
	inside     bool  // parts lie in the box idat, not in the file
	traits     []box // its properties in their order
	of         []int // the items that it describes
	tiles      []int // the items of which it consists
	isAlpha    bool
	minor      bool // hidden, or a thumbnail
	multiplied bool // its colours were multiplied by alpha
}

type extent struct{ at, size uint64 }

// items are the items of a file, by their numbers.
type items struct {
	src  io.ReaderAt
	main int
	all  map[int]*item
	data box // the box idat

	mainAt int64   // where the number of the main item is stored
	wide   bool    // it has 4 bytes instead of 2
	links  []int64 // where references from alpha are called auxl
}

func (t *items) item(id int) *item {
	if t.all[id] == nil {
		t.all[id] = new(item)
	}
	return t.all[id]
}

// parse reads the boxes in meta.
func (t *items) parse(meta []box) error {
	main, info, place, props := find(meta, "pitm"), find(meta, "iinf"), find(meta, "iloc"), find(meta, "iprp")
	t.data = find(meta, "idat")
	f := fields{b: main.data}
	version, _ := f.version()
	t.mainAt, t.wide = main.at+4, version > 0
	t.main = int(f.number(sizes[version > 0]))
	if f.err != nil {
		return f.err
	}
	for _, step := range []error{t.parseInfo(info), t.parsePlaces(place.data), t.parseProperties(props), t.parseLinks(find(meta, "iref"))} {
		if step != nil {
			return step
		}
	}
	return nil
}

// sizes are the bytes of an item's number in a box of version 0, and of a later one.
var sizes = map[bool]int{false: 2, true: 4}

// parseInfo reads the kinds of items.
func (t *items) parseInfo(b box) error {
	f := fields{b: b.data}
	version, _ := f.version()
	f.number(sizes[version > 0])
	entries, err := boxes(f.b, 0)
	if err != nil {
		return err
	}
	for _, e := range entries {
		f := fields{b: e.data}
		version, flags := f.version()
		if e.kind != "infe" || version < 2 {
			continue
		}
		it := t.item(int(f.number(sizes[version > 2])))
		it.minor = flags&1 != 0
		f.u16() // protection
		it.kind = string(f.take(4))
		_, mime, _ := bytes.Cut(f.b, []byte{0}) // after the name
		mime, _, _ = bytes.Cut(mime, []byte{0})
		it.mime = string(mime)
	}
	return f.err
}

// parsePlaces reads where the data of items are.
func (t *items) parsePlaces(b []byte) error {
	f := fields{b: b}
	version, _ := f.version()
	size := f.u16()
	offset, length, base, index := size>>12, size>>8&15, size>>4&15, size&15
	if max(offset, length, base, index) > 8 {
		return errShort
	}
	if version == 0 {
		index = 0
	}
	for range f.number(sizes[version > 1]) {
		it := t.item(int(f.number(sizes[version > 1])))
		if version > 0 {
			it.inside = f.u16()&15 == 1
		}
		f.u16() // of the file with the data: this one
		from := f.number(base)
		for range f.u16() {
			f.number(index)
			at := from + f.number(offset)
			it.parts = append(it.parts, extent{at, f.number(length)})
			if f.err != nil {
				return f.err
			}
		}
		if f.err != nil {
			return f.err
		}
	}
	return f.err
}

// parseProperties reads the properties of items.
func (t *items) parseProperties(b box) error {
	parts, err := boxes(b.data, b.at)
	if err != nil {
		return err
	}
	all, err := boxes(find(parts, "ipco").data, 0)
	if err != nil {
		return err
	}
	for _, p := range parts {
		if p.kind != "ipma" {
			continue
		}
		f := fields{b: p.data}
		version, flags := f.version()
		for range f.u32() {
			it := t.item(int(f.number(sizes[version > 0])))
			for range f.u8() {
				i := f.number(1+flags&1) & (1<<(7+8*(flags&1)) - 1) // without the bit for "essential"
				if i > 0 && i <= uint64(len(all)) {
					it.traits = append(it.traits, all[i-1])
				}
			}
			if f.err != nil {
				return f.err
			}
		}
	}
	return nil
}

// parseLinks reads which items describe others.
func (t *items) parseLinks(b box) error {
	if b.data == nil {
		return nil
	}
	f := fields{b: b.data}
	version, _ := f.version()
	links, err := boxes(f.b, b.at+4)
	for _, l := range links {
		f := fields{b: l.data}
		size := sizes[version > 0]
		it := t.item(int(f.number(size)))
		to := &it.of
		switch l.kind {
		case "auxl", "cdsc":
		case "prem":
			it.multiplied = true
			continue
		case "dimg":
			to = &it.tiles
		default:
			it.minor = it.minor || l.kind == "thmb"
			continue
		}
		for range f.u16() {
			*to = append(*to, int(f.number(size)))
		}
		if l.kind == "auxl" && it.isMask() {
			it.isAlpha = true
			t.links = append(t.links, l.at-4)
		}
	}
	return err
}

// isMask reports whether the item is called alpha.
func (it *item) isMask() bool {
	b := it.trait("auxC")
	return bytes.Contains(b, []byte("urn:mpeg:hevc:2015:auxid:1\x00")) || bytes.Contains(b, []byte("auxiliary:alpha\x00"))
}

// trait returns the data of an item's property, or nil.
func (it *item) trait(kind string) []byte { return find(it.traits, kind).data }

// read returns the data of an item of at most the given size.
func (t *items) read(it *item, most uint64) ([]byte, error) {
	size := uint64(0)
	for _, p := range it.parts {
		if p.size > most-size || p.at > math.MaxInt64/2 {
			return nil, errShort
		}
		size += p.size
	}
	b := make([]byte, 0, size)
	for _, p := range it.parts {
		if it.inside {
			f := fields{b: t.data.data}
			f.take(int(p.at))
			b = append(b, f.take(int(p.size))...)
			if f.err != nil {
				return nil, f.err
			}
			continue
		}
		part := b[len(b) : len(b)+int(p.size)]
		if _, err := t.src.ReadAt(part, int64(p.at)); err != nil {
			return nil, err
		}
		b = b[:len(b)+len(part)]
	}
	return b, nil
}

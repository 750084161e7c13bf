package heif

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// asRGB is the property of an image whose planes are green, blue and red, in full range.
var asRGB = box{kind: "colr", data: []byte("nclx\x00\x02\x00\x02\x00\x00\x80")}

// Wrapper returns the beginning of a new HEIC, which the whole file must follow. Its image has the
// colours without alpha, or alpha as green.
//
// The decoder delivers the colour space that the main item declares. Only RGB comes out right: on the
// way to YCbCr it blurs chroma, changes the matrix of tiles, and can leave samples of two bytes. So the
// new main item declares RGB, and is derived from the image without any change.
func (m *Image) Wrapper(alpha bool) ([]byte, error) {
	all, err := m.wrapped(alpha)
	if err != nil {
		return nil, err
	}
	properties, err := packProperties(all)
	if err != nil {
		return nil, err
	}
	none := make([]byte, 4) // version 0, without flags
	var kinds, links []byte
	for i, it := range all {
		kinds = append(kinds, pack("infe", []byte{2, 0, 0, 0}, shorts(i+1, 0), []byte(it.kind+"\x00"))...)
		if len(it.tiles) > 0 {
			links = append(links, pack("dimg", shorts(i+1, len(it.tiles)), shorts(it.tiles...))...)
		}
	}
	before := func(file int) []byte {
		return slices.Concat(
			pack("ftyp", []byte("heic\x00\x00\x00\x00mif1heic")),
			pack("meta", none,
				pack("hdlr", none, none, []byte("pict"), make([]byte, 13)),
				pack("pitm", none, shorts(1)),
				m.packPlaces(all, int64(file)),
				pack("iinf", none, shorts(len(all)), kinds),
				pack("iref", none, links),
				properties),
			binary.BigEndian.AppendUint32(nil, uint32(8+m.size)), []byte("mdat"))
	}
	return before(len(before(0))), nil
}

var errParts = errors.New("it has too many parts")

// wrapped returns the new main item and all items of which it consists, numbered from 1.
func (m *Image) wrapped(alpha bool) ([]*item, error) {
	image := m.items.all[m.shown(alpha)]
	geometry := []string{"ispe", "clap", "irot", "imir"}
	all := []*item{{kind: "iden", tiles: []int{m.shown(alpha)}, traits: append(image.only(geometry...), asRGB)}}
	numbers := make(map[int]int)
	for next := 0; next < len(all); next++ {
		for i, id := range all[next].tiles {
			if numbers[id] == 0 {
				old := m.items.all[id]
				if old == nil || old.kind == "" {
					return nil, errors.New("a tile is missing")
				}
				if max(len(all), len(old.parts), len(old.tiles)) >= math.MaxUint16 {
					return nil, errParts
				}
				it := *old
				// Without pixi, which would make the decoder deliver grey.
				it.tiles, it.traits = slices.Clone(old.tiles), old.only("hvcC", "ispe")
				if old != image {
					it.traits = append(old.only("hvcC"), old.only(geometry...)...)
				}
				if alpha {
					it.traits = append(it.traits, asRGB)
				} else if c, ok := matrix(old, image); ok { // otherwise that of the bitstream counts
					it.traits = append(it.traits, c)
				}
				all = append(all, &it)
				numbers[id] = len(all)
			}
			all[next].tiles[i] = numbers[id]
		}
	}
	return all, nil
}

// only returns the item's properties of some kinds, in their order.
func (it *item) only(kinds ...string) []box {
	return slices.DeleteFunc(slices.Clone(it.traits), func(p box) bool { return !slices.Contains(kinds, p.kind) })
}

// matrix returns the first property of the items that says how luma and chroma become colours.
func matrix(of ...*item) (box, bool) {
	for _, it := range of {
		for _, p := range it.traits {
			if p.kind == "colr" && len(p.data) >= 4 && string(p.data[:4]) == "nclx" {
				return p, true
			}
		}
	}
	return box{}, false
}

// packPlaces returns the box iloc for items of the old file, which begins at an offset of the new one.
func (m *Image) packPlaces(all []*item, file int64) []byte {
	b := shorts(0, 0, 0x8880, len(all)) // offsets, lengths and bases have 8 bytes
	for i, it := range all {
		base := file
		if it.inside {
			base += m.items.data.at
		}
		b = binary.BigEndian.AppendUint64(append(b, shorts(i+1, 0)...), uint64(base))
		b = append(b, shorts(len(it.parts))...)
		for _, p := range it.parts {
			b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, p.at), p.size)
		}
	}
	return pack("iloc", b)
}

// packProperties returns the box iprp. Items that shared a property still do.
func packProperties(all []*item) ([]byte, error) {
	var properties []byte
	uses := shorts(0, 1, 0, len(all)) // the flag says that numbers of properties have 15 bits
	numbers := make(map[int64]int)    // by their places in the old file
	for i, it := range all {
		uses = append(append(uses, shorts(i+1)...), byte(len(it.traits)))
		for _, p := range it.traits {
			if numbers[p.at] == 0 {
				numbers[p.at] = len(numbers) + 1
				properties = append(properties, pack(p.kind, p.data)...)
			}
			uses = append(uses, shorts(numbers[p.at])...)
		}
		if len(it.traits) > math.MaxUint8 || len(numbers) > math.MaxInt16 {
			return nil, errParts
		}
	}
	return pack("iprp", pack("ipco", properties), pack("ipma", uses)), nil
}

// shorts returns numbers with two bytes each.
func shorts(numbers ...int) (b []byte) {
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint16(b, uint16(n))
	}
	return b
}

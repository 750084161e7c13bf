package objects

import (
	"encoding/binary"
	"math"
	"math/bits"

	"halorun/internal/recipe/outline"
)

// object has the sums over some or all pixels of an object.
type object struct {
	key                      uint64 // has the order of the labels; see signOf
	left, top, right, bottom uint32 // right and bottom are beyond its pixels
	front, back              uint32 // along z; back is beyond its planes
	partial                  bool   // it may have more pixels than its thread has seen without a break
	reaches                  int    // Thread.next after its latest row
	area                     uint64
	x, y, z                  wide // sums of coordinates
	bands                    []band
	more                     []overflow     // by band; nil unless Layout.overflows
	edges                    *outline.Edges // nil without Layout.Frame
	groups                   []group        // that only a Thread has
	grouped                  int            // pixels in the groups
	moments                  []wide         // three times the sums of products of coordinates, by pairs; nil without Shape
	pixels                   []byte         // without alpha and partners, in any order; nil without Median
	medians                  []search       // by band; only Write has them
	histogram                *histogram     // nil without Histogram
}

func (l *Layout) newObject() *object {
	o := &object{bands: make([]band, l.Bands)}
	if l.overflows() {
		o.more = make([]overflow, l.Bands)
	}
	if l.has(Shape) && l.Slabs.IsVolume() {
		o.moments = make([]wide, len(pairs))
	} else if l.has(Shape) {
		o.moments = make([]wide, 3)
	}
	if l.Frame != nil {
		o.edges = new(outline.Edges)
	}
	if l.has(Histogram) {
		o.histogram = new(histogram)
	}
	return o
}

// reset makes o an object without pixels.
func (o *object) reset(key uint64) {
	*o = object{key: key, bands: o.bands, more: o.more, edges: o.edges, groups: o.groups, moments: o.moments,
		pixels: o.pixels[:0], medians: o.medians, histogram: o.histogram}
	clear(o.moments)
	o.left, o.top, o.front = math.MaxUint32, math.MaxUint32, math.MaxUint32
	if o.edges != nil {
		o.edges.Reset()
	}
	if o.histogram != nil {
		o.histogram.classes = o.histogram.classes[:0]
	}
	for i := range o.bands {
		o.bands[i] = band{least: math.MaxUint64}
	}
	for i, m := range o.more {
		o.more[i] = overflow{m.sum[:0], m.squares[:0]}
	}
}

// add adds pixels with a bounding box, an area and sums of coordinates.
func (o *object) add(left, top, right, bottom uint32, area uint64, x, y wide) {
	o.left, o.top, o.right, o.bottom = min(o.left, left), min(o.top, top), max(o.right, right), max(o.bottom, bottom)
	o.area, o.x, o.y = o.area+area, o.x.plus(x), o.y.plus(y)
}

// addZ completes add in a volume.
func (o *object) addZ(front, back uint32, z wide) {
	o.front, o.back, o.z = min(o.front, front), max(o.back, back), o.z.plus(z)
}

// appendPart appends what addPart reads.
func (o *object) appendPart(b []byte, inVolume bool) []byte {
	b = appendAll(b, uint64(o.left), uint64(o.top), uint64(o.right), uint64(o.bottom), o.area, o.x.hi, o.x.lo, o.y.hi, o.y.lo)
	if inVolume {
		b = appendAll(b, uint64(o.front), uint64(o.back), o.z.hi, o.z.lo)
	}
	for _, s := range o.bands {
		b = appendAll(b, o.area-s.count, s.least^signBit, s.most^signBit, s.sum.hi, s.sum.lo, s.squares.hi, s.squares.lo)
	}
	for _, m := range o.moments {
		b = appendAll(b, m.hi, m.lo)
	}
	for _, m := range o.more {
		b = m.squares.appendTo(m.sum.appendTo(b))
	}
	if o.histogram != nil {
		b = o.histogram.appendTo(b)
	}
	if o.edges != nil {
		b = o.edges.AppendPart(b)
	}
	return b
}

func (all terms) appendTo(b []byte) []byte {
	b = appendAll(b, uint64(len(all)))
	for _, t := range all {
		b = appendAll(b, uint64(t.exponent), t.sum.hi, t.sum.lo)
	}
	return b
}

func (o *object) addPart(part []byte, inVolume bool) error {
	n, before := numbers{rest: part}, o.area
	o.add(uint32(n.next()), uint32(n.next()), uint32(n.next()), uint32(n.next()), n.next(), n.wide(), n.wide())
	if inVolume {
		o.addZ(uint32(n.next()), uint32(n.next()), n.wide())
	}
	for i := range o.bands {
		b := &o.bands[i]
		b.note(o.area-before-n.next(), n.next()^signBit, n.next()^signBit)
		b.sum, b.squares = b.sum.plus(n.wide()), b.squares.plus(n.wide())
	}
	for i, m := range o.moments {
		o.moments[i] = m.plus(n.wide())
	}
	for i := range o.more {
		o.more[i].sum.addFrom(&n)
		o.more[i].squares.addFrom(&n)
	}
	if o.histogram != nil {
		o.histogram.addFrom(&n)
	}
	if n.short || o.edges != nil && !o.edges.AddPart(n.rest) {
		return errPiece
	}
	return nil
}

func (all *terms) addFrom(n *numbers) {
	for left := n.next(); left > 0 && !n.short; left-- {
		all.add(int(int16(n.next())), n.wide()) // a damaged exponent must not ask for a huge number
	}
}

// appendAll appends numbers as signed varints, so that small negative ones are short, too. Their lengths are hard to
// predict, so one of up to four bytes is made in a word, without a branch.
func appendAll(b []byte, all ...uint64) []byte {
	for _, v := range all {
		u := v<<1 ^ uint64(int64(v)>>63)
		if u >= 1<<28 {
			b = binary.AppendUvarint(b, u)
			continue
		}
		w := uint32(u + u&^0x3fff*3)
		w += w & 0x3f803f80
		last := (bits.Len32(w|1) - 1) / 8
		b = binary.LittleEndian.AppendUint32(b, w|0x808080>>(24-8*last))[:len(b)+last+1]
	}
	return b
}

// numbers reads what appendAll has written.
type numbers struct {
	rest  []byte
	short bool // a number was missing
}

// next decodes a varint of up to eight bytes within a word.
func (n *numbers) next() uint64 {
	if len(n.rest) >= 8 {
		w := binary.LittleEndian.Uint64(n.rest)
		ends := ^w & 0x8080808080808080
		if ends != 0 {
			w &= (ends ^ (ends - 1)) & 0x7f7f7f7f7f7f7f7f
			w = w&0x007f007f007f007f | w&0x7f007f007f007f00>>1
			w = w&0x00003fff00003fff | w&0x3fff00003fff0000>>2
			w = w&0xfffffff | w>>32<<28
			n.rest = n.rest[bits.TrailingZeros64(ends)/8+1:]
			return w>>1 ^ -(w & 1)
		}
	}
	v, size := binary.Varint(n.rest)
	n.rest, n.short = n.rest[max(0, size):], n.short || size <= 0
	return uint64(v)
}

func (n *numbers) wide() wide { return wide{n.next(), n.next()} }

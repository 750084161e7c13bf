package objects

import (
	"encoding/binary"
	"math"
)

// object has the sums over some or all pixels of an object.
type object struct {
	label                    uint32
	left, top, right, bottom uint32 // right and bottom are beyond its pixels
	partial                  bool   // other lanes may have more pixels
	area                     uint64
	x, y                     wide // sums of coordinates
	bands                    []band
}

// pool reuses the memory of objects.
type pool []*object

// get returns an object without pixels.
func (p *pool) get(label uint32, bands int) (o *object) {
	if n := len(*p); n > 0 {
		o, *p = (*p)[n-1], (*p)[:n-1]
	} else {
		o = &object{bands: make([]band, bands)}
	}
	*o = object{label: label, left: math.MaxUint32, top: math.MaxUint32, bands: o.bands}
	for i := range o.bands {
		o.bands[i].reset()
	}
	return o
}

func (p *pool) put(o *object) { *p = append(*p, o) }

// add adds pixels with a bounding box, an area and sums of coordinates.
func (o *object) add(left, top, right, bottom uint32, area uint64, x, y wide) {
	o.left, o.top, o.right, o.bottom = min(o.left, left), min(o.top, top), max(o.right, right), max(o.bottom, bottom)
	o.area, o.x, o.y = o.area+area, o.x.plus(x), o.y.plus(y)
}

// partMark begins the encoded part of an object. A line begins with a digit.
const partMark = 0

// appendPart appends partMark, the label, and what addPart reads.
func (o *object) appendPart(b []byte) []byte {
	b = appendAll(append(b, partMark), uint64(o.label), uint64(o.left), uint64(o.top), uint64(o.right), uint64(o.bottom),
		o.area, o.x.hi, o.x.lo, o.y.hi, o.y.lo)
	for _, s := range o.bands {
		b = appendAll(b, s.count, s.least^signBit, s.most^signBit, uint64(len(s.terms)))
		for _, t := range s.terms {
			b = appendAll(b, uint64(t.exponent), t.sum.hi, t.sum.lo)
		}
	}
	return b
}

func (o *object) addPart(n *numbers) {
	o.add(uint32(n.next()), uint32(n.next()), uint32(n.next()), uint32(n.next()), n.next(), n.wide(), n.wide())
	for i := range o.bands {
		b := &o.bands[i]
		b.note(n.next(), n.next()^signBit, n.next()^signBit)
		for terms := n.next(); terms > 0 && !n.short; terms-- {
			b.add(int(n.next()), n.wide())
		}
	}
}

// appendAll appends numbers as signed varints, so that small negative ones are short, too.
func appendAll(b []byte, all ...uint64) []byte {
	for _, v := range all {
		b = binary.AppendVarint(b, int64(v))
	}
	return b
}

// numbers reads what appendAll has written.
type numbers struct {
	rest  []byte
	short bool // a number was missing
}

func (n *numbers) next() uint64 {
	v, size := binary.Varint(n.rest)
	n.rest, n.short = n.rest[max(0, size):], n.short || size <= 0
	return uint64(v)
}

func (n *numbers) wide() wide { return wide{n.next(), n.next()} }

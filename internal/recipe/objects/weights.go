package objects

import (
	"encoding/binary"
	"slices"
)

// A weight is an integer, and its pixel counts that many times. So all sums stay exact, and only
// areas, counts and sums of samples are divided by Layout.whole in the end.

// whole returns the weight of a whole pixel.
func (l *Layout) whole() float64 { return float64(uint64(1) << l.Zones.Precision()) }

const weightBytes = 8

// keptBytes returns the size of a pixel in object.pixels, where its weight follows its samples.
func (l *Layout) keptBytes() int {
	size := l.Bands * l.Type.Bytes()
	if l.Zones.Precision() > 0 {
		size += weightBytes
	}
	return size
}

// plusTimes returns w + v·n.
func (w wide) plusTimes(v wide, n uint64) wide {
	return w.plus(product(v.lo, n)).plus(wide{v.hi * n, 0})
}

// addTimes adds other terms n times. Each becomes two, since its product may exceed 128 bits.
func (all *terms) addTimes(other terms, n uint64) {
	for _, t := range other {
		size := t.sum.abs()
		low, high := product(size.lo, n), product(size.hi, n)
		if t.sum.isNegative() {
			low, high = low.negated(), high.negated()
		}
		all.add(t.exponent, low)
		all.add(t.exponent+64, high)
	}
}

// addWeighted adds the pixels of a span, which were measured as an object of their own.
func (l *Thread) addWeighted(o, span *object, weight uint64) {
	span.emptyGroups()
	o.add(span.left, span.top, span.right, span.bottom, span.area*weight, product(span.x.lo, weight), product(span.y.lo, weight))
	for i, from := range span.bands {
		b := &o.bands[i]
		b.note(from.count*weight, from.least, from.most)
		b.sum = b.sum.plusTimes(from.sum, weight)
		b.squares = b.squares.plusTimes(from.squares, weight)
	}
	for i, from := range span.more {
		o.more[i].sum.addTimes(from.sum, weight)
		o.more[i].squares.addTimes(from.squares, weight)
	}
	for i, from := range span.moments {
		o.moments[i] = o.moments[i].plusTimes(from, weight)
	}
	if o.histogram != nil {
		for _, c := range span.histogram.classes {
			o.histogram.add(c.key, c.count*weight)
		}
	}
	for pixel := range slices.Chunk(span.pixels, l.layout.Bands*l.layout.Type.Bytes()) {
		o.pixels = binary.LittleEndian.AppendUint64(append(o.pixels, pixel...), weight)
		l.bytes += weightBytes
	}
}

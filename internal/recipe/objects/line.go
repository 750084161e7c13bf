package objects

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"

	"halorun/internal/table"
	"halorun/kernels/dtype"
)

// appendLine appends the line of a complete object.
func (l *Layout) appendLine(b []byte, o *object, c *calculator) []byte {
	b = appendKey(b, o.key, l.Labels.Type)
	for _, v := range [...]uint64{o.area, uint64(o.left), uint64(o.top), uint64(o.right - o.left), uint64(o.bottom - o.top)} {
		b = appendInt(append(b, ','), int64(v))
	}
	area := float64(o.area)
	x, y := o.x.float()/area, o.y.float()/area
	b = appendNumber(appendNumber(b, x), y)
	for i := range o.bands {
		b = o.appendMean(b, i, l.Type)
	}
	if w := l.world; w != nil {
		b = appendNumber(appendNumber(appendNumber(b, dot(w.x, x, y)), dot(w.y, x, y)), area*w.area)
	}
	for i := 0; l.Sums && i < len(o.bands); i++ {
		b = o.appendSums(b, i, l.Type, c)
	}
	if o.edges != nil {
		b = o.edges.AppendCell(append(b, ','))
	}
	return append(b, '\n')
}

// appendMean appends the mean, the minimum and the maximum of a band. They are empty if all samples are missing.
func (o *object) appendMean(dst []byte, i int, t dtype.Type) []byte {
	b := &o.bands[i]
	switch {
	case b.count == 0:
		return append(dst, ",,,"...)
	case !t.IsFloat():
		dst = appendNumber(dst, b.sum.float()/float64(b.count))
		return appendKey(append(appendKey(append(dst, ','), b.least, t), ','), b.most, t)
	}
	var mean float64
	for _, t := range o.more[i].sum {
		mean += math.Ldexp(t.sum.float()/float64(b.count), t.exponent)
	}
	least, most := floatOf(b.least), floatOf(b.most)
	mean = min(max(mean, least), most)
	if math.IsInf(least, 0) || math.IsInf(most, 0) {
		mean = least + most
	}
	return appendNumber(appendNumber(appendNumber(dst, mean), least), most)
}

// appendSums appends the count, the sum and the standard deviation of a band, as NumPy has them.
func (o *object) appendSums(dst []byte, i int, t dtype.Type, c *calculator) []byte {
	b, more := &o.bands[i], new(overflow)
	if o.more != nil {
		more = &o.more[i]
	}
	dst = appendInt(append(dst, ','), int64(b.count))
	switch least, most := floatOf(b.least), floatOf(b.most); {
	case b.count == 0:
		return append(dst, ",0,"...)
	case t.IsFloat() && (math.IsInf(least, 0) || math.IsInf(most, 0)):
		return append(appendNumber(dst, least+most), ',')
	case t.IsFloat():
		dst = appendNumber(dst, c.rounded(&c.sum, c.total(&c.sum, b.sum, more.sum)))
	case b.sum == wideOf(int64(b.sum.lo)):
		dst = appendInt(append(dst, ','), int64(b.sum.lo))
	default:
		dst = c.integer(b.sum).Append(append(dst, ','), 10)
	}
	return appendNumber(dst, c.deviation(b, more))
}

// appendKey appends the integer of type t that has a key.
func appendKey(b []byte, key uint64, t dtype.Type) []byte {
	if t == dtype.Uint64 {
		return strconv.AppendUint(b, key, 10)
	}
	return appendInt(b, int64(key^signBit))
}

func appendNumber(b []byte, v float64) []byte { return table.AppendFloat(append(b, ','), v, 64) }

// appendInt is a faster strconv.AppendInt for the usual cells. It divides the parts of one word: into 2 numbers of 4 digits,
// then 4 of 2, then 8 of 1.
func appendInt(b []byte, v int64) []byte {
	x := uint64(v)
	if x >= 1e8 {
		return strconv.AppendInt(b, v, 10)
	}
	x = x/1e4 | x%1e4<<32
	hundreds := x * 10486 >> 20 & 0x7f0000007f
	x = hundreds | (x-100*hundreds)<<16
	tens := x * 103 >> 10 & 0xf000f000f000f
	x = tens | (x-10*tens)<<8
	zeros := min(bits.TrailingZeros64(x)/8, 7)
	return binary.LittleEndian.AppendUint64(b, (x|0x3030303030303030)>>(8*zeros))[:len(b)+8-zeros]
}

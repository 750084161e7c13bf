package objects

import (
	"math"
	"strconv"

	"halorun/internal/metadata"
	"halorun/internal/table"
	"halorun/kernels/dtype"
)

// appendLine appends the line of a complete object.
func (l *Layout) appendLine(b []byte, o *object, c *calculator) []byte {
	if o.key == signOf(l.Labels.Type) {
		return table.AppendNotice(b, "zone 0 of LABELS gets no row, although the file's nodata value is "+string(l.Labels.Nodata)+
			"; if 0 is a zone, add 1 to all labels with 'calc:expr=b1+1'")
	}
	b = appendKey(b, o.key, l.Labels.Type)
	area, whole := float64(o.area), l.whole()
	b = appendNumber(b, area/whole)
	for _, v := range [...]uint32{o.left, o.top, o.right - o.left, o.bottom - o.top} {
		b = table.AppendInt(append(b, ','), int64(v))
	}
	x, y := o.x.float()/area, o.y.float()/area
	b = appendNumber(appendNumber(b, x), y)
	for i := range o.bands {
		b = o.appendMean(b, i, l.Type, whole > 1)
	}
	if w := l.world; w != nil {
		b = appendNumber(appendNumber(appendNumber(b, dot(w.x, x, y)), dot(w.y, x, y)), area/whole*w.area)
	}
	for i := 0; l.Sums && i < len(o.bands); i++ {
		b = o.appendSums(b, i, l, c)
	}
	if o.edges != nil {
		b = o.edges.AppendCell(append(b, ','))
	}
	if l.Slabs.IsVolume() {
		b = l.appendAlongZ(b, o)
	}
	b = l.Properties.AppendRow(b, int(o.key^signBit)-1)
	for i := range o.medians {
		b = appendNumber(b, o.medians[i].median(l.Type))
	}
	if l.has(Shape) {
		b = l.appendShapes(b, o.covariances(c))
	}
	if l.Patient != nil {
		for _, v := range l.Patient.At(metadata.Vector{x, y, o.z.float() / area}) {
			b = appendNumber(b, v)
		}
	}
	if o.histogram != nil {
		b = o.histogram.appendCell(append(b, ','), l.Type, whole)
	}
	return append(b, '\n')
}

// appendAlongZ appends the cells that only a volume has.
func (l *Layout) appendAlongZ(b []byte, o *object) []byte {
	area := float64(o.area)
	z := o.z.float() / area
	b = table.AppendInt(append(b, ','), int64(o.front))
	b = appendNumber(table.AppendInt(append(b, ','), int64(o.back-o.front)), z)
	w := l.world
	if w != nil && w.alongZ != nil {
		b = appendNumber(appendNumber(b, float64(w.z[0]*z)+w.z[1]), area*w.area*math.Abs(w.z[0])*w.shear)
	}
	return b
}

// appendMean appends the mean, the minimum and the maximum of a band. They are empty if all samples are missing.
func (o *object) appendMean(dst []byte, i int, t dtype.Type, weighted bool) []byte {
	b := &o.bands[i]
	switch {
	case b.count == 0:
		return append(dst, ",,,"...)
	case !t.IsFloat():
		mean := b.sum.float() / float64(b.count)
		if weighted && b.least == b.most { // the sum has more digits than a float
			mean = math.Round(mean)
		}
		dst = appendNumber(dst, mean)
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
func (o *object) appendSums(dst []byte, i int, l *Layout, c *calculator) []byte {
	t, precision := l.Type, l.Zones.Precision()
	b, more := &o.bands[i], new(overflow)
	if o.more != nil {
		more = &o.more[i]
	}
	dst = appendNumber(dst, float64(b.count)/l.whole())
	switch least, most := floatOf(b.least), floatOf(b.most); {
	case b.count == 0:
		return append(dst, ",0,"...)
	case t.IsFloat() && (math.IsInf(least, 0) || math.IsInf(most, 0)):
		return append(appendNumber(dst, least+most), ',')
	case t.IsFloat() || precision > 0:
		dst = appendNumber(dst, c.rounded(&c.sum, c.total(&c.sum, b.sum, more.sum)-precision))
	case b.sum == wideOf(int64(b.sum.lo)):
		dst = table.AppendInt(append(dst, ','), int64(b.sum.lo))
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
	return table.AppendInt(b, int64(key^signBit))
}

func appendNumber(b []byte, v float64) []byte { return table.AppendFloat(append(b, ','), v, 64) }

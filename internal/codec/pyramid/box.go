package pyramid

import (
	"math"

	"halorun/kernels/dtype"
)

type sample interface {
	dtype.Number | int8 | uint32 | int32 | uint64 | int64 | float64
}

// boxFilters has, by type, the filters that look at each sample's sources in turn: the mode, and the average of
// types whose sums do not fit a float64.
var boxFilters = [...]func(Samples, Filter, axis) rowFilter{
	dtype.Uint8: boxFilter[uint8], dtype.Uint16: boxFilter[uint16], dtype.Int16: boxFilter[int16],
	dtype.Float32: boxFilter[float32], dtype.Int8: boxFilter[int8], dtype.Uint32: boxFilter[uint32],
	dtype.Int32: boxFilter[int32], dtype.Uint64: boxFilter[uint64], dtype.Int64: boxFilter[int64],
	dtype.Float64: boxFilter[float64],
}

// box has the sources of one sample that count, row by row.
type box[T sample] struct {
	n       int
	values  [3 * mostSources]T
	weights [3 * mostSources]float64
}

func boxFilter[T sample](s Samples, f Filter, across axis) rowFilter {
	nodata, channels, float := gapOf[T](s), s.Channels, s.Type.IsFloat()
	return func(dst []byte, src [][]byte, down, deep cover) {
		var b box[T]
		var all [mostSources][]T
		var weights [mostSources]float64
		rows := all[:deep.n*down.n]
		for i := range rows {
			rows[i], weights[i] = dtype.View[T](src[i]), deep.weights[i/down.n]*down.weights[i%down.n]
		}
		out := dtype.View[T](dst)
		for x := range across.to {
			for c := range channels {
				first := 2*x*channels + c
				if !s.Alpha && flat(rows, first, channels, across.count(x)) && !nodata.is(rows[0][first]) {
					out[x*channels+c] = rows[0][first]
					continue
				}
				columns := across.cover(x)
				g, toAlpha := nodata, 0
				if s.Alpha {
					toAlpha = channels - 1 - c
					g.has = g.has && toAlpha > 0
				}
				b.n = 0
				for j, row := range rows {
					for i := range columns.n {
						at, w := first+i*channels, weights[j]*columns.weights[i]
						if toAlpha > 0 {
							w *= float64(row[at+toAlpha])
						}
						if v := row[at]; w > 0 && !g.is(v) {
							b.values[b.n], b.weights[b.n] = v, w
							b.n++
						}
					}
				}
				v := g.value
				switch {
				case b.n == 0:
				case f == Mode:
					v = b.mode()
				default:
					if v = b.average(float); v != v {
						v = g.value
					} else if g.is(v) {
						v = g.other
					}
				}
				out[x*channels+c] = v
			}
		}
	}
}

// flat reports whether n columns of all rows have one value, as most boxes of labels do.
func flat[T sample](rows [][]T, first, step, n int) bool {
	v, second, third := rows[0][first], first+min(1, n-1)*step, first+(n-1)*step
	for _, row := range rows {
		if row[first] != v || row[second] != v || row[third] != v {
			return false
		}
	}
	return true
}

// mode returns the value that first reaches the highest count, as GDAL does.
func (b *box[T]) mode() T {
	values, best, most := b.values[:b.n], b.values[0], 0
	for i, v := range values {
		count := 0
		for _, earlier := range values[:i] {
			if earlier == v {
				count++
			}
		}
		if count > most {
			best, most = v, count
		}
		if 2*(most+1) >= len(values) {
			break
		}
	}
	return best
}

// average stays between the least and the greatest value, so a flat area keeps its value in all 64 bits.
func (b *box[T]) average(float bool) T {
	values := b.values[:b.n]
	least, most, total, sum := values[0], values[0], 0.0, 0.0
	for i, v := range values {
		least, most, total = min(least, v), max(most, v), total+b.weights[i]
	}
	if float {
		scale := 1 / total // before the sum, which could overflow otherwise
		for i, v := range values {
			sum += float64(b.weights[i] * scale * float64(v))
		}
		return min(max(T(sum), least), most)
	}
	for i, v := range values {
		sum += float64(b.weights[i] * float64(uint64(v)-uint64(least)))
	}
	above := math.Floor(sum/total + 0.5)
	if above >= float64(uint64(most)-uint64(least)) {
		return most
	}
	return least + T(uint64(above))
}

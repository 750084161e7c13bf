package resample

import (
	"math"

	"halorun/kernels/dtype"
)

// band is a Band with its values as numbers.
type band struct {
	mask         int     // from 0; negative: none
	opaque       float64 // the mask's sample for the full weight; 0: any but 0
	nodata       float64 // NaN if there is none
	skipsNodata  bool
	skipsNaN     bool
	missing      float64 // is written for a missing result
	other        float64 // is written for a valid result that rounds to nodata
	below, above float64 // no result outside them rounds to nodata
}

func (p *Plan) band(i int) band {
	t, nan := p.Result(), math.NaN()
	b := band{mask: p.Bands[i].Mask - 1, nodata: nan, skipsNaN: p.Type.IsFloat() && !p.OneMask}
	if b.mask >= 0 && b.mask != i && p.Filter != Area && !p.Bands[b.mask].Binary {
		b.opaque = p.Type.White()
	}
	v, ok := p.Bands[i].Nodata.In(t)
	switch {
	case ok && v != v:
		b.skipsNaN, b.missing = true, nan
	case ok:
		least, most := t.Range()
		b.skipsNodata = !p.OneMask || b.mask < 0
		margin := 1 + math.Abs(v)/1e6
		b.nodata, b.missing, b.other, b.below, b.above = v, v, t.Neighbour(v), v-margin, v+margin
		if v == least {
			b.below = math.Inf(-1)
		} else if v == most {
			b.above = math.Inf(1)
		}
	case t.IsFloat() && b.mask < 0:
		b.missing = nan
	}
	return b
}

// gain returns a factor that makes halves round away from zero, as in GDAL, and changes no other integer.
func gain(t dtype.Type) float64 {
	if t.IsFloat() || t.Bytes() == 8 {
		return 1
	}
	return 1 + 1.0/(1<<44)
}

// avoidNodata replaces the results that would round to nodata. They are each step-th of the values.
func (b *band) avoidNodata(values []float64, step int, t dtype.Type) {
	for i := 0; b.nodata == b.nodata && i < len(values); i += step {
		if v := values[i]; v >= b.below && v <= b.above && t.Nearest(v*gain(t)) == b.nodata {
			values[i] = b.other
		}
	}
}

// findMissing reports whether some values lack weight. If so, it sets valid to the share of its weight that each
// value has, and multiplies the values by it. If the band has a mask, valid must hold its samples.
func (b *band) findMissing(valid, values []float64) (found bool) {
	nodata, skipsNodata, skipsNaN := b.nodata, b.skipsNodata, b.skipsNaN
	isMissing := func(v float64) bool { return v == nodata && skipsNodata || v != v && skipsNaN }
	for i := 0; b.mask >= 0 && i < len(valid); i++ {
		switch v := valid[i]; {
		case !(v > 0):
			valid[i], found = 0, true
		case v < b.opaque:
			valid[i], found = v/b.opaque, true
		default:
			valid[i] = 1
		}
	}
	for i := 0; !found && (skipsNodata || skipsNaN) && i < len(values); i++ {
		found = isMissing(values[i])
	}
	if found && b.mask < 0 {
		fill(valid, 1)
	}
	for i := 0; found && i < len(values); i++ {
		if valid[i] == 0 || isMissing(values[i]) {
			valid[i], values[i] = 0, 0
		}
		values[i] *= valid[i]
	}
	return found
}

// widen fills values with sample at of each pixel of a row. A pixel has n samples.
func widen(values []float64, row []byte, t dtype.Type, at, n int) {
	switch t {
	case dtype.Uint8:
		widenOf[uint8](values, row, at, n)
	case dtype.Uint16:
		widenOf[uint16](values, row, at, n)
	case dtype.Int16:
		widenOf[int16](values, row, at, n)
	case dtype.Float32:
		widenOf[float32](values, row, at, n)
	case dtype.Int8:
		widenOf[int8](values, row, at, n)
	case dtype.Uint32:
		widenOf[uint32](values, row, at, n)
	case dtype.Int32:
		widenOf[int32](values, row, at, n)
	case dtype.Uint64:
		widenOf[uint64](values, row, at, n)
	case dtype.Int64:
		widenOf[int64](values, row, at, n)
	case dtype.Float64:
		widenOf[float64](values, row, at, n)
	}
}

func widenOf[T dtype.Number | int8 | uint32 | int32 | uint64 | int64 | float64](values []float64, row []byte, at, n int) {
	samples := dtype.View[T](row)
	for i := range values {
		values[i] = float64(samples[at+i*n])
	}
}

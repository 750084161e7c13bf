package objects

import (
	"math"
	"math/bits"
	"slices"
	"strconv"

	"halorun/kernels/dtype"
)

// wide is a signed integer of 128 bits.
type wide struct{ hi, lo uint64 }

func wideOf(v int64) wide { return wide{uint64(v >> 63), uint64(v)} }

func (w wide) plus(v wide) wide {
	lo, carry := bits.Add64(w.lo, v.lo, 0)
	return wide{w.hi + v.hi + carry, lo}
}

func (w wide) negated() wide { return wide{^w.hi, ^w.lo}.plus(wide{0, 1}) }

func (w wide) float() float64 {
	if int64(w.hi) < 0 {
		return -w.negated().float()
	}
	return float64(float64(w.hi)*(1<<64)) + float64(w.lo)
}

// term is the number sum·2^exponent.
type term struct {
	exponent int
	sum      wide
}

// band has the statistics of an object's valid samples in one band.
type band struct {
	count       uint64
	least, most uint64 // keys, which have the order of their samples
	// terms add up to the exact sum of the finite samples, by ascending exponent. A sample's size alone decides
	// which term gets it. Integers need one term, and most floating-point pictures two.
	terms []term
}

const signBit = 1 << 63

func (b *band) reset() { *b = band{least: math.MaxUint64, terms: b.terms[:0]} }

// note counts samples with keys from least to most.
func (b *band) note(count, least, most uint64) {
	b.count, b.least, b.most = b.count+count, min(b.least, least), max(b.most, most)
}

func (b *band) add(exponent int, v wide) {
	i := len(b.terms)
	for ; i > 0 && b.terms[i-1].exponent >= exponent; i-- {
		if t := &b.terms[i-1]; t.exponent == exponent {
			t.sum = t.sum.plus(v)
			return
		}
	}
	b.terms = slices.Insert(b.terms, i, term{exponent, v})
}

// addFloat adds a sample that is not NaN. Each term takes 32 binary orders of magnitude, so it has room for
// 2^43 samples.
func (b *band) addFloat(v float64) {
	u := math.Float64bits(v)
	key := u ^ (uint64(int64(u)>>63) | signBit)
	b.note(1, key, key)
	biased, digits := int(u>>52&0x7ff), u&(1<<52-1)
	switch {
	case v == 0 || biased == 0x7ff:
		return
	case biased == 0:
		biased = 1
	default:
		digits |= 1 << 52
	}
	shift := (biased + 17) % 32 // so that samples from 2^-16 to 2^16 share a term
	w := wide{digits >> (64 - shift), digits << shift}
	if v < 0 {
		w = w.negated()
	}
	b.add(biased-shift-1075, w)
}

func floatOf(key uint64) float64 {
	return math.Float64frombits(key ^ (uint64(int64(^key)>>63) | signBit))
}

// appendFields appends the mean, the minimum and the maximum. They are empty if all samples are missing.
func (b *band) appendFields(dst []byte, t dtype.Type) []byte {
	if b.count == 0 {
		return append(dst, ",,,"...)
	}
	var mean float64
	for _, t := range b.terms {
		mean += math.Ldexp(t.sum.float()/float64(b.count), t.exponent)
	}
	if t.IsFloat() {
		least, most := floatOf(b.least), floatOf(b.most)
		mean = min(max(mean, least), most)
		if math.IsInf(least, 0) || math.IsInf(most, 0) {
			mean = least + most
		}
		return appendNumber(appendNumber(appendNumber(dst, mean), least), most)
	}
	dst = appendNumber(dst, mean)
	for _, key := range [...]uint64{b.least, b.most} {
		dst = append(dst, ',')
		if t == dtype.Uint64 {
			dst = strconv.AppendUint(dst, key, 10)
		} else {
			dst = strconv.AppendInt(dst, int64(key^signBit), 10)
		}
	}
	return dst
}

// adder adds pixels to the bands of an object.
type adder func(bands []band, pixels []byte)

func (l *Layout) adder() adder {
	missing, some := l.Nodata.In(l.Type)
	if !some {
		missing = math.NaN()
	}
	return map[dtype.Type]func(float64) adder{
		dtype.Uint8: short[uint8], dtype.Int8: short[int8], dtype.Uint16: short[uint16], dtype.Int16: short[int16],
		dtype.Uint32: short[uint32], dtype.Int32: short[int32], dtype.Uint64: long[uint64], dtype.Int64: long[int64],
		dtype.Float32: floats[float32], dtype.Float64: floats[float64],
	}[l.Type](missing)
}

// short returns the adder for integers whose sum over a row fits into 64 bits.
func short[T uint8 | int8 | uint16 | int16 | uint32 | int32](missing float64) adder {
	skipped := int64(math.MaxInt64)
	if !math.IsNaN(missing) {
		skipped = int64(missing)
	}
	return func(bands []band, pixels []byte) {
		samples := dtype.View[T](pixels)
		for c := range bands {
			count, sum, least, most := uint64(0), int64(0), int64(math.MaxInt64), int64(math.MinInt64)
			for i := c; i < len(samples); i += len(bands) {
				if v := int64(samples[i]); v != skipped {
					count, sum, least, most = count+1, sum+v, min(least, v), max(most, v)
				}
			}
			bands[c].note(count, uint64(least)^signBit, uint64(most)^signBit)
			bands[c].add(0, wideOf(sum))
		}
	}
}

func long[T uint64 | int64](missing float64) adder {
	var sign uint64
	if ^T(0) < 0 {
		sign = signBit
	}
	return func(bands []band, pixels []byte) {
		for i, v := range dtype.View[T](pixels) {
			b := &bands[i%len(bands)]
			if float64(v) != missing {
				b.note(1, uint64(v)^sign, uint64(v)^sign)
				b.add(0, wide{-(uint64(v) & sign >> 63), uint64(v)})
			}
		}
	}
}

func floats[T float32 | float64](missing float64) adder {
	return func(bands []band, pixels []byte) {
		samples := dtype.View[T](pixels)
		for c := range bands {
			for i := c; i < len(samples); i += len(bands) {
				if v := samples[i]; v != T(missing) && !math.IsNaN(float64(v)) {
					bands[c].addFloat(float64(v))
				}
			}
		}
	}
}

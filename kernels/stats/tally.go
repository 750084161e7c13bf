package stats

import (
	"math"
	"math/big"
	"unsafe"

	"halorun/kernels/dtype"
)

// Tally holds what a pass has counted in some rows. The sum of two tallies, element by element, is that of
// the rows of both.
type Tally []int64

// Each band's part of a Tally.
const (
	nodataCount = iota
	nanCount
	infiniteCount
	firstSum
	firstSquare = firstSum + limbs
	firstBin    = firstSquare + limbs
)

// NewTally returns an empty Tally for the present pass.
func (s *Survey) NewTally() Tally { return make(Tally, s.size) }

// Count adds a row to t.
func (s *Survey) Count(t Tally, row []byte) { s.CountBands(t, 0, len(s.bands), row) }

// CountBands adds to t a row whose pixels have only n bands, from first on.
func (s *Survey) CountBands(t Tally, first, n int, row []byte) {
	const cached, leastPixels = 32 << 10, 64
	count := counters[s.kind]
	pixel := n * s.kind.Bytes()
	for strip := max(leastPixels, cached/pixel) * pixel; len(row) > 0; row = row[min(strip, len(row)):] {
		for i := range n {
			b := &s.bands[first+i]
			count(s, b, t[b.start:], row[i*s.kind.Bytes():min(strip, len(row))], n)
		}
	}
}

var counters = [...]func(s *Survey, b *band, own Tally, strip []byte, stride int){
	dtype.Uint8: count[uint8, uint8], dtype.Int8: count[int8, uint8], dtype.Uint16: count[uint16, uint16], dtype.Int16: count[int16, uint16],
	dtype.Uint32: count[uint32, uint32], dtype.Int32: count[int32, uint32], dtype.Float32: count[float32, uint32],
	dtype.Uint64: count[uint64, uint64], dtype.Int64: count[int64, uint64], dtype.Float64: count[float64, uint64],
}

type unsigned interface {
	uint8 | uint16 | uint32 | uint64
}

// count counts the band with which a strip begins. U has the size of T. The sums of a strip are exact for up
// to 16 bits; otherwise they depend only on the strip.
func count[T unsigned | int8 | int16 | int32 | int64 | float32 | float64, U unsigned](s *Survey, b *band, own Tally, strip []byte, stride int) {
	samples, bins := dtype.View[T](strip), own[firstBin:]
	width := 8 * uint(unsafe.Sizeof(U(0)))
	always, negative := flips(s.kind)
	nodata, centre := s.nodata, b.centre
	first, step, rest := s.known == 0, uint(s.step), width-uint(s.known+s.step)
	var sum, squares float64
	for i := 0; i < len(samples); i += stride {
		v := float64(samples[i])
		if v-v != 0 || v == nodata {
			own[whyInvalid(v, nodata)]++
			continue
		}
		v -= centre
		sum, squares = sum+v, squares+float64(v*v)
		u := uint64(*(*U)(unsafe.Pointer(&samples[i])))
		key := (u ^ (always | -(u>>(width-1))&negative)) >> (rest & 63)
		if first {
			bins[key]++
			continue
		}
		prefix := key >> (step & 63)
		for slot := uint8(prefix); b.slots[slot] != 0; slot++ {
			if n := uint64(b.slots[slot] - 1); b.prefixes[n] == prefix {
				bins[key+(n-prefix)<<(step&63)]++
				break
			}
		}
	}
	accumulate(own[firstSum:], sum)
	accumulate(own[firstSquare:], squares)
}

func whyInvalid(v, nodata float64) int {
	switch {
	case v == nodata:
		return nodataCount
	case v != v:
		return nanCount
	}
	return infiniteCount
}

// flips returns the bits to flip in all samples, and in negative ones, to get keys in the samples' order.
func flips(kind dtype.Type) (always, negative uint64) {
	if kind.IsSigned() {
		always = 1 << (8*kind.Bytes() - 1)
	}
	if kind.IsFloat() {
		negative = always - 1
	}
	return always, negative
}

// valueOf returns the sample with a key.
func valueOf(key uint64, kind dtype.Type) float64 {
	always, negative := flips(kind)
	if key&always == 0 {
		key ^= negative
	}
	key ^= always
	return kind.At(unsafe.Slice((*byte)(unsafe.Pointer(&key)), 8), 0)
}

// A sum of floats is exact in limbs, of which limb i counts units of 2^(32·i + leastExponent). The last limb
// counts the terms that are not finite.
const limbs, leastExponent = 68, -1074

func accumulate(sum []int64, v float64) {
	if v-v != 0 {
		sum[limbs-1]++
		return
	}
	all := math.Float64bits(v)
	sign, at, mantissa := int64(all)>>63|1, all<<1>>53, all<<12>>12
	if at > 0 { // otherwise the number is denormal
		at, mantissa = at-1, mantissa|1<<52
	}
	for i, part := range [...]uint64{mantissa << (at % 32), mantissa >> (32 - at%32), mantissa >> (64 - at%32)} {
		sum[int(at/32)+i] += sign * int64(uint32(part))
	}
}

// meanOf returns an accumulated sum divided by n, or nil if that is not finite.
func meanOf(sum []int64, n int64) *big.Float {
	if sum[limbs-1] > 0 || n == 0 {
		return nil
	}
	whole := new(big.Int)
	for i := limbs - 2; i >= 0; i-- {
		whole.Add(whole.Lsh(whole, 32), big.NewInt(sum[i]))
	}
	mean := new(big.Float).SetPrec(256).SetInt(whole)
	return mean.Quo(mean.SetMantExp(mean, leastExponent), new(big.Float).SetInt64(n))
}

// moments returns the mean and the deviation of n samples. Each is NaN if float64 has overflowed.
func moments(own Tally, n int64, centre float64) (mean, deviation float64) {
	offset, square := meanOf(own[firstSum:], n), meanOf(own[firstSquare:], n)
	if offset == nil {
		return math.NaN(), math.NaN()
	}
	mean, _ = offset.Float64()
	if square == nil {
		return centre + mean, math.NaN()
	}
	variance, _ := square.Sub(square, offset.Mul(offset, offset)).Float64()
	return centre + mean, math.Sqrt(max(0, variance))
}

package objects

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"halorun/kernels/dtype"
)

// bucketBits is how many bits of a median one pass over the samples finds at most.
const bucketBits = 8

// search narrows down the two middle samples of a band, which are the same one if their number is odd.
type search struct {
	bucket           // has both. In the end, they are its least and its most.
	below   uint64   // samples before the bucket
	buckets []bucket // divide it; empty in the end
	shift   int
}

// divide prepares a pass over the samples.
func (s *search) divide(b bucket) {
	s.bucket, s.buckets = b, s.buckets[:0]
	if b.count <= 1 || b.least == b.most {
		return
	}
	s.shift = max(0, bits.Len64(b.most-b.least)-min(bucketBits, bits.Len64(b.count)))
	for range (b.most-b.least)>>s.shift + 1 {
		s.buckets = append(s.buckets, bucket{least: math.MaxUint64})
	}
}

// narrow ends a pass over count valid samples.
func (s *search) narrow(count uint64) {
	counted := s.buckets
	s.buckets = counted[:0]
	for _, b := range counted {
		if s.below+b.count <= count/2 {
			s.below, s.least = s.below+b.count, max(s.least, b.most)
			continue
		}
		if 2*s.below == count { // the lower middle sample ends an earlier bucket
			s.most = b.least
		} else {
			s.divide(b)
		}
		return
	}
}

// tally counts pixels in the buckets of each band.
func tally[T sample](l *Layout, searches []search, pixels []byte, missing float64) {
	samples, sign, isFloat := dtype.View[T](pixels), signOf(l.Type), l.Type.IsFloat()
	size := l.Type.Bytes()
	step := l.keptBytes() / size
	for c, s := range searches {
		for i := c; len(s.buckets) > 0 && i < len(samples); i += step {
			v := samples[i]
			key := uint64(v) ^ sign
			if isFloat {
				key = keyOf(float64(v)) // that of NaN is in no bucket
			}
			if key-s.least <= s.most-s.least && float64(v) != missing {
				weight := uint64(1)
				if step > len(searches) {
					weight = binary.LittleEndian.Uint64(pixels[(i-c+len(searches))*size:])
				}
				s.buckets[(key-s.least)>>s.shift].note(weight, key, key)
			}
		}
	}
}

var tallies = [...]func(*Layout, []search, []byte, float64){
	dtype.Uint8: tally[uint8], dtype.Int8: tally[int8], dtype.Uint16: tally[uint16], dtype.Int16: tally[int16],
	dtype.Uint32: tally[uint32], dtype.Int32: tally[int32], dtype.Uint64: tally[uint64], dtype.Int64: tally[int64],
	dtype.Float32: tally[float32], dtype.Float64: tally[float64],
}

// findMedians completes the searches of the batch's object. Only the last one has pixels in the file.
func (b *batch) findMedians(l *Layout, isLast bool) error {
	o := b.object
	for i := range o.medians {
		o.medians[i].below = 0
		o.medians[i].divide(o.bands[i].bucket)
	}
	for slices.ContainsFunc(o.medians, func(s search) bool { return len(s.buckets) > 0 }) {
		tallies[l.Type](l, o.medians, o.pixels, b.missing)
		for at := int64(0); isLast && at < b.spilled; at += int64(len(b.buffer)) {
			pixels := b.buffer[:min(int64(len(b.buffer)), b.spilled-at)]
			if _, err := b.file.ReadAt(pixels, at); err != nil {
				return err
			}
			tallies[l.Type](l, o.medians, pixels, b.missing)
		}
		for i := range o.medians {
			o.medians[i].narrow(o.bands[i].count)
		}
	}
	return nil
}

// median returns the result of a complete search, or NaN if the band has no valid samples.
func (s *search) median(t dtype.Type) float64 {
	switch {
	case s.count == 0:
		return math.NaN()
	case t == dtype.Uint64:
		return (float64(s.least) + float64(s.most)) / 2
	case !t.IsFloat():
		return (float64(int64(s.least^signBit)) + float64(int64(s.most^signBit))) / 2
	}
	a, b := floatOf(s.least), floatOf(s.most)
	if math.IsInf(a+b, 0) {
		return a/2 + b/2
	}
	return (a + b) / 2
}

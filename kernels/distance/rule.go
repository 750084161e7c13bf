package distance

import (
	"encoding/binary"
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

// Rule says what is measured in rows of a width.
type Rule struct {
	label.Samples
	Metric
	Width  int
	Inside bool // the targets are the background
	Labels bool // the result is the nearest target's sample, instead of its distance as float32
}

// Metric turns steps into lengths. A square is the sum of the weighted squares of the steps along
// all axes, and its length is Scale times its root.
type Metric struct {
	Weights [3]float64 // along x, y and z
	Scale   float64
	Limit   float64 // the greatest square that has a result
}

// NewMetric returns the Metric for pixels with the given sides. A length counts if it is at most
// most, as a float32.
//
// Equal lengths must have equal squares, since a tie decides between labels. So the weights are
// whole numbers if the ratios of the sides allow that. Otherwise labels get rounded weights, whose
// sums are exact up to a distance of 5,000 pixels.
func NewMetric(sides [3]float64, most float64, labels bool) Metric {
	const mostParts, grain = 4096, 1 << 28
	m, least := Metric{}, slices.Min(sides[:])
	for parts := 1; parts <= mostParts && m.Scale == 0; parts++ {
		step := least / float64(parts)
		isBroken := func(side float64) bool { return math.Abs(math.Remainder(side/step, 1)) > 1e-9 }
		if !slices.ContainsFunc(sides[:], isBroken) {
			m.Scale = step
		}
	}

	isWhole := m.Scale > 0
	if !isWhole {
		m.Scale = least
	}
	for i, side := range sides {
		m.Weights[i] = (side / m.Scale) * (side / m.Scale)
		if isWhole {
			m.Weights[i] = math.Round(m.Weights[i])
		} else if labels {
			m.Weights[i] = math.Round(m.Weights[i]*grain) / grain
		}
	}

	next := math.Nextafter32(float32(most), float32(math.Inf(1)))
	steps := (float64(float32(most)) + float64(next)) / 2 / m.Scale
	m.Limit = min(steps*steps, math.MaxFloat64)
	return m
}

// Reach returns how many steps along an axis stay within the limit, but fewer than its length.
func (m Metric) Reach(axis, length int) int {
	return int(min(math.Sqrt(m.Limit/m.Weights[axis]), float64(length-1)))
}

// Length returns the distance that a square stands for.
func (m Metric) Length(square float64) float32 { return float32(m.Scale * math.Sqrt(square)) }

// PixelBytes returns the size of a pixel of the result.
func (r Rule) PixelBytes() int {
	switch {
	case !r.Labels:
		return dtype.Float32.Bytes()
	case r.Alpha:
		return 2 * r.Type.Bytes()
	}
	return r.Type.Bytes()
}

// labelAt returns a sample as a number that sorts as the samples do.
func (r *Rule) labelAt(row []byte, x int) uint64 {
	var b [8]byte
	copy(b[:r.Type.Bytes()], row[x*r.PixelBytes():])
	sign, below := r.orderBits()
	v := binary.LittleEndian.Uint64(b[:])
	if v&sign != 0 {
		v ^= below
	}
	return v ^ sign
}

// sampleOf is the inverse of labelAt.
func (r *Rule) sampleOf(label uint64) []byte {
	sign, below := r.orderBits()
	if label&sign == 0 {
		label ^= below
	}
	return binary.LittleEndian.AppendUint64(make([]byte, 0, 8), label^sign)[:r.Type.Bytes()]
}

// orderBits returns the bit of the sign, and those that grow as a negative sample falls.
func (r *Rule) orderBits() (sign, below uint64) {
	if r.Type.IsSigned() {
		sign = 1 << (8*r.Type.Bytes() - 1)
	}
	if r.Type.IsFloat() {
		below = sign - 1
	}
	return sign, below
}

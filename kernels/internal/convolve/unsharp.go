package convolve

import (
	"math"

	"halorun/kernels/internal/vec"
)

// UnsharpMask mixes samples of 8 bits with their blurred values.
type UnsharpMask struct {
	Weights   [2]float32 // of the original sample and of the blurred sample
	Threshold int
}

// Mix returns the result for a sample v whose blurred value is b. It rounds like OpenCV on
// processors with a fused multiply-add: in float32, where the product with b is rounded and the
// product with v is not.
func (u UnsharpMask) Mix(v, b float64) float64 {
	if math.Abs(v-b) <= float64(u.Threshold) {
		return v
	}
	product := float32(float64(u.Weights[1]) * b)
	sum := float32(math.FMA(float64(u.Weights[0]), v, float64(product)))
	return min(max(math.RoundToEven(float64(sum)), 0), 255)
}

// Table returns the mask with all results of Mix.
func (u UnsharpMask) Table() UnsharpTable {
	var mixed [256][256]byte
	for b := range mixed {
		for v := range mixed[b] {
			mixed[b][v] = byte(u.Mix(float64(v), float64(b)))
		}
	}
	return UnsharpTable{u, &mixed}
}

// NewUnsharpMask returns the mask that adds amount times each difference above the threshold.
func NewUnsharpMask(amount float64, threshold int) UnsharpMask {
	return UnsharpMask{[2]float32{float32(1 + amount), float32(-amount)}, threshold}
}

// UnsharpTable applies an UnsharpMask to whole rows.
type UnsharpTable struct {
	UnsharpMask
	mixed *[256][256]byte // indexed by the blurred sample and then the original sample
}

// MixRow replaces blurred samples by the results of Mix with the original samples of the row.
//
//	for i, b := range blurred {
//		blurred[i] = a.Mix(own[i], b)
//	}
func (a *UnsharpTable) MixRow(blurred, own []byte) {
	const block = 32
	done := 0
	switch {
	case vec.HasAVX512() && len(blurred) > 0:
		unsharpAVX512(&blurred[0], &own[0], &a.Weights, a.Threshold, len(blurred))
		return
	case vec.HasAVX2() && len(blurred) >= block:
		done = len(blurred) / block * block
		unsharpAVX2(&blurred[0], &own[0], &a.Weights, a.Threshold, done)
	}
	a.mixSamples(blurred[done:], own[done:])
}

// mixSamples is the portable MixRow.
func (a *UnsharpTable) mixSamples(blurred, own []byte) {
	own = own[:len(blurred)]
	for i, b := range blurred {
		blurred[i] = a.mixed[b][own[i]]
	}
}

package convolve

import (
	"math"

	"halorun/internal/portable"
)

// GaussianTaps returns the weights of one pass in 8-bit fixed point.
func GaussianTaps(size int, sigma float64) []int { return FixedGaussian(size, sigma, 256) }

// FixedGaussian returns the weights of one pass as integers that add up to one. As in OpenCV
// 4.6 (getGaussianKernelBitExact, getGaussianKernelFixedPoint_ED), the rounding error of each
// weight is carried to the next one, from the ends to the middle, and the middle weight takes the
// remainder. The float64 conversions prevent compilers from fusing multiplications and additions,
// so that all architectures compute the same weights.
func FixedGaussian(size int, sigma float64, one int) []int {
	weights := GaussianWeights(size, sigma)
	taps := make([]int, size)
	carried, sum := 0.0, 0
	for i := range size / 2 {
		exact := float64(weights[i]*float64(one)) + carried
		rounded := math.RoundToEven(exact)
		carried = exact - rounded
		taps[i], taps[size-1-i] = int(rounded), int(rounded)
		sum += 2 * int(rounded)
	}
	taps[size/2] = one - sum
	return taps
}

// GaussianWeights returns the weights in floating point, from one end to the middle.
func GaussianWeights(size int, sigma float64) []float64 {
	if sigma <= 0 {
		switch size {
		case 1:
			return []float64{1}
		case 3:
			return []float64{0.25, 0.5}
		case 5:
			return []float64{0.0625, 0.25, 0.375}
		case 7:
			return []float64{0.03125, 0.109375, 0.21875, 0.28125}
		case 9:
			return []float64{4.0 / 256, 13.0 / 256, 30.0 / 256, 51.0 / 256, 60.0 / 256}
		}
		sigma = float64(float64(size)*0.15) + 0.35
	}
	scale := -0.125 / float64(sigma*sigma)
	weights := make([]float64, size/2+1)
	sum := 0.0
	for i := range size / 2 {
		x := float64(1 - size + 2*i)
		weights[i] = portable.Exp(float64(float64(x*x) * scale))
		sum += weights[i]
	}
	weights[size/2] = 1
	norm := 1 / (float64(sum*2) + 1)
	for i := range weights {
		weights[i] *= norm
	}
	return weights
}

package kernels

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
)

var _ = register(Definition{
	Name: "blur", Order: 4, Label: "Blur", Group: groupFilters, Aliases: []string{"bl"}, Border: BorderReflect101, keeps: keepsUnits,
	Summary: "Gaussian blur",
	Doc:     "Gaussian blur, size × size (GaussianBlur)",
	advised: "blur:sigma=2",
	Params: []Param{
		{Name: "size", Label: "Size", Kind: KindInt, Default: 31, Max: maxGaussian, Odd: true, Usual: Range{1, 101}, Step: 2, Length: true, Doc: "width and height of the kernel; 0, the default with sigma, derives it from that"},
		{Name: "sigma", Label: "Strength", Kind: KindFloat, Max: 1e4, Usual: Range{0, 30}, Step: 0.5, Length: true, Doc: "standard deviation in pixels; 0 derives it from the size"},
		{Name: "size-z", Label: "Planes", Kind: KindInt, Default: 1, Max: maxGaussian, Odd: true, Usual: Range{1, 31}, Step: 2, optional: true, Doc: "planes of the kernel along z; 0, the default with sigma-z, derives it from that"},
		{Name: "sigma-z", Label: "Strength along z", Kind: KindFloat, Max: 1e4, Usual: Range{0, 10}, Step: 0.5, optional: true, Doc: "standard deviation in planes; 0 means sigma, or derives it from size-z if that is 0, too"},
	},
	alongZ: hasSizeZ,
	defaults: func(a Args) {
		sizeFromSigma(a)
		switch {
		case a.Float("sigma-z") > 0 && a["size-z"].omitted:
			a["size-z"] = value{}
		case !hasSizeZ(a): // the normalised form leaves out size-z=1, and must not have sigma-z alone
			a["sigma-z"] = value{}
		}
	},
	Check: func(a Args) error {
		if a.Int("size-z") == 0 && gaussianAlongZ(a).Float("sigma") == 0 {
			return fmt.Errorf("size-z=0 needs a sigma-z above 0; add one, as in sigma-z=2, or use a size-z from 1 to %d", maxGaussian)
		}
		return checkGaussian(a)
	},
	notice: func(a Args, _ operand) surprise {
		n := narrowWindow("blur", "", a)
		if n.Fact == "" && hasSizeZ(a) {
			n = narrowWindow("blur", "-z", gaussianAlongZ(a))
		}
		return n
	},
	Build: func(a Args, _ int) ([]Op, error) {
		if hasSizeZ(a) {
			return []Op{cuboidGaussian(a)}, nil
		}
		op, err := gaussianFor(a.Type(), gaussianSize(a), a.Float("sigma"))
		return []Op{op}, err
	},
})

// sizeFromSigma fits a window that the user has not chosen to a sigma that the user has.
func sizeFromSigma(a Args) {
	if a.Float("sigma") > 0 && a["size"].omitted {
		a["size"] = value{}
	}
}

// gaussianAlongZ returns the arguments whose size and sigma are those along z. OpenCV's second sigma also defaults to the
// first.
func gaussianAlongZ(a Args) Args {
	return Args{"size": a["size-z"], "sigma": {number: cmp.Or(a.Float("sigma-z"), a.Float("sigma"))}, pixelKey: a[pixelKey]}
}

// cuboidGaussian returns the blur along all three axes.
func cuboidGaussian(a Args) cuboidMean {
	weights := func(a Args) []float64 {
		all := convolve.GaussianWeights(gaussianSize(a), a.Float("sigma"))
		for _, w := range slices.Backward(all[:len(all)-1]) {
			all = append(all, w)
		}
		return all
	}
	side := weights(a)
	square := separable(dtype.Float32, convolve.Term{Column: side, Row: side})
	square.Wide = a.Type().Bytes() == 2 && len(side) > mostNarrow
	return newCuboidMean(a.Pixel(), square, side, weights(gaussianAlongZ(a)))
}

// maxGaussian is the largest size of a Gaussian kernel.
const maxGaussian = 1023

func checkGaussian(a Args) error {
	if a.Int("size") == 0 && a.Float("sigma") == 0 {
		return fmt.Errorf("size=0 needs a sigma above 0; add one, as in sigma=5, or use a size from 1 to %d", maxGaussian)
	}
	return nil
}

// gaussianSize returns the size of the kernel. For size=0, it reaches as far as in OpenCV: 3 σ for 8 bits, else 4 σ.
func gaussianSize(a Args) int {
	if size := a.Int("size"); size > 0 {
		return size
	}
	sigmas := 8.0
	if a.Type() == dtype.Uint8 {
		sigmas = 6
	}
	return min(int(math.RoundToEven(float64(a.Float("sigma")*sigmas)+1))|1, maxGaussian)
}

// narrowWindow returns a notice if the kernel ends before ±2 σ. axis ends the names of both parameters.
func narrowWindow(op, axis string, a Args) surprise {
	size, sigma := gaussianSize(a), a.Float("sigma")
	if float64(size) >= 4*sigma {
		return surprise{}
	}
	cure := fmt.Sprintf("size%s=0 fits the window to sigma%[1]s", axis)
	if 4*sigma > maxGaussian {
		cure = fmt.Sprintf("even size%s=0 gives at most %d pixels, so make the image smaller first", axis, maxGaussian)
	}
	return surprise{Notice: notice.Of("%s: the window of size%s=%d cuts off sigma%s=%s, so the blur is weaker; %s", op, axis, size, axis, readableNumber(sigma), cure)}
}

// gaussianFor returns OpenCV's GaussianBlur for a type of samples.
func gaussianFor(t dtype.Type, size int, sigma float64) (Op, error) {
	if t == dtype.Uint8 {
		return gaussian(size, sigma)
	}
	return deepGaussian(t, size, sigma), nil
}

// deepGaussian returns the blur beyond 8 bits: in fixed point for uint16, else with weights of float32.
func deepGaussian(t dtype.Type, size int, sigma float64) *kernelFilter {
	if t == dtype.Uint16 {
		const one = 1 << 16
		taps := convolve.FixedGaussian(size, sigma, one)
		f := separable(t, convolve.TermOf(convolve.Outer{Column: taps, Row: taps}, 1.0/one))
		f.HalvesUp, f.Mean = true, slices.Min(taps) >= 0
		return f
	}
	side := make([]float64, size)
	for i, w := range convolve.GaussianWeights(size, sigma) {
		side[i], side[size-1-i] = float64(float32(w)), float64(float32(w))
	}
	f := separable(t, convolve.Term{Column: side, Row: side})
	f.Zeros = true
	return f
}

// gaussian returns OpenCV's GaussianBlur for 8 bits: a convolution in 16-bit fixed point.
func gaussian(size int, sigma float64) (*Convolution, error) {
	taps := convolve.GaussianTaps(size, sigma)
	kernel := convolve.Outer{Column: taps, Row: taps}
	if size <= 31 {
		kernel.Column, kernel.Row = convolve.LeastFactors(kernel)
	}
	return NewConvolution(kernel, 16, false)
}

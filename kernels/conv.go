package kernels

import (
	"math"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
)

var _ = register(Definition{
	Name: "conv", Order: 20, Label: "Custom kernel", Group: groupSmooth, Border: BorderReflect101, keeps: keepsBands,
	Summary: "convolve with any kernel",
	Doc:     "convolution with any kernel (filter2D; ±1 of OpenCV unless all entries are integers)",
	advised: "conv:kernel=emboss,scale=1,normalize=false,delta=0",
	Params: []Param{
		{Name: "kernel", Label: "Kernel", Kind: KindText, Text: "emboss", Normalise: normaliseKernel,
			file: &paramFile{kind: "a CSV file", most: maxKernelFile, instead: "the rows, such as 1 2 1;2 4 2;1 2 1,", text: normaliseKernelFile},
			Doc:  "@FILE.csv, rows like 1 2 1;2 4 2;1 2 1, or " + kernelNames + "; both sides must be odd and at most 255"},
		{Name: "scale", Label: "Factor", Kind: KindFloat, Default: 1, Min: -1000, Max: 1000, Usual: Range{-5, 5}, Step: 0.1, Doc: "factor for the kernel"},
		{Name: "normalize", Label: "Keep the brightness", Kind: KindBool, Doc: "first divide the kernel by the sum of its entries, unless the sum is 0"},
		{Name: "delta", Label: "Offset", Kind: KindFloat, level: spanLevel, Min: -65536, Max: 65536, Usual: Range{-128, 128}, Step: 1, Doc: "offset that is added to the result"},
		{Name: "method", Label: "Method", Kind: KindChoice, Text: "exact", Choices: []string{"exact", "fast"}, optional: true,
			Doc: "fast allows the Fourier transform for a large kernel, even if that changes the rounding"},
	},
	choose: cheapestConv,
	Build: func(a Args, _ int) ([]Op, error) {
		kernel, err := parseKernel(a.Text("kernel"))
		if err != nil {
			return nil, err
		}
		scale := a.Float("scale")
		if a.Bool("normalize") {
			scale /= kernelSum(kernel)
		}
		if a.Type() != dtype.Uint8 {
			var scaled mat.Dense
			scaled.Scale(scale, kernel)
			if err := convolve.CheckKernelSum(&scaled); err != nil {
				return nil, err
			}
			return []Op{&kernelFilter{convolve.NewFilter(a.Type(), &scaled, a.Float("delta"))}}, nil
		}
		op, err := newCorrelation(kernel, scale, a.Float("delta"))
		return []Op{op}, err
	},
})

// kernelSum returns the sum of the kernel's entries, or 1 if the sum is practically 0.
func kernelSum(kernel *mat.Dense) float64 {
	sum, size := 0.0, 0.0
	for _, v := range kernel.RawMatrix().Data {
		sum += v
		size += math.Abs(v)
	}
	if math.Abs(sum) <= 1e-9*size {
		return 1
	}
	return sum
}

// correlation is a filter with a kernel of any numbers. Every sample becomes
//
//	saturate(round(Σ scale·kernel(i,j)·sample + delta))
//
// where the kernel's centre lies on the sample. As in OpenCV's filter2D, the border rule is
// reflect-101 and halves are rounded to even. The scheme determines how the sum is computed and how
// large its error may be.
type correlation struct {
	kernel *mat.Dense // multiplied by the scale
	delta  float64
	scheme convolve.Scheme
}

// newCorrelation returns the filter for a kernel with odd sides. It returns an error if the
// kernel's entries are too large.
func newCorrelation(kernel *mat.Dense, scale, delta float64) (*correlation, error) {
	scaled := mat.DenseCopyOf(kernel)
	scaled.Scale(scale, kernel)
	s, err := convolve.NewScheme(kernel, scale, scaled, delta)
	return &correlation{scaled, delta, s}, err
}

func (k *correlation) OutShape(in Shape) Shape { return in }
func (k *correlation) Border() Border          { return BorderReflect101 }
func (k *correlation) samples() int            { return k.scheme.Samples() }

func (k *correlation) InRows(out Rows) Rows {
	r, _ := k.kernel.Dims()
	return out.Grow(r / 2)
}

func (k *correlation) beside() int {
	_, c := k.kernel.Dims()
	return c / 2
}

// Bind implements Op.
func (k *correlation) Bind(in Shape) Applier {
	return fastPath{k.scheme.NewApplier(vec.Shape(in))}
}

// scratchBytes implements scratcher. A correlator has three planes.
func (k *correlation) scratchBytes(in Shape) int64 {
	if k.scheme.Bytes {
		return paddedBytes(in, convolve.BatchRows+k.scheme.Rows, 3*k.beside())
	}
	return paddedBytes(in, 3*convolve.BatchRows+k.scheme.Rows, k.beside()) * int64(4<<vec.OneIf(k.scheme.Wide))
}

func (k *correlation) Sums() convolve.Sums { return k.scheme.Sums(k.kernel) }

// average implements averaging.
func (k *correlation) average() *convolve.Average {
	return &convolve.Average{Terms: convolve.TermsOf(k.kernel), Delta: k.delta}
}

// Tolerance implements Approximate.
func (k *correlation) Tolerance() float64 { return k.scheme.Tolerance }

// Exact implements Approximate.
func (k *correlation) Exact(in Planes) Planes {
	return doubleSums(k.kernel, in, func(sum float64) float64 { return sum + k.delta })
}

// Reference implements Op.
func (k *correlation) Reference(in Planes) Planes {
	return doubleSums(k.kernel, in, func(sum float64) float64 { return vec.RoundAndClamp255(sum + k.delta) })
}

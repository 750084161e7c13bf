package kernels

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
)

// Convolution is a filter with a kernel of integers. Every sample becomes
//
//	saturate((Σ kernel(i,j)·sample + 2^(shift−1)) >> shift)
//
// where the kernel's centre lies on the sample (a correlation, like OpenCV's filter2D). The border
// rule is reflect-101. If abs is set, the absolute value is taken before saturation.
type Convolution struct {
	kernel mat.Matrix
	finish convolve.Finish
	column []int // column and row are the factors of a kernel of rank 1, else nil
	row    []int
	wide   *kernelFilter // computes sums beyond 16 bits, for which Direct has no vector code; or nil
}

// NewConvolution returns the filter for the kernel. The kernel must have odd sides and integer
// entries. The filter takes only 8-bit samples; the operation conv takes any.
func NewConvolution(kernel mat.Matrix, shift uint, abs bool) (*Convolution, error) {
	r, c := kernel.Dims()
	if r%2 == 0 || c%2 == 0 {
		return nil, fmt.Errorf("kernel is %d×%d; both sides must be odd", r, c)
	}
	sum := 0.0
	for i := range r {
		for j := range c {
			v := kernel.At(i, j)
			if v != math.Trunc(v) {
				return nil, fmt.Errorf("kernel entry %v in row %d, column %d must be an integer", v, i+1, j+1)
			}
			sum += math.Abs(v)
		}
	}
	if sum*255+float64(uint64(1)<<shift) > math.MaxInt32 {
		return nil, fmt.Errorf("kernel is too large: the absolute values of its entries add up to %v, and sums must fit into 32 bits", sum)
	}
	k := &Convolution{kernel: kernel, finish: convolve.Finish{Shift: shift, Abs: abs}}
	if o, ok := kernel.(convolve.Outer); ok {
		k.column, k.row = o.Column, o.Row
	} else {
		k.column, k.row = convolve.Factor(kernel)
	}
	if shift == 0 && sum*255 > math.MaxUint16 {
		k.wide = &kernelFilter{convolve.NewFilter(dtype.Uint8, mat.DenseCopyOf(kernel), 0)}
		k.wide.Abs = abs
	}
	return k, nil
}

func (k *Convolution) OutShape(in Shape) Shape { return in }
func (k *Convolution) Border() Border          { return BorderReflect101 }

func (k *Convolution) InRows(out Rows) Rows {
	r, _ := k.kernel.Dims()
	return out.Grow(r / 2)
}

func (k *Convolution) beside() int {
	_, c := k.kernel.Dims()
	return c / 2
}

// Bind chooses the fastest form of two passes if the kernel's factors allow it, else the direct
// form.
func (k *Convolution) Bind(in Shape) Applier {
	if k.wide != nil {
		return k.wide.Bind(in)
	}
	if !k.isBlur() {
		return fastPath{convolve.NewDirect(k.kernel, k.finish, vec.Shape(in))}
	}
	if vec.HasNEON() {
		if blur := k.forBands().NewFixedBlur(vec.Shape(in)); blur != nil {
			return fastPath{blur}
		}
	}
	if reach := convolve.BinomialReach(k.column, k.row); reach > 0 && reach*in.Channels <= convolve.BinomialBlock {
		return fastPath{convolve.NewBinomial(reach, vec.Shape(in))}
	}
	const one = 256 // 1 in 8-bit fixed point: such a weight is the only one
	switch column, row := slices.Max(k.column), slices.Max(k.row); {
	case column == one && row == one:
		return fastPath{convolve.Identity{Reach: len(k.column) / 2}}
	case !vec.IsGreyOrRGB(in.Channels):
		return k.forBands().Bind(in)
	case column == one || row == one || !vec.HasAVX2():
		return fastPath{convolve.NewTwoPass(k.column, k.row, vec.Shape(in))}
	default:
		return fastPath{convolve.NewGauss(k.column, k.row, vec.Shape(in), vec.Path)}
	}
}

// isBlur reports whether the kernel has factors in 8-bit fixed point.
func (k *Convolution) isBlur() bool {
	return k.finish.Shift == 16 && !k.finish.Abs && convolve.FitsTwoPass(k.column) && convolve.FitsTwoPass(k.row)
}

// forBands returns a blur for any number of bands.
func (k *Convolution) forBands() *kernelFilter {
	f := separable(dtype.Uint8, convolve.TermOf(convolve.Outer{Column: k.column, Row: k.row}, 1.0/256))
	f.HalvesUp, f.Mean = true, true
	return f
}

// scratchBytes implements scratcher.
func (k *Convolution) scratchBytes(in Shape) int64 {
	if k.wide != nil {
		return k.wide.scratchBytes(in)
	}
	if k.isBlur() && !vec.IsGreyOrRGB(in.Channels) {
		return k.forBands().scratchBytes(in)
	}
	return paddedBytes(in, convolve.BatchRows+k.InRows(Rows{0, 1}).Len(), 3*k.beside())
}

// paddedBytes returns what rows of a strip of 8-bit samples need for more pixels on each side, with
// a table of these pixels. For grey and RGB, stepBytes covers that.
func paddedBytes(in Shape, rows, pixels int) int64 {
	if vec.IsGreyOrRGB(in.Channels) {
		return 0
	}
	return int64(rows+2*vec.SizeOf[int]()) * int64(min(in.RowBytes(), convolve.StripNumbers)+2*pixels*in.Channels)
}

// average implements averaging.
func (k *Convolution) average() *convolve.Average {
	if k.finish.Abs {
		return nil
	}
	scale := 1 / float64(uint64(1)<<k.finish.Shift)
	if k.column == nil {
		kernel := mat.DenseCopyOf(k.kernel)
		kernel.Scale(scale, kernel)
		return &convolve.Average{Terms: convolve.TermsOf(kernel)}
	}
	t := convolve.Term{Column: make([]float64, len(k.column)), Row: make([]float64, len(k.row))}
	for i, v := range k.column {
		t.Column[i] = float64(v) * scale
	}
	for j, v := range k.row {
		t.Row[j] = float64(v)
	}
	return &convolve.Average{Terms: []convolve.Term{t}}
}

// Reference implements Op. In float64, sums of integers of this size are exact.
func (k *Convolution) Reference(in Planes) Planes { return doubleSums(k.kernel, in, k.finish.Exactly) }

// doubleSums returns finish(Σ kernel(i,j)·sample) for every sample.
func doubleSums(kernel mat.Matrix, in Planes, finish func(sum float64) float64) Planes {
	h, w := in[0].Dims()
	r, c := kernel.Dims()
	return eachSample(in, func(p, y, x int) float64 {
		sum := 0.0
		for i := range r {
			yy := BorderReflect101.At(y+i-r/2, h)
			for j := range c {
				if v := kernel.At(i, j); v != 0 { // which would spread NaN
					sum += float64(v * in[p].At(yy, BorderReflect101.At(x+j-c/2, w)))
				}
			}
		}
		return finish(sum)
	})
}

// kernelFilter is the op for a kernel on any type of samples and any number of bands.
type kernelFilter struct{ convolve.Filter }

// separable returns the filter whose kernel is the sum of the terms.
func separable(t dtype.Type, terms ...convolve.Term) *kernelFilter {
	return &kernelFilter{convolve.Filter{Type: t, Terms: terms, Gain: 1}}
}

// wholeFilter returns the filter for a kernel of integers, which for 8 bits is a Convolution.
func wholeFilter(t dtype.Type, kernel *mat.Dense, abs bool) (Op, error) {
	if t == dtype.Uint8 {
		return NewConvolution(kernel, 0, abs)
	}
	f := &kernelFilter{convolve.NewFilter(t, kernel, 0)}
	f.Abs = abs
	return f, nil
}

func (f *kernelFilter) OutShape(in Shape) Shape { return in }
func (f *kernelFilter) Border() Border          { return BorderReflect101 }

func (f *kernelFilter) InRows(out Rows) Rows {
	r, _ := f.Dims()
	return out.Grow(r / 2)
}

func (f *kernelFilter) beside() int {
	_, c := f.Dims()
	return c / 2
}

// samples implements sampler, which counts for each byte.
func (f *kernelFilter) samples() int {
	return 1 + f.Products()*f.Numbers().Bytes()/(4*f.Type.Bytes())
}

// average implements averaging.
func (f *kernelFilter) average() *convolve.Average {
	switch {
	case f.Abs:
		return nil
	case f.Kernel != nil:
		return &convolve.Average{Terms: convolve.TermsOf(f.Kernel), Delta: f.Delta}
	}
	a := &convolve.Average{Delta: f.Delta}
	for _, t := range f.Terms {
		column := slices.Clone(t.Column)
		for i := range column {
			column[i] *= f.Gain
		}
		a.Terms = append(a.Terms, convolve.Term{Column: column, Row: t.Row})
	}
	return a
}

// Exact implements Approximate.
func (f *kernelFilter) Exact(in Planes) Planes {
	same := func(sum float64) float64 { return sum }
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	if f.Kernel != nil {
		out = doubleSums(f.Kernel, in, same)
	} else {
		for _, t := range f.Terms {
			columns := doubleSums(mat.NewDense(len(t.Column), 1, t.Column), in, same)
			for c, plane := range doubleSums(mat.NewDense(1, len(t.Row), t.Row), columns, same) {
				out[c].Add(out[c], plane)
			}
		}
	}
	return changed(out, func(sum float64) float64 {
		sum = float64(f.Gain*sum) + f.Delta
		if f.Abs {
			return math.Abs(sum)
		}
		return sum
	})
}

// Reference implements Op.
func (f *kernelFilter) Reference(in Planes) Planes {
	return changed(f.Exact(in), func(v float64) float64 {
		if f.HalvesUp {
			v = math.Floor(v + 0.5)
		}
		return f.Type.Nearest(v)
	})
}

// changed replaces each value of the planes, and returns them.
func changed(planes Planes, change func(v float64) float64) Planes {
	for _, plane := range planes {
		plane.Apply(func(_, _ int, v float64) float64 { return change(v) }, plane)
	}
	return planes
}

// scratchBytes implements scratcher.
func (f *kernelFilter) scratchBytes(in Shape) int64 {
	s, buffers := f.Strips(vec.Shape(in))
	return int64(buffers)*int64(s.BufferBytes()) + int64(8*f.Products()*vec.SizeOf[convolve.Summand]())
}

// Bind implements Op.
func (f *kernelFilter) Bind(in Shape) Applier {
	if blur := f.NewFixedBlur(vec.Shape(in)); blur != nil {
		return fastPath{blur}
	}
	return fastPath{f.NewApplier(vec.Shape(in))}
}

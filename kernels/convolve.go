package kernels

import (
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
)

// Convolution is a filter with a kernel of integers. Every sample becomes
//
//	saturate((Σ kernel(i,j)·sample + 2^(shift−1)) >> shift)
//
// where the kernel's centre lies on the sample (a correlation, like OpenCV's filter2D). The border
// rule is reflect-101. If abs is set, the absolute value is taken before saturation.
type Convolution struct {
	kernel mat.Matrix
	finish
	column []int // column and row are the factors of a kernel of rank 1, else nil
	row    []int
}

// outer is the matrix column · rowᵀ with known factors. For kernels as large as those of a blur,
// finding the factors may take longer than the filter.
type outer struct{ column, row []int }

func (o outer) Dims() (r, c int)    { return len(o.column), len(o.row) }
func (o outer) At(i, j int) float64 { return float64(o.column[i] * o.row[j]) }
func (o outer) T() mat.Matrix       { return outer{o.row, o.column} }

// NewConvolution returns the filter for the kernel. The kernel must have odd sides and integer
// entries.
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
	k := &Convolution{kernel: kernel, finish: finish{shift: shift, abs: abs}}
	if o, ok := kernel.(outer); ok {
		k.column, k.row = o.column, o.row
	} else {
		k.column, k.row = factor(kernel)
	}
	return k, nil
}

// factor returns integers whose outer product is the kernel, or nil if the kernel does not have
// rank 1.
func factor(kernel mat.Matrix) (column, row []int) {
	var svd mat.SVD
	if !svd.Factorize(kernel, mat.SVDNone) {
		return nil, nil
	}
	values := svd.Values(nil)
	if values[0] == 0 || len(values) > 1 && values[1] > 1e-9*values[0] {
		return nil, nil
	}
	r, c := kernel.Dims()
	// All rows other than 0 are multiples of each other. Dividing one of them by its greatest
	// common divisor gives the smallest.
	for i := range r {
		g := 0
		row = row[:0]
		for j := range c {
			row = append(row, int(kernel.At(i, j)))
			g = gcd(g, row[j])
		}
		if g == 0 {
			continue
		}
		pivot := 0
		for j := range row {
			row[j] /= g
			if row[j] != 0 {
				pivot = j
			}
		}
		for i := range r {
			column = append(column, int(kernel.At(i, pivot))/row[pivot])
		}
		break
	}
	// Balance factors of two between both, so that the sums in each direction need few bits.
	for total(column) > total(row) && all(column, func(v int) bool { return v%2 == 0 }) {
		for i := range column {
			column[i] /= 2
		}
		for j := range row {
			row[j] *= 2
		}
	}
	for i := range r {
		for j := range c {
			if float64(column[i]*row[j]) != kernel.At(i, j) {
				return nil, nil
			}
		}
	}
	return column, row
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return max(a, -a)
}

func total(vs []int) int {
	n := 0
	for _, v := range vs {
		n += max(v, -v)
	}
	return n
}

func all(vs []int, ok func(int) bool) bool {
	for _, v := range vs {
		if !ok(v) {
			return false
		}
	}
	return true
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
	if !k.isBlur() {
		return newDirect(k.kernel, k.finish, in)
	}
	if reach := binomialReach(k.column, k.row); reach > 0 && reach*in.Channels <= binomialBlock {
		return newBinomial(reach, in)
	}
	const one = 256 // 1 in 8-bit fixed point: such a weight is the only one
	switch column, row := slices.Max(k.column), slices.Max(k.row); {
	case column == one && row == one:
		return unchanged{reach: len(k.column) / 2}
	case !isGreyOrRGB(in.Channels):
		return k.forBands().Bind(in)
	case column == one || row == one || path < isaAVX2:
		return newTwoPass(k.column, k.row, in)
	default:
		return newGauss(k.column, k.row, in, path)
	}
}

// isBlur reports whether the kernel has factors in 8-bit fixed point.
func (k *Convolution) isBlur() bool {
	return k.shift == 16 && !k.abs && fitsTwoPass(k.column) && fitsTwoPass(k.row)
}

// forBands returns a blur for any number of bands.
func (k *Convolution) forBands() *kernelFilter {
	f := separable(dtype.Uint8, termOf(outer{k.column, k.row}, 1.0/256))
	f.halvesUp, f.mean = true, true
	return f
}

func isGreyOrRGB(bands int) bool { return bands == 1 || bands == 3 }

// scratchBytes implements scratcher.
func (k *Convolution) scratchBytes(in Shape) int64 {
	if k.isBlur() && !isGreyOrRGB(in.Channels) {
		return k.forBands().scratchBytes(in)
	}
	return paddedBytes(in, batchRows+k.InRows(Rows{0, 1}).Len(), 3*k.beside())
}

// paddedBytes returns what rows of a strip of 8-bit samples need for more pixels on each side, with
// a table of these pixels. For grey and RGB, stepBytes covers that.
func paddedBytes(in Shape, rows, pixels int) int64 {
	if isGreyOrRGB(in.Channels) {
		return 0
	}
	return int64(rows+2*sizeOf[int]()) * int64(min(in.RowBytes(), stripNumbers)+2*pixels*in.Channels)
}

// average implements averaging.
func (k *Convolution) average() *average {
	if k.abs {
		return nil
	}
	scale := 1 / float64(uint64(1)<<k.shift)
	if k.column == nil {
		kernel := mat.DenseCopyOf(k.kernel)
		kernel.Scale(scale, kernel)
		return &average{terms: termsOf(kernel)}
	}
	t := term{make([]float64, len(k.column)), make([]float64, len(k.row))}
	for i, v := range k.column {
		t.column[i] = float64(v) * scale
	}
	for j, v := range k.row {
		t.row[j] = float64(v)
	}
	return &average{terms: []term{t}}
}

// Reference implements Op. In float64, sums of integers of this size are exact.
func (k *Convolution) Reference(in Planes) Planes { return doubleSums(k.kernel, in, k.exactly) }

// doubleSums returns finish(Σ kernel(i,j)·sample) for every sample.
func doubleSums(kernel mat.Matrix, in Planes, finish func(sum float64) float64) Planes {
	h, w := in[0].Dims()
	r, c := kernel.Dims()
	out := newPlanes(len(in), h, w)
	for p, plane := range in {
		for y := range h {
			for x := range w {
				sum := 0.0
				for i := range r {
					yy := BorderReflect101.At(y+i-r/2, h)
					for j := range c {
						if v := kernel.At(i, j); v != 0 { // which would spread NaN
							sum += float64(v * plane.At(yy, BorderReflect101.At(x+j-c/2, w)))
						}
					}
				}
				out[p].Set(y, x, finish(sum))
			}
		}
	}
	return out
}

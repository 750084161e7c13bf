package convolve

import (
	"cmp"
	"math"
	"sync"
	"unsafe"

	"gonum.org/v1/gonum/mat"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/fft"
	"halorun/kernels/internal/vec"
)

// Sums describes a filter as round(gain·sum + delta), for its Fourier.
type Sums struct {
	Type        dtype.Type
	Kernel      *mat.Dense
	Gain, Delta float64
	Numbers     dtype.Type // in which gain and delta are applied
	Exact       bool       // the direct sums are
	Cost        int        // of the direct sums, in the unit of costOne
}

// Sums returns the filter's sums. It must have a Kernel.
func (f *Filter) Sums() Sums {
	cost := costOne * f.Products() * f.Numbers().Bytes() / 4
	return Sums{f.Type, f.Kernel, f.Gain, f.Delta, dtype.Float64, f.Tolerance() == 0, cost}
}

// Sums returns the sums of the scheme, which has a scaled kernel.
func (s *Scheme) Sums(scaled *mat.Dense) Sums {
	sums := Sums{dtype.Uint8, cmp.Or(s.whole, scaled), s.gain, s.delta, dtype.Float64, s.whole != nil, 4 * costOne * s.Samples() << vec.OneIf(s.Wide)}
	if sums.Exact && !s.Wide {
		sums.Numbers = dtype.Float32
	}
	return sums
}

// Fourier computes Sums by overlap-save. The result is divided into cells, from its top left corner
// on. Each band of a cell is one transform, whose two parts are the halves of the cell with the
// samples around them.
//
// Sums are rounded to the least power of two that is more than twice their error. So a sum of 0
// stays 0, and so does each sum that is a multiple of this unit.
type Fourier struct {
	Sums
	fft.Size
	CellWidth, CellHeight int
	error                 float64 // of a sum, if no sample exceeds 1

	// The transforms of the entries, of their signs, and of the magnitudes of those.
	entries, signs, support func() fft.Spectrum
}

// NewFourier returns the transform with the cheapest blocks for an image, and its cost.
func NewFourier(s Sums, in vec.Shape) (f *Fourier, cost int) {
	r, c := s.Kernel.Dims()
	for height := 2 * fft.Lanes; height <= fft.MaxSide/2; height *= 2 {
		for width := 2 * fft.Lanes; width <= fft.MaxSide; width *= 2 {
			next := &Fourier{Sums: s, Size: fft.Size{Width: width, Height: height}, CellWidth: 2 * (width - c + 1), CellHeight: height - r + 1}
			if width >= c && height >= r && (f == nil || next.cost(in) < cost) {
				f, cost = next, next.cost(in)
			}
		}
	}

	spectrum := func(of func(v float64) float64) func() fft.Spectrum {
		return sync.OnceValue(func() fft.Spectrum {
			var kernel mat.Dense
			kernel.Apply(func(_, _ int, v float64) float64 { return of(v) }, s.Kernel)
			return fft.NewSpectrum(&kernel, f.Size)
		})
	}
	f.entries = spectrum(func(v float64) float64 { return v })
	f.signs = spectrum(func(v float64) float64 { return float64(cmp.Compare(v, 0)) })
	f.support = spectrum(func(v float64) float64 { return float64(vec.OneIf(v != 0)) })
	f.error = f.Error(s.Kernel)
	return f, cost
}

// cost is in the unit of costOne. Large blocks leave the cache, and the kernel is one more block.
func (f *Fourier) cost(in vec.Shape) int {
	blocks := ((in.Width-1)/f.CellWidth+1)*((in.Height-1)/f.CellHeight+1) + 1
	ofPoint := 1400 + 200*f.Passes() + 300*max(0, f.Passes()-14)
	return int(float64(blocks) * float64(f.Width*f.Height*ofPoint) / float64(in.Width*in.Height))
}

// Unit returns the unit of the sums of samples up to a magnitude. Their error is less than it.
func (f *Fourier) Unit(largest float64) float64 {
	_, exponent := math.Frexp(2 * f.error * largest)
	return math.Ldexp(1, exponent)
}

// EqualsDirect reports whether the transform provably gives the samples of the direct sums.
func (f *Fourier) EqualsDirect() bool {
	return f.Exact && f.Unit(f.Type.White()+1) <= lowestBitOf(f.Kernel.RawMatrix().Data)
}

// NewApplier returns the fast path for an image of shape in, whose first column is column left of the
// grid of cells.
func (f *Fourier) NewApplier(in vec.Shape, left int) vec.Applier {
	return vec.ByType(f.Type, newCells[uint8], newCells[uint16], newCells[int16], newCells[float32])(f, in, left)
}

// cells computes a whole row of cells when the first of its rows is needed.
type cells[T dtype.Number] struct {
	*Fourier
	in          vec.Shape
	left, bands int
	block       *fft.Block
	finish      *Summation
	finished    []byte   // a line
	rows        [][]byte // of the result
	top, next   int      // the first of them, and the first that was not delivered
	zeros       []T      // a row beyond all that results need

	src     [][]byte
	x, band int
	columns [2][]int // where each half has its samples in a row
}

func newCells[T dtype.Number](f *Fourier, in vec.Shape, left int) vec.Applier {
	a := &cells[T]{Fourier: f, in: in, left: left, bands: in.Channels / vec.SizeOf[T](), block: fft.NewBlock(f.Size), top: -1}
	a.finish = finalSums(f.Numbers, f.Numbers, f.Type, f.Gain, f.Delta, 0)
	a.finish.Add(0, 0, 1)
	a.finished = vec.Aligned(f.Width * vec.SizeOf[fft.Point]())
	a.rows = rowbuf.New(min(f.CellHeight, in.Height)+fft.Lanes, in.RowBytes())
	a.zeros = make([]T, in.Width*a.bands)
	return a
}

// Forget drops the rows of the latest image.
func (a *cells[T]) Forget() { a.top = -1 }

// Apply implements vec.Applier. src has the rows for all cells that out touches.
func (a *cells[T]) Apply(dst, src [][]byte, out vec.Span) {
	for y := out.Lo; y < out.Hi; y++ {
		top := y - y%a.CellHeight
		if top != a.top || y < a.next {
			a.top, a.src = top, src[top-(out.Lo-out.Lo%a.CellHeight):]
			for a.x = -(a.left % a.CellWidth); a.x < a.in.Width; a.x += a.CellWidth {
				a.computeCell()
			}
		}
		copy(dst[y-out.Lo], a.rows[y-top])
		a.next = y + 1
	}
}

func (a *cells[T]) computeCell() {
	_, c := a.Kernel.Dims()
	for half := range a.columns {
		first := a.x + half*a.CellWidth/2 - c/2
		a.columns[half] = a.columns[half][:0]
		for x := first; x < min(first+a.Width, a.in.Width+c/2); x++ {
			a.columns[half] = append(a.columns[half], vec.Reflect(x, a.in.Width)*a.bands)
		}
	}

	for a.band = range a.bands {
		largest, finite := a.Type.White()+1, true
		load := a.load
		if a.Type.IsFloat() {
			largest = 0
			load = func(y int, line []fft.Point) {
				a.load(y, line)
				largest, finite = keepFinite(numbersOf(line), largest, finite)
			}
		}
		a.block.Correlate(a.entries(), a.height(), load, func(y int, line []fft.Point) {
			fft.Round(line[:a.CellWidth/2], a.Unit(largest))
			a.store(y, line[:a.CellWidth/2])
		})
		if !finite {
			a.spreadNonFinite()
		}
	}
}

// height returns the rows of the current cells.
func (a *cells[T]) height() int { return min(a.CellHeight, a.in.Height-a.top) }

func numbersOf(line []fft.Point) []float64 {
	return unsafe.Slice(&line[0][0][0], 2*fft.Lanes*len(line))
}

// keepFinite replaces NaN and infinities by 0, and updates what is known of all numbers so far.
func keepFinite(numbers []float64, largest float64, finite bool) (float64, bool) {
	for i, v := range numbers {
		switch {
		case v*v <= largest*largest:
		case v-v == 0:
			largest = math.Abs(v)
		default:
			numbers[i], finite = 0, false
		}
	}
	return largest, finite
}

func (a *cells[T]) load(y int, line []fft.Point) {
	row := func(y int) []T {
		if y >= len(a.src) {
			return a.zeros[a.band:]
		}
		return dtype.View[T](a.src[y])[a.band:len(a.zeros)]
	}
	r0 := row(y)
	r1, r2, r3 := row(y + 1)[:len(r0)], row(y + 2)[:len(r0)], row(y + 3)[:len(r0)]
	clear(line[len(a.columns[1]):])
	for half, columns := range a.columns {
		for x, i := range columns {
			p := &line[x][half]
			p[0], p[1], p[2], p[3] = float64(r0[i]), float64(r1[i]), float64(r2[i]), float64(r3[i])
		}
	}
}

// results returns the columns of a half that lie in the image, and where its column 0 has its sample.
func (a *cells[T]) results(half int) (columns vec.Span, first int) {
	x := a.x + half*a.CellWidth/2
	return vec.Span{Lo: max(0, -x), Hi: min(a.CellWidth/2, a.in.Width-x)}, x*a.bands + a.band
}

func (a *cells[T]) store(y int, line []fft.Point) {
	n := len(numbersOf(line))
	sums := unsafe.Slice(vec.FirstByte(line), 8*n)
	if a.Numbers == dtype.Float32 {
		dtype.Convert(a.finished[4*n:8*n], dtype.Float32, sums, dtype.Float64, 1, 0)
		sums = a.finished[4*n:]
	}
	a.finish.Run(a.finished, nil, [][]byte{sums}, 0, n, Upcoming{})

	samples, r0 := dtype.View[[2][fft.Lanes]T](a.finished), dtype.View[T](a.rows[y])
	row := func(y int) []T { return dtype.View[T](a.rows[y])[:len(r0)] }
	r1, r2, r3, bands := row(y+1), row(y+2), row(y+3), a.bands
	for half := range 2 {
		columns, first := a.results(half)
		for x := columns.Lo; x < columns.Hi; x++ {
			p, i := &samples[x][half], first+x*bands
			r0[i], r1[i], r2[i], r3[i] = p[0], p[1], p[2], p[3]
		}
	}
}

// spreadNonFinite corrects the results in which an entry other than 0 meets NaN or an infinity. It
// counts those products, and then adds up their signs. The result is infinite if all signs agree.
func (a *cells[T]) spreadNonFinite() {
	count := func(kernel fft.Spectrum, of func(v float64) int, use func(sum float64, at int, result *T)) {
		a.block.Correlate(kernel, a.height(), func(y int, line []fft.Point) {
			a.load(y, line)
			for i, v := range numbersOf(line) {
				numbersOf(line)[i] = float64(of(v))
			}
		}, func(y int, line []fft.Point) {
			fft.Round(line, 1)
			for i := range 2 * fft.Lanes {
				half, lane := i/fft.Lanes, i%fft.Lanes
				columns, first := a.results(half)
				for x := columns.Lo; x < columns.Hi; x++ {
					use(line[x][half][lane], (2*y+i)*a.Width+x, &dtype.View[T](a.rows[y+lane])[first+x*a.bands])
				}
			}
		})
	}
	counts, infinite := make([]uint16, 2*a.Width*a.Height), false
	count(a.support(), func(v float64) int {
		infinite = infinite || math.IsInf(v, 0)
		return vec.OneIf(v-v != 0)
	}, func(sum float64, at int, result *T) {
		if counts[at] = uint16(sum); sum > 0 {
			*result = T(math.Float32frombits(dtype.NaNBits))
		}
	})
	if !infinite {
		return
	}
	sign := func(v float64) int { return vec.OneIf(math.IsInf(v, 1)) - vec.OneIf(math.IsInf(v, -1)) }
	count(a.signs(), sign, func(sum float64, at int, result *T) {
		if sum != 0 && math.Abs(sum) == float64(counts[at]) {
			*result = T(math.Inf(int(sum)))
		}
	})
}

package convolve

import (
	"math"
	"unsafe"

	"gonum.org/v1/gonum/floats"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/fft"
	"halorun/kernels/internal/vec"
)

// cells computes a whole row of cells when the first of its rows is needed.
type cells[T dtype.Number] struct {
	*Fourier
	in              vec.Shape
	left, bands     int
	block           *fft.Block
	finish          *Summation
	samples, narrow []byte   // a line in the types Type and Numbers
	rows            [][]byte // of the result
	top, next       int      // the first of them, and the first that was not delivered
	zeros           []T      // a row beyond all that results need

	src     [][]byte
	x, band int
	columns [][]int // where each part has its samples in a row
}

func newCells[T dtype.Number](f *Fourier, in vec.Shape, left int) vec.Applier {
	a := &cells[T]{Fourier: f, in: in, left: left, bands: in.Channels / vec.SizeOf[T](), block: fft.NewBlock(f.Size, f.precision), top: -1}
	a.finish = finalSums(f.Numbers, f.Numbers, f.Type, f.Gain, f.Delta, 0)
	a.finish.Add(0, 0, 1)
	a.samples, a.narrow = vec.Aligned(f.Width*vec.SizeOf[fft.Point]()), vec.Aligned(f.Width*vec.SizeOf[fft.Point]())
	a.columns = make([][]int, f.parts())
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
	for part := range a.columns {
		first := a.x + part*a.partWidth - c/2
		a.columns[part] = a.columns[part][:0]
		for x := first; x < min(first+a.Width, a.in.Width+c/2); x++ {
			a.columns[part] = append(a.columns[part], vec.Reflect(x, a.in.Width)*a.bands)
		}
	}

	for a.band = range a.bands {
		if a.precision == dtype.Float32 {
			a.block.Correlate(a.entries(), a.height(), a.loadBytes, a.storeBytes)
			continue
		}
		largest, finite := a.Type.White()+1, true
		load := a.load
		if a.Type.IsFloat() {
			largest = 0
			load = func(y int, line []fft.Point) {
				a.load(y, line)
				largest, finite = keepFinite(fft.Numbers(line), largest, finite)
			}
		}
		a.block.Correlate(a.entries(), a.height(), load, func(y int, line []fft.Point) {
			fft.Round(line[:a.partWidth], a.Unit(largest))
			a.store(y, line[:a.partWidth])
		})
		if largest > 1<<24 {
			a.sumApart()
		}
		if !finite {
			a.spreadNonFinite()
		}
	}
}

// sumApart computes a cell again if a wide gap parts the magnitudes of its samples, as with a fill of -3.4e38.
// Each class gets a transform with its own unit, so the larger samples add exactly 0 beyond the kernel's reach.
func (a *cells[T]) sumApart() {
	const gap = 18 // bits
	exponent := func(v float64) int { return int(math.Float32bits(float32(v)) >> 23 & 255) }
	var occurs [256]bool
	for y := 0; y < a.Height; y += fft.Lanes {
		a.load(y, a.block.Line(y))
		for _, v := range fft.Numbers(a.block.Line(y)) {
			occurs[exponent(v)] = true
		}
	}
	var classes []vec.Span // of exponents
	for e := 1; e < 255; e++ {
		if last := len(classes) - 1; occurs[e] && (last < 0 || e-classes[last].Hi >= gap) {
			classes = append(classes, vec.Span{Lo: e, Hi: e + 1})
		} else if occurs[e] {
			classes[last].Hi = e + 1
		}
	}
	if len(classes) < 2 {
		return
	}

	sums := make([]fft.Point, a.Height/fft.Lanes*a.partWidth)
	for _, class := range classes {
		a.block.Correlate(a.entries(), a.height(), func(y int, line []fft.Point) {
			a.load(y, line)
			for i, v := range fft.Numbers(line) {
				if e := exponent(v); e < class.Lo || e >= class.Hi {
					fft.Numbers(line)[i] = 0
				}
			}
		}, func(y int, line []fft.Point) {
			sum := sums[y/fft.Lanes*a.partWidth:][:a.partWidth]
			fft.Round(line[:a.partWidth], a.Unit(math.Ldexp(1, class.Hi-127)))
			floats.Add(fft.Numbers(sum), fft.Numbers(line[:a.partWidth]))
			copy(line, sum)
			a.store(y, line[:a.partWidth])
		})
	}
}

// height returns the rows of the current cells.
func (a *cells[T]) height() int { return min(a.CellHeight, a.in.Height-a.top) }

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

// sources returns the input of a line, from the current band on.
func (a *cells[T]) sources(y int) (rows [fft.Lanes][]T) {
	for i := range rows {
		if rows[i] = a.zeros; y+i < len(a.src) {
			rows[i] = dtype.View[T](a.src[y+i])[a.band:]
		}
	}
	return rows
}

// targets is sources for the result.
func (a *cells[T]) targets(y int) (rows [fft.Lanes][]T) {
	for i := range rows {
		rows[i] = dtype.View[T](a.rows[y+i])[a.band:]
	}
	return rows
}

func (a *cells[T]) load(y int, line []fft.Point) {
	rows := a.sources(y)
	clear(line[len(a.columns[1]):])
	for part, columns := range a.columns {
		for x, i := range columns {
			p := &line[x][part]
			p[0], p[1], p[2], p[3] = float64(rows[0][i]), float64(rows[1][i]), float64(rows[2][i]), float64(rows[3][i])
		}
	}
}

func bytesOf(line []fft.Point) []byte {
	return unsafe.Slice(vec.FirstByte(line), len(line)*vec.SizeOf[fft.Point]())
}

// results returns the first point of a part whose result lies in the image, and where a row has the
// results from there on.
func (a *cells[T]) results(part int) (first int, columns []int) {
	x, reach := a.x+part*a.partWidth, (a.Width-a.partWidth)/2
	first, end := max(0, -x), min(a.partWidth, a.in.Width-x)
	if first >= end {
		return 0, nil
	}
	return first, a.columns[part][reach+first : reach+end]
}

func (a *cells[T]) store(y int, line []fft.Point) {
	sums, n := bytesOf(line), len(fft.Numbers(line))
	if a.Numbers != a.precision {
		dtype.Convert(a.narrow[:4*n], a.Numbers, sums, a.precision, 1, 0)
		sums = a.narrow
	}
	a.finish.Run(a.samples, nil, [][]byte{sums}, 0, n, Upcoming{})

	samples, rows := dtype.View[[2][fft.Lanes]T](a.samples), a.targets(y)
	for part := range 2 {
		first, columns := a.results(part)
		for x, i := range columns {
			p := &samples[first+x][part]
			rows[0][i], rows[1][i], rows[2][i], rows[3][i] = p[0], p[1], p[2], p[3]
		}
	}
}

// spreadNonFinite corrects the results in which an entry other than 0 meets NaN or an infinity. It
// counts those products, and then adds up their signs. The result is infinite if all signs agree.
func (a *cells[T]) spreadNonFinite() {
	count := func(kernel fft.Spectrum, of func(v float64) int, use func(sum float64, at int, result *T)) {
		a.block.Correlate(kernel, a.height(), func(y int, line []fft.Point) {
			a.load(y, line)
			for i, v := range fft.Numbers(line) {
				fft.Numbers(line)[i] = float64(of(v))
			}
		}, func(y int, line []fft.Point) {
			fft.Round(line, 1)
			for i := range 2 * fft.Lanes {
				part, lane := i/fft.Lanes, i%fft.Lanes
				first, columns := a.results(part)
				for x, at := range columns {
					use(line[first+x][part][lane], (2*y+i)*a.Width+x, &dtype.View[T](a.rows[y+lane])[at+a.band])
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

package opacity

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// Mixer works on rows of one type of samples.
type Mixer interface {
	// IsOpaque reports whether all pixels of the rows have white as alpha.
	IsOpaque(rows [][]byte) bool
	// IsHidden reports whether all have 0.
	IsHidden(rows [][]byte) bool
	// Weigh computes a row of the second layer: each colour times alpha, alpha, and a mark that is 0 if
	// the pixel is opaque. The mark depends on the colours, too. So marks cannot cancel each other out
	// where an op has negative weights, unless the colours do so, too: a sum of 0 means that the average
	// is the same as without alpha.
	Weigh(dst []float32, src []byte)
	// Mix computes a row of the result from the results of both layers. own is the row of the input at
	// the same place, which only Average.Finish needs.
	Mix(dst, plain []byte, sums []float32, own []byte)
}

type mixer[T dtype.Number] struct {
	*convolve.Average
	vec.Extent[T]
	colours int
	vectors bool          // whether there is assembly for such pixels
	numbers [6][4]float64 // constants for the assembly of Mix, each with a lane for each band
}

// NewMixer returns the Mixer for an average, a number of bands without alpha, and an instruction
// set.
func NewMixer[T dtype.Number](a *convolve.Average, colours int, by simd.Path) Mixer {
	m := &mixer[T]{Average: a, Extent: vec.ExtentOf[T](), colours: colours, vectors: by >= simd.AVX2 && vec.IsGreyOrRGB(colours)}
	for c := range m.numbers[0] {
		band := [...]float64{a.Gain, a.Gain, a.Delta, m.Least, m.Most, 0}
		if c == colours {
			band = [...]float64{a.Gain, 1, 0, 0, m.Most, 0}
		}
		if a.Finish != nil {
			band[1], band[2], band[5] = a.Sharpening.Average, a.Sharpening.Own, a.Sharpening.Threshold
		}
		for i, v := range band {
			m.numbers[i][c] = v
		}
	}
	return m
}

// sampleBits returns the bits of a sample that is not negative.
func sampleBits[T dtype.Number](v T) uint32 {
	if vec.IsFloat[T]() {
		return math.Float32bits(float32(v))
	}
	return uint32(v)
}

func (m *mixer[T]) IsOpaque(rows [][]byte) bool { return m.hasOnly(m.White, rows) }
func (m *mixer[T]) IsHidden(rows [][]byte) bool { return m.hasOnly(0, rows) }

// hasOnly reports whether all pixels of the rows have the given alpha.
func (m *mixer[T]) hasOnly(alpha T, rows [][]byte) bool {
	step, size := m.colours+1, vec.SizeOf[T]()
	if !m.vectors {
		for _, row := range rows {
			row := dtype.View[T](row)
			for i := m.colours; i < len(row); i += step {
				if row[i] != alpha {
					return false
				}
			}
		}
		return true
	}
	limits := noByteLimits()
	for y, row := range rows {
		limits.add(row)
		if y%8 != 0 && y < len(rows)-1 { // looking at the limits takes as long as a short row
			continue
		}
		for i := range size {
			want := byte(sampleBits(alpha) >> (8 * i))
			least, most := limits.of(m.colours*size+i, step*size)
			if least != want || most != want {
				return false
			}
		}
	}
	return true
}

// markFactors has the shares of the colours in a mark.
var markFactors = [...]float32{0x1.2p-3, 0x1.7p-2, 0x1.dp-5, 0x1.5p-4}

func (m *mixer[T]) Weigh(dst []float32, row []byte) {
	const block = 8
	src, n := dtype.View[T](row), m.colours
	blocks := (len(src)/(n+1) - 1) / block
	if m.vectors && m.Light == nil && blocks > 0 {
		weighAlphaAVX2(&dst[:blocks*block*(n+2)+1][0], &row[0], blocks, int(dtype.Of[T]()), n, &markFactors, float32(m.White))
		dst, src = dst[blocks*block*(n+2):], src[blocks*block*(n+1):]
	}
	for ; len(src) > n; dst, src = dst[n+2:], src[n+1:] {
		alpha, mark := float32(m.Weight(src[n])), float32(1)
		for c, v := range src[:n] {
			value := float32(v)
			if vec.IsFloat[T]() && value-value != 0 {
				mark++
			} else if v < 0 {
				mark -= float32(value * markFactors[c&3])
			} else {
				mark += float32(value * markFactors[c&3])
			}
			if m.Light != nil {
				value = m.Light.Of(value)
			}
			dst[c] = value * alpha
			if vec.IsFloat[T]() && alpha == 0 { // also for a NaN
				dst[c] = 0
			}
		}
		dst[n], dst[n+1] = alpha, float32(mark*float32(math.Abs(float64(float32(m.White)-alpha))))
	}
}

func (m *mixer[T]) Mix(row, plainRow []byte, sums []float32, ownRow []byte) {
	dst, plain, own, n := dtype.View[T](row), dtype.View[T](plainRow), dtype.View[T](ownRow), m.colours
	done := 0
	if m.vectors && m.Light == nil {
		done = max(0, len(dst)/(n+1)-16/(n*vec.SizeOf[T]())) // the assembly reads 16 bytes for each pixel
	}
	if done > 0 {
		if m.Finish == nil {
			mixAlphaAVX2(&row[0], &plainRow[0], nil, &sums[0], done, int(dtype.Of[T]()), n, &m.numbers, sampleBits(m.White))
		} else {
			mixSharpenedAVX2(&row[0], &plainRow[0], &ownRow[0], &sums[0], done, int(dtype.Of[T]()), n, &m.numbers, sampleBits(m.White))
		}
		plain, sums = plain[done*n:], sums[done*(n+2):]
	}
	for i := done * (n + 1); i < len(dst); i, plain, sums = i+n+1, plain[n:], sums[n+2:] {
		alpha, mark, opacity := float64(sums[n]), sums[n+1], m.White
		if mark != 0 {
			v := alpha / m.Gain
			if m.Finish != nil {
				v = m.Finish(float64(own[i+n]), v)
			}
			opacity = m.Weight(m.Nearest(v))
		}
		dst[i+n] = opacity
		if mark == 0 || opacity == 0 || alpha == 0 && vec.IsFloat[T]() {
			copy(dst[i:i+n], plain)
			continue
		}
		for c := range n {
			mine := 0.0
			if m.Finish != nil {
				mine = float64(own[i+c])
			}
			dst[i+c] = m.Nearest(m.Result(mine, float64(sums[c])/alpha))
		}
	}
}

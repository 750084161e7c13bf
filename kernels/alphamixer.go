package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

// alphaMixer works on rows of one type of samples.
type alphaMixer interface {
	// isOpaque reports whether all pixels of the rows have white as alpha.
	isOpaque(rows [][]byte) bool
	// isHidden reports whether all have 0.
	isHidden(rows [][]byte) bool
	// weigh computes a row of the second layer: each colour times alpha, alpha, and a mark that is 0 if
	// the pixel is opaque. The mark depends on the colours, too. So marks cannot cancel each other out
	// where an op has negative weights, unless the colours do so, too: a sum of 0 means that the average
	// is the same as without alpha.
	weigh(dst []float32, src []byte)
	// mix computes a row of the result from the results of both layers. own is the row of the input at
	// the same place, which only finish needs.
	mix(dst, plain []byte, sums []float32, own []byte)
}

func newAlphaMixer(l *layered, by isa) alphaMixer {
	return byType(l.from.Type, mixerOf[uint8], mixerOf[uint16], mixerOf[int16], mixerOf[float32])(l.average, l.from.Bands(l.in), by)
}

type mixer[T sample] struct {
	*average
	extent[T]
	colours int
	vectors bool          // whether there is assembly for such pixels
	numbers [6][4]float64 // see mixAlphaAVX2
}

func mixerOf[T sample](a *average, colours int, by isa) alphaMixer {
	m := &mixer[T]{average: a, extent: extentOf[T](), colours: colours, vectors: by >= isaAVX2 && isGreyOrRGB(colours)}
	for c := range m.numbers[0] {
		band := [...]float64{a.gain, a.gain, a.delta, m.least, m.most, 0}
		if c == colours {
			band = [...]float64{a.gain, 1, 0, 0, m.most, 0}
		}
		if a.finish != nil {
			band[1], band[2], band[5] = a.sharpening.average, a.sharpening.own, a.sharpening.threshold
		}
		for i, v := range band {
			m.numbers[i][c] = v
		}
	}
	return m
}

// sampleBits returns the bits of a sample that is not negative.
func sampleBits[T sample](v T) uint32 {
	if isFloat[T]() {
		return math.Float32bits(float32(v))
	}
	return uint32(v)
}

func (m *mixer[T]) isOpaque(rows [][]byte) bool { return m.hasOnly(m.white, rows) }
func (m *mixer[T]) isHidden(rows [][]byte) bool { return m.hasOnly(0, rows) }

// hasOnly reports whether all pixels of the rows have the given alpha.
func (m *mixer[T]) hasOnly(alpha T, rows [][]byte) bool {
	step, size := m.colours+1, sizeOf[T]()
	if !m.vectors {
		for _, row := range rows {
			row := typed[T](row)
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

func (m *mixer[T]) weigh(dst []float32, row []byte) {
	const block = 8
	src, n := typed[T](row), m.colours
	blocks := (len(src)/(n+1) - 1) / block
	if m.vectors && m.light == nil && blocks > 0 {
		weighAlphaAVX2(&dst[:blocks*block*(n+2)+1][0], &row[0], blocks, int(dtype.Of[T]()), n, &markFactors, float32(m.white))
		dst, src = dst[blocks*block*(n+2):], src[blocks*block*(n+1):]
	}
	for ; len(src) > n; dst, src = dst[n+2:], src[n+1:] {
		alpha, mark := float32(m.weight(src[n])), float32(1)
		for c, v := range src[:n] {
			value := float32(v)
			if isFloat[T]() && value-value != 0 {
				mark++
			} else if v < 0 {
				mark -= float32(value * markFactors[c&3])
			} else {
				mark += float32(value * markFactors[c&3])
			}
			if m.light != nil {
				value = m.light.of(value)
			}
			dst[c] = value * alpha
			if isFloat[T]() && alpha == 0 { // also for a NaN
				dst[c] = 0
			}
		}
		dst[n], dst[n+1] = alpha, float32(mark*float32(math.Abs(float64(float32(m.white)-alpha))))
	}
}

func (m *mixer[T]) mix(row, plainRow []byte, sums []float32, ownRow []byte) {
	dst, plain, own, n := typed[T](row), typed[T](plainRow), typed[T](ownRow), m.colours
	done := 0
	if m.vectors && m.light == nil {
		done = max(0, len(dst)/(n+1)-16/(n*sizeOf[T]())) // the assembly reads 16 bytes for each pixel
	}
	if done > 0 {
		if m.finish == nil {
			mixAlphaAVX2(&row[0], &plainRow[0], nil, &sums[0], done, int(dtype.Of[T]()), n, &m.numbers, sampleBits(m.white))
		} else {
			mixSharpenedAVX2(&row[0], &plainRow[0], &ownRow[0], &sums[0], done, int(dtype.Of[T]()), n, &m.numbers, sampleBits(m.white))
		}
		plain, sums = plain[done*n:], sums[done*(n+2):]
	}
	for i := done * (n + 1); i < len(dst); i, plain, sums = i+n+1, plain[n:], sums[n+2:] {
		alpha, mark, opacity := float64(sums[n]), sums[n+1], m.white
		if mark != 0 {
			v := alpha / m.gain
			if m.finish != nil {
				v = m.finish(float64(own[i+n]), v)
			}
			opacity = m.weight(m.nearest(v))
		}
		dst[i+n] = opacity
		if mark == 0 || opacity == 0 || alpha == 0 && isFloat[T]() {
			copy(dst[i:i+n], plain)
			continue
		}
		for c := range n {
			mine := 0.0
			if m.finish != nil {
				mine = float64(own[i+c])
			}
			dst[i+c] = m.nearest(m.result(mine, float64(sums[c])/alpha))
		}
	}
}

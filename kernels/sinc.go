package kernels

import (
	"math"
	"sync"
)

// sincResized returns the ops of filter lanczos3 for 8 bits. Its window widens when a side shrinks, so
// that the result does not alias. The samples are those of Pillow's LANCZOS: first rows are resized,
// then columns, and each result has 8 bits.
func sincResized(columns, rows scaling, bands int) (ops []Op) {
	if !columns.stays() {
		ops = append(ops, newSincAcross(sincAxis(columns, fixedSinc), bands))
	}
	if !rows.stays() {
		ops = append(ops, newSincDown(sincAxis(rows, fixedSinc), bands))
	}
	return ops
}

// wholeAxis is that of a side that stays.
func wholeAxis(n int) *axis {
	a := newAxis(n, n)
	for i := range n {
		a.add(i, 1)
	}
	return a
}

// sincBits is the number of bits after the point of a weight.
const sincBits = 22

func plainSinc(w float64) float32 { return float32(w) }
func fixedSinc(w float64) float32 { return float32(math.Round(w * (1 << sincBits))) } // exact: it has at most 24 bits

func wholeSinc(w float32) int32 { return int32(w) }

func newSincAcross(a *axis, bands int) *across {
	w := sync.OnceValue(func() windows { return a.fixed(wholeSinc) })
	return &across{
		axis: a, bands: bands, bytes: [2]int{1, 1},
		table: sync.OnceValue(func() *rowTable { return newMeanTable(path, w(), a.in, bands) }),
		row:   func(dst, src []byte) { w().means(dst, src, bands) },
		plain: sincMean,
	}
}

func newSincDown(a *axis, bands int) *down {
	whole := make([]int32, len(a.weights))
	split := make([]int32, len(a.weights)+a.out) // for routines: two numbers for each pair of rows
	prepare := onDemand(a.out, func(i int) {
		_, weights := a.of(i)
		for j, w := range weights {
			whole[a.ends[i]+j] = wholeSinc(w)
		}
		for j := 0; j < len(weights); j += 2 {
			var pair [2]int32
			copy(pair[:], whole[a.ends[i]+j:a.ends[i+1]])
			for k, part := range splitWeights(pair[0], pair[1]) {
				split[a.ends[i]+i+j+k] = int32(part)
			}
		}
	})
	d := newByteDown(a, bands)
	d.mix = func(dst []byte, src [][]byte, i int) {
		prepare(i)
		if code := d.code(len(dst)); code != nil {
			code.means(&dst[0], slicesOf(src), &split[a.ends[i]+i], (len(src)+1)/2, len(dst))
			return
		}
		mixWhole[uint8](dst, src, whole[a.ends[i]:a.ends[i+1]])
	}
	d.plain = func(in []float64, weights []float32, _, _ int) float64 { return sincMean(in, weights) }
	return d
}

// means computes a row of weighted means.
func (w windows) means(dst, src []byte, bands int) {
	for i, first := range w.first {
		weights := w.weights[i*w.taps : (i+1)*w.taps]
		for c := range bands {
			sum, at := int32(1<<(sincBits-1)), int(first)*bands+c
			for _, weight := range weights {
				sum += weight * int32(src[at])
				at += bands
			}
			dst[i*bands+c] = saturate(sum >> sincBits)
		}
	}
}

func sincMean(in []float64, weights []float32) float64 {
	sum := 0.5
	for j, v := range in {
		sum += v * float64(weights[j]) / (1 << sincBits)
	}
	return min(max(math.Floor(sum), 0), 255)
}

// sinc returns sin(πx)/(πx).
func sinc(x float64) float64 {
	if x == 0 {
		return 1
	}
	x *= math.Pi
	return math.Sin(x) / x
}

// sincAxis returns the axis of filter lanczos3. convert converts a weight; they add up to 1.
func sincAxis(s scaling, convert func(float64) float32) *axis {
	const support = 3
	a, in, out, f := s.axis(), s.in, s.out, s.step
	if s.fits() {
		f = float64(in) / float64(out) // Pillow rounds otherwise than OpenCV
	}
	wide := max(f, 1)
	centreOf := func(i int) float64 { return min(float64((float64(i)+0.5)*f)+s.shift, float64(in)) }
	for i := range out {
		from := max(int(centreOf(i)-float64(support*wide)+0.5), 0)
		to := min(int(centreOf(i)+float64(support*wide)+0.5), in)
		a.first, a.ends = append(a.first, from), append(a.ends, a.ends[i]+to-from)
	}
	a.weights = make([]float32, a.ends[out])
	a.prepare = onDemand(out, func(i int) {
		centre, from := centreOf(i), a.first[i]
		exact, sum := make([]float64, a.taps(i)), 0.0
		for j := range exact {
			if x := float64((float64(j+from) - centre + 0.5) * (1 / wide)); x >= -support && x < support {
				exact[j] = float64(sinc(x) * sinc(x/support))
			}
			sum += exact[j]
		}
		for j, w := range exact {
			a.weights[a.ends[i]+j] = convert(w / sum)
		}
	})
	return a
}

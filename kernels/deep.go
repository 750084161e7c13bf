package kernels

import "halorun/kernels/dtype"

// deepRoutine is the assembly of a pointwise op for uint16, int16 and float32.
type deepRoutine struct {
	avx2, avx512 func(dst, src *byte, n, t int, factors *[9]float32)
	in, out      int // samples that the routine reads and writes for each of n
	factors      [9]float32
}

// deepBlock divides the n of each call.
const deepBlock = 16

// or returns the fast path for samples of type t. plain is the one without assembly.
func (r deepRoutine) or(t dtype.Type, plain func(dst, src []byte)) func(dst, src []byte) {
	const most = 1 << 16 // assembly cannot be preempted
	in, out := r.in*t.Bytes(), r.out*t.Bytes()
	return func(dst, src []byte) {
		n, routine := len(dst)/out, r.avx2
		switch src = src[:n*in]; {
		case path < isaAVX2 || n < deepBlock || t == dtype.Uint8:
			plain(dst, src)
			return
		case path >= isaAVX512:
			routine = r.avx512
		}
		for i := 0; i < n; {
			i = min(i, n-deepBlock) // the last block may overlap the one before
			some := min(most, (n-i)/deepBlock*deepBlock)
			routine(&dst[i*out], &src[i*in], some, int(t), &r.factors)
			i += some
		}
	}
}

// byColours returns the op that computes RGB pixels of a type in float32. f gives the same values as the routine.
func byColours(t dtype.Type, r deepRoutine, f func(r, g, b float32) (x, y, z float32)) pointwise {
	r.in, r.out = 3, 3
	return pointwise{
		row: r.or(t, func(dst, src []byte) {
			const part = 3 * 128
			var buffer [4 * part]byte
			for size := t.Bytes(); len(dst) > 0; {
				n := min(part, len(dst)/size)
				floats := buffer[:4*n]
				if t.IsFloat() {
					floats = dst[:copy(dst, src[:4*n])]
				} else {
					dtype.Convert(floats, dtype.Float32, src, t, 1, 0)
				}
				for p := typed[float32](floats); len(p) >= 3; p = p[3:] {
					x, y, z := f(p[0], p[1], p[2])
					p[0], p[1], p[2] = oneNaN(x), oneNaN(y), oneNaN(z)
				}
				if !t.IsFloat() {
					dtype.Convert(dst[:n*size], t, floats, dtype.Float32, 1, 0)
				}
				dst, src = dst[n*size:], src[n*size:]
			}
		}),
		pixel: func(out, in []float64) {
			x, y, z := f(float32(in[0]), float32(in[1]), float32(in[2]))
			out[0], out[1], out[2] = t.Nearest(float64(x)), t.Nearest(float64(y)), t.Nearest(float64(z))
		},
	}
}

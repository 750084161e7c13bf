package kernels

import (
	"unsafe"

	"halorun/kernels/dtype"
)

// deepRoutine is the assembly of a pointwise op for uint16, int16 and float32.
type deepRoutine struct {
	avx2, avx512 func(dst, src *byte, n, t int, factors *[9]float32, uncached bool)
	in, out      int // samples that the routine reads and writes for each of n
	factors      [9]float32
}

// deepBlock divides the n of each call.
const deepBlock = 32

// speedUp returns an op for samples of type t that uses the routine where it can.
func (r deepRoutine) speedUp(t dtype.Type, op pointwise) pointwise {
	if t == dtype.Uint8 {
		return op
	}
	const most = 1 << 16 // assembly cannot be preempted
	in, out, plain := r.in*t.Bytes(), r.out*t.Bytes(), op.row
	// blocks computes the whole blocks from first to end, and returns where they end.
	blocks := func(dst, src []byte, first, end int, uncached bool) int {
		routine := r.avx2
		if path >= isaAVX512 {
			routine = r.avx512
		}
		for _ = src[end*in-1]; end-first >= deepBlock; {
			n := min(most, (end-first)/deepBlock*deepBlock)
			routine(&dst[first*out], &src[first*in], n, int(t), &r.factors, uncached)
			first += n
		}
		return first
	}
	return op.writing(func(dst, src []byte, uncached bool) {
		n, first := len(dst)/out, 0
		if path < isaAVX2 || n < deepBlock {
			plain(dst, src)
			return
		}
		const line, head = 64, deepBlock // one of so many pixels begins a cache line
		for uncached && (uintptr(unsafe.Pointer(&dst[0]))+uintptr(first*out))%line != 0 {
			first++
			if first == head || n < 2*head {
				first, uncached = 0, false
			}
		}
		if first > 0 {
			blocks(dst, src, 0, head, false)
		}
		if blocks(dst, src, first, n, uncached) < n {
			blocks(dst, src, n-deepBlock, n, false) // it overlaps the block before
		}
	})
}

// byColours returns the op that computes RGB pixels of a type in float32. f gives the same values as the routine.
func byColours(t dtype.Type, r deepRoutine, f func(r, g, b float32) (x, y, z float32)) pointwise {
	r.in, r.out = 3, 3
	return r.speedUp(t, pointwise{
		row: func(dst, src []byte) {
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
		},
		pixel: func(out, in []float64) {
			x, y, z := f(float32(in[0]), float32(in[1]), float32(in[2]))
			out[0], out[1], out[2] = t.Nearest(float64(x)), t.Nearest(float64(y)), t.Nearest(float64(z))
		},
	})
}

package rank

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// SubtractRows computes a − b for each sample. No sample of a may be less than that of b.
//
//	for i := range samples {
//		dst[i] = min(a[i]-b[i], greatestOfType)
//	}
func SubtractRows(t dtype.Type, dst, a, b []byte, uncached bool) {
	const most = 1 << 18 // assembly cannot be preempted
	for ; len(dst) > 2*most; dst, a, b = dst[most:], a[most:], b[most:] {
		SubtractRows(t, dst[:most], a, b, uncached)
	}
	n := len(dst)
	uncached = uncached && n%squareBlock == 0 && beginLines(&dst[0])
	switch {
	case vec.HasAVX512():
		vec.ByType(t, subtractRowsAVX512, subtractRowsUint16AVX512, subtractRowsInt16AVX512, subtractRowsFloat32AVX512)(
			&dst[0], vec.At(a, 0, n), vec.At(b, 0, n), n, uncached)
	case vec.HasAVX2() && n >= 32:
		vec.ByType(t, subtractRowsAVX2, subtractRowsUint16AVX2, subtractRowsInt16AVX2, subtractRowsFloat32AVX2)(
			&dst[0], vec.At(a, 0, n), vec.At(b, 0, n), n, uncached)
	default:
		vec.ByType(t, subtractBytes, SubtractSamples[uint16], SubtractSamples[int16], SubtractSamples[float32])(dst, a, b)
	}
}

// SubtractSamples is the portable SubtractRows. dst may be a. Where a is less than b, only that result is
// undefined.
func SubtractSamples[T dtype.Number](dst, a, b []byte) {
	to := dtype.View[T](dst)
	upper, lower := dtype.View[T](a)[:len(to)], dtype.View[T](b)[:len(to)]
	_, most := dtype.Of[T]().Range()
	for i := range to {
		switch v := upper[i] - lower[i]; {
		case v != v:
			to[i] = T(vec.OneNaN(float32(v)))
		case v < 0: // an int16 has overflowed
			to[i] = T(most)
		default:
			to[i] = v
		}
	}
}

// subtractBytes is the portable SubtractRows for 8 bits.
func subtractBytes(dst, a, b []byte) {
	n := len(dst)
	to, pa, pb := vec.At(dst, 0, n), vec.At(a, 0, n), vec.At(b, 0, n)
	for i := 0; i+swar.Size <= n; i += swar.Size {
		swar.Store(to, i, swar.Load(pa, i)-swar.Load(pb, i)) // so no byte borrows from the next
	}
	for i := n / swar.Size * swar.Size; i < n; i++ {
		dst[i] = a[i] - b[i]
	}
}

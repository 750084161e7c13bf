package perpixel

import (
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// ExtremesOf returns the extremes of the finite samples other than nodata in two rows of the same
// length. If there are none, lowest is above highest. nodata is NaN if no value is missing.
//
// ok is false for integers if they have nodata or the assembly cannot be used. A histogram of all
// samples is then just as fast.
func ExtremesOf(t dtype.Type, nodata float32, a, b []byte) (lowest, highest float32, ok bool) {
	const most = 1 << 18 // assembly cannot be preempted
	vector := 32
	if vec.HasAVX512() && len(a) >= 64 {
		vector = 64
	}
	lowest, highest = vec.Infinity32, -vec.Infinity32
	include := func(samples []byte) {
		var floats [2 * 64 / 2]float32 // for the ends of 16 bits
		var values []float32
		if t.IsFloat() {
			values = dtype.View[float32](samples)
		} else {
			values = floats[:len(samples)/2]
			dtype.Convert(rowbuf.Bytes(values), dtype.Float32, samples, t, 1, 0)
		}
		for _, v := range values {
			if (v < lowest || v > highest) && v-v == 0 && v != nodata {
				lowest, highest = min(lowest, v), max(highest, v)
			}
		}
	}
	switch vectors := vec.HasAVX2() && len(a) >= vector; {
	case !t.IsFloat() && (!vectors || nodata == nodata):
		return 0, 0, false
	case !vectors:
		include(a)
		include(b)
	case t == dtype.Uint8:
		routine := extremesAVX2
		if vector == 64 {
			routine = extremesAVX512
		}
		for _, row := range [...][]byte{a, b} {
			low, high := routine(&row[0], len(row))
			lowest, highest = min(lowest, float32(low)), max(highest, float32(high))
		}
	default:
		var ends [2 * 64]byte
		for i, n := 0, 0; i < len(a); i += n {
			i = min(i, len(a)-vector) // the last vector may overlap the one before
			n = min(most, (len(a)-i)/vector*vector)
			if vector == 64 {
				deepExtremesAVX512(&ends, &a[i], &b[i:][:n][0], n, int(t), nodata)
			} else {
				deepExtremesAVX2(&ends, &a[i], &b[i:][:n][0], n, int(t), nodata)
			}
			include(ends[:2*vector])
		}
	}
	return lowest, highest, true
}

package pyramid

import (
	"math"

	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// isRoundedLimit reports whether a nodata value is ±math.MaxFloat32 printed with too few digits.
func isRoundedLimit(v float64) bool {
	return math.Abs(v) >= samples.NearLimit && math.Abs(v) < math.MaxFloat32
}

// withLimitMissing returns a filter that treats all samples from a rounded nodata value to
// ±math.MaxFloat32 as missing. Some programs store the exact limit although they declare the
// rounded value, and a job that only copies pixels leaves those samples unchanged.
func withLimitMissing(filter rowFilter, value float32) rowFilter {
	var rows [mostSources][]byte
	return func(dst []byte, src [][]byte, down, deep cover) {
		for y := range deep.n * down.n {
			rows[y] = append(rows[y][:0], src[y]...)
			values := dtype.View[float32](rows[y])
			for i, v := range values {
				if value > 0 && v > value && v <= math.MaxFloat32 || value < 0 && v < value && v >= -math.MaxFloat32 {
					values[i] = value
				}
			}
		}
		filter(dst, rows[:deep.n*down.n], down, deep)
	}
}

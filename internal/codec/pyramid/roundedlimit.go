package pyramid

import (
	"math"

	"halorun/internal/codec/samples"
	"halorun/kernels/dtype"
)

// isRoundedLimit reports whether a value for missing samples is the last float32 with too few digits.
func isRoundedLimit(v float64) bool {
	return math.Abs(v) >= samples.NearLimit && math.Abs(v) < math.MaxFloat32
}

// withLimitMissing returns a filter that takes all samples from such a value to the last float32
// for missing. A copy keeps them as they are, and some programs mark missing samples with the last
// float32 whatever they call it.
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

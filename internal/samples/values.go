package samples

import (
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// load returns samples as numbers, which are valid until the next call.
func (w *work) load(src []byte, from dtype.Type) []float64 { return load(w.values[:], src, from) }

func load(room []float64, src []byte, from dtype.Type) []float64 {
	values := room[:len(src)/from.Bytes()]
	if from == dtype.Float32 { // the most frequent case
		for i, v := range dtype.View[float32](src)[:len(values)] {
			values[i] = float64(v)
		}
		return values
	}
	dtype.Convert(rowbuf.Bytes(values), dtype.Float64, src, from, 1, 0)
	return values
}

// store fills dst with the nearest samples.
func store(dst []byte, to dtype.Type, values []float64) {
	dtype.Convert(dst, to, rowbuf.Bytes(values), dtype.Float64, 1, 0)
}

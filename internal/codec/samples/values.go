package samples

import (
	"unsafe"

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
	dtype.Convert(bytesOf(values), dtype.Float64, src, from, 1, 0)
	return values
}

// store fills dst with the nearest samples.
func store(dst []byte, to dtype.Type, values []float64) {
	dtype.Convert(dst, to, bytesOf(values), dtype.Float64, 1, 0)
}

func bytesOf(values []float64) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(values))), 8*len(values))
}

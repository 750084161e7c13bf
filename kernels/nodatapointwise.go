package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/vec"
)

// computable returns the op that converts samples of a type that does not compute to float32. Missing
// ones stay so, and valid ones too, although many of them are rounded to the same float32.
func computable(p Pixel) pointwise {
	op := converted(p.Type, dtype.Float32, 1, 0)
	value, ok := p.Nodata.In(p.Type)
	if !ok {
		return op
	}
	marker, _ := dtype.GapOf[float32](p.Nodata.For(dtype.Float32))
	convert := func(v float64) float32 {
		if v == value {
			v = math.NaN()
		}
		return marker.Valid(float32(v))
	}
	op.uncached = nil
	op.row = func(dst, src []byte) {
		to := typed[float32](dst)
		for i := range to {
			to[i] = convert(p.Type.At(src, i))
		}
	}
	op.pixel = func(out, in []float64) {
		for i, v := range in {
			out[i] = float64(convert(v))
		}
	}
	return op
}

// restored returns the op that converts float32 back to the type and the nodata value of p.
func restored(p Pixel) pointwise {
	op := converted(dtype.Float32, p.Type, 1, 0)
	value, ok := p.Nodata.In(p.Type)
	if !ok {
		return op
	}
	marker, _ := dtype.GapOf[float32](p.Nodata.For(dtype.Float32))
	convert := func(v float32) float64 {
		if marker.Is(v) {
			return value
		}
		return p.Type.Nearest(float64(v))
	}
	op.marks = p.Nodata
	op.row = func(dst, src []byte) {
		for i, v := range typed[float32](src) {
			p.Type.Set(dst, i, convert(v))
		}
	}
	op.pixel = func(out, in []float64) {
		for i, v := range in {
			out[i] = convert(float32(v))
		}
	}
	return op
}

// keepingMissing returns an op whose results are missing where their input is, and nowhere else. It is for
// Globals, which get no layers. The op must keep the type, and either the bands or give only one.
func keepingMissing(p Pixel, op pointwise) pointwise {
	if p.Nodata == "" {
		return op
	}
	result := p.after(op)
	restore := missingRestorer(p, result)
	row, pixel := op.row, op.pixel
	op.row, op.uncached = func(dst, src []byte) { row(dst, src); restore(dst, src) }, nil
	op.pixel = func(out, in []float64) {
		pixel(out, in)
		p.restoreMissing(result, out, in)
	}
	return op
}

// missingRestorer returns the function that corrects the results dst for the samples src.
func missingRestorer(p, result Pixel) func(dst, src []byte) {
	restore := vec.ByType(p.Type, nodata.RestorerOf[uint8], nodata.RestorerOf[uint16], nodata.RestorerOf[int16], nodata.RestorerOf[float32])
	return restore(p.Nodata, result.Nodata)
}

// restoreMissing makes the results out missing exactly where the samples in are. References use it.
func (p Pixel) restoreMissing(result Pixel, out, in []float64) {
	row := func(values []float64) []byte {
		b := make([]byte, len(values)*p.Type.Bytes())
		for i, v := range values {
			p.Type.Set(b, i, v)
		}
		return b
	}
	dst := row(out)
	missingRestorer(p, result)(dst, row(in))
	for i := range out {
		out[i] = p.Type.At(dst, i)
	}
}

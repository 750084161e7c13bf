package kernels

import (
	"slices"

	"halorun/kernels/dtype"
)

// keepingGaps returns an op whose results are missing where their input is, and nowhere else. It is for
// Globals, which get no layers. The op must keep the type, and either the bands or give only one.
func keepingGaps(p Pixel, op pointwise) pointwise {
	if p.Nodata == "" {
		return op
	}
	result := p.after(op)
	restore := gapRestorer(p, result)
	row, pixel := op.row, op.pixel
	op.row, op.uncached = func(dst, src []byte) { row(dst, src); restore(dst, src) }, nil
	op.pixel = func(out, in []float64) {
		pixel(out, in)
		p.restoreGaps(result, out, in)
	}
	return op
}

// gapRestorer returns the function that corrects the results dst for the samples src.
func gapRestorer(p, result Pixel) func(dst, src []byte) {
	restore := byType(p.Type, restorerOf[uint8], restorerOf[uint16], restorerOf[int16], restorerOf[float32])
	return restore(p.Nodata, result.Nodata)
}

func restorerOf[T sample](before, after dtype.Nodata) func(dst, src []byte) {
	gap, _ := dtype.GapOf[T](before)
	result, _ := dtype.GapOf[T](after)
	return func(to, from []byte) {
		dst, src := typed[T](to), typed[T](from)
		each := len(src) / len(dst)
		if each == 1 {
			replaceGaps(to, to, to, result.Value, result.Other, result.Value)
			replaceGaps(to, to, from, gap.Value, result.Value, result.Value)
			return
		}
		for i, v := range dst {
			dst[i] = result.Valid(v)
			if slices.ContainsFunc(src[i*each:(i+1)*each], gap.Is) {
				dst[i] = result.Value
			}
		}
	}
}

// restoreGaps is gapRestorer's function for references.
func (p Pixel) restoreGaps(result Pixel, out, in []float64) {
	row := func(values []float64) []byte {
		b := make([]byte, len(values)*p.Type.Bytes())
		for i, v := range values {
			p.Type.Set(b, i, v)
		}
		return b
	}
	dst := row(out)
	gapRestorer(p, result)(dst, row(in))
	for i := range out {
		out[i] = p.Type.At(dst, i)
	}
}

package grid

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// surprises is a set of things in a result that the user must hear of.
type surprises uint8

const (
	filled   surprises = 1 << iota // a missing sample has become valid
	vanished                       // a valid one has become the value of missing ones
	nudged                         // a valid one had to leave that value
	unmarked                       // a masked one has a value that does not count as missing
)

// notices returns what the user is told.
func (s surprises) notices(op *kernels.Grid) (all []string) {
	t := op.Code.Type
	add := func(when bool, format string, args ...any) {
		if when {
			all = append(all, op.Code.Op+fmt.Sprintf(format, args...))
		}
	}
	add(s&filled != 0 && !op.Code.MayFill(), " has made missing pixels valid; add missing=keep to keep them missing, or missing=function if that is meant")
	add(s&vanished != 0, " returned the nodata value for valid pixels, so they are missing now; if they are valid, choose another value with nodata=")
	add(s&nudged != 0, " returned valid samples of the result's nodata value %s, which became %s; choose another value with nodata=",
		t.Spare(), dtype.NodataOf(t.Spare().Other(t)))
	add(s&unmarked != 0, " returned masked samples, but no trial call did, so they became %s and are not marked as missing; add nodata=auto", t.Spare())
	return all
}

// marker makes samples of results missing, as a kernels.Grid says.
type marker struct {
	op   *kernels.Grid
	mask []byte // as in worker.Result

	// These describe a row of the input.
	holes []bool // for each sample
	clear []bool // for each pixel: its alpha is 0
}

// markBlock marks the result of block b, except in its halo. b has all bands of the input.
func markBlock(op *kernels.Grid, b worker.Block, result, mask []byte) (found surprises) {
	in, halo := op.InPixel, op.Code.Halo
	if in.Nodata == "" && op.OutPixel.Nodata == "" && in.Alpha == op.OutPixel.Alpha && len(mask) == 0 {
		return 0
	}
	width, size := b.Width-2*halo, op.Code.Bands*op.Code.Type.Bytes()
	m := &marker{op: op, mask: mask, holes: make([]bool, width*b.Bands), clear: make([]bool, width)}
	for y := halo; y < b.Height-halo; y++ {
		at := y*b.Width + halo
		byType[in.Type].find(m, b.Samples[at*op.In.Channels:][:width*op.In.Channels])
		found |= byType[op.Code.Type].mark(m, result[at*size:][:width*size], at*op.Code.Bands)
	}
	return found
}

var byType = [...]struct {
	find func(m *marker, row []byte)
	mark func(m *marker, row []byte, first int) surprises
}{
	dtype.Uint8: {find[uint8], mark[uint8]}, dtype.Int8: {find[int8], mark[int8]},
	dtype.Uint16: {find[uint16], mark[uint16]}, dtype.Int16: {find[int16], mark[int16]},
	dtype.Uint32: {find[uint32], mark[uint32]}, dtype.Int32: {find[int32], mark[int32]},
	dtype.Uint64: {find[uint64], mark[uint64]}, dtype.Int64: {find[int64], mark[int64]},
	dtype.Float32: {find[float32], mark[float32]}, dtype.Float64: {find[float64], mark[float64]},
}

type number interface {
	dtype.Number | int8 | uint32 | int32 | uint64 | int64 | float64
}

func sampleOf(t dtype.Type, v float64) []byte {
	sample := make([]byte, t.Bytes())
	t.Set(sample, 0, v)
	return sample
}

// find describes a row of the input.
func find[T number](m *marker, row []byte) {
	samples, in := dtype.View[T](row), m.op.InPixel
	if value, ok := in.Nodata.In(in.Type); ok {
		gap := dtype.View[T](sampleOf(in.Type, value))[0]
		for i, v := range samples {
			m.holes[i] = v == gap || v != v
		}
	}
	if bands := len(samples) / len(m.clear); in.Alpha {
		for x := range m.clear {
			m.clear[x] = samples[(x+1)*bands-1] == 0
		}
	}
}

// mark marks a row of the result. first is the number of its first sample in the mask.
func mark[T number](m *marker, row []byte, first int) (found surprises) {
	op, samples := m.op, dtype.View[T](row)
	t, marks := op.Code.Type, op.OutPixel.Nodata != ""
	value, _ := cmp.Or(op.OutPixel.Nodata, t.Spare()).In(t)
	gap := dtype.View[T](sampleOf(t, value))[0]
	from, to, step := op.InPixel.Bands(op.In), op.OutPixel.Bands(op.Out), len(m.holes)/len(m.clear)
	marksClear := !op.OutPixel.Alpha || op.AddsAlpha && marks // GDAL ignores alpha beside nodata
	for x, transparent := range m.clear {
		holes := m.holes[x*step:][:from]
		whole := transparent && marksClear || from != to && slices.Contains(holes, true)
		for c := range to {
			i := x*op.Code.Bands + c
			v, hole := samples[i], whole || from == to && holes[c]
			switch {
			case len(m.mask) > 0 && m.mask[(first+i)>>3]>>((first+i)&7)&1 != 0:
				samples[i] = gap
				if !marks {
					found |= unmarked
				}
			case v != v:
				if marks && gap == gap {
					samples[i] = gap
				}
			case hole && op.Keeps:
				samples[i] = gap
			case !marks || v != gap:
				if hole {
					found |= filled
				}
			case hole || transparent:
			case op.Spares:
				samples[i], found = T(t.Neighbour(value)), found|nudged
			default:
				found |= vanished
			}
		}
	}
	return found
}

// withoutMask returns a block without its last band. Its samples are in dst.
func withoutMask(b worker.Block, dst []byte) worker.Block {
	size := (b.Bands - 1) * b.Type.Bytes()
	dst = dst[:0]
	for pixel := range slices.Chunk(b.Samples, b.Bands*b.Type.Bytes()) {
		dst = append(dst, pixel[:size]...)
	}
	b.Samples, b.Bands = dst, b.Bands-1
	return b
}

// addAlpha copies the result of block b to dst, with the alpha of b. Pixels that lack all bands become transparent.
func addAlpha(op *kernels.Grid, b worker.Block, dst, result []byte) {
	t, bands := op.Code.Type, op.Code.Bands
	size, gain := bands*t.Bytes(), t.White()/b.Type.White()
	value, marks := op.OutPixel.Nodata.In(t)
	missing := slices.Repeat(sampleOf(t, value), bands)
	for i := range b.Height * b.Width {
		pixel := result[i*size:][:size]
		copy(dst[i*op.Out.Channels:], pixel)
		alpha := math.Ceil(b.Type.At(b.Samples, (i+1)*b.Bands-1) * gain)
		if marks && slices.Equal(pixel, missing) {
			alpha = 0
		}
		t.Set(dst, i*(bands+1)+bands, alpha)
	}
}

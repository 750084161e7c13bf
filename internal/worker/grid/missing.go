package grid

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// This file decides which samples of the code's result are missing. The inputs are the image and
// its partners, the further inputs of the job. A hole is a sample of the result whose input was
// missing or transparent. The gap is the value that marks missing samples. The mask is that of a
// NumPy masked array, if the code has returned one.

// surprises is a set of things in a result that the user must hear of.
type surprises uint8

const (
	filled   surprises = 1 << iota // a missing sample has become valid
	vanished                       // a valid one has become the value of missing ones
	nudged                         // a valid one had to leave that value
	unmarked                       // a masked one has a value that does not count as missing
	unkept                         // a partner has NaN, and the result has no value for that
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
	add(s&vanished != 0 && !op.Stretches, " returned the nodata value for valid pixels, so they are missing now; if they are valid, choose another value with nodata=")
	add(s&nudged != 0, " returned valid samples of the result's nodata value %s, which became %s; choose another value with nodata=",
		t.Spare(), dtype.NodataOf(t.Spare().Other(t)))
	add(s&unmarked != 0, " returned masked samples, but no trial call did, so they became %s and are not marked as missing; add nodata=auto", t.Spare())
	add(s&unkept != 0, ": an input of option with has NaN, but the %v result has no nodata value, so those pixels are not marked as missing; "+
		"add nodata=auto, or missing=function if that is meant", t)
	return all
}

// marker makes samples of results missing, as a kernels.Grid says.
type marker struct {
	op   *kernels.Grid
	mask []byte // one bit for each sample, lowest bit first; empty if no sample is masked

	// These describe a row of the block.
	missing []bool // for each sample of the result, without alpha: the code got a missing sample for it
	clear   []bool // for each pixel: some alpha is 0
	picked  []byte // the samples of one input
}

func newMarker(op *kernels.Grid, width int) *marker {
	return &marker{op: op, missing: make([]bool, width*resultBands(op)), clear: make([]bool, width), picked: make([]byte, width*op.In.Channels)}
}

// withMissing returns the inputs of a result that may have missing samples.
func withMissing(op *kernels.Grid, returned worker.Result) []input {
	if op.Stretches && !op.Keeps { // their places in the result are unknown
		return nil
	}
	inputs := slices.DeleteFunc(taken(op, returned), func(p input) bool { return p.Nodata == "" && !p.Alpha && !p.Type.IsFloat() })
	if in := op.InPixel; in.Nodata != "" || in.Alpha {
		inputs = append(inputs, input{Pixel: in, Bands: in.Bands(op.With.Without(op.In))})
	}
	return inputs
}

// onResult fills to, which has the size of the result, with the nearest pixels of block b, and
// returns it. A pixel that covers a hole gets that hole, since the code may have computed with it.
func onResult(op *kernels.Grid, b, to worker.Block, returned worker.Result) worker.Block {
	inputs, size := withMissing(op, returned), op.In.Channels
	if len(inputs) == 0 && !op.PassesPartners { // no step looks at the samples
		return to
	}
	for y := range to.Height {
		row := b.Samples[(2*y+1)*b.Height/(2*to.Height)*b.Width*size:]
		for x := range to.Width {
			copy(to.Samples[(y*to.Width+x)*size:][:size], row[(2*x+1)*b.Width/(2*to.Width)*size:])
		}
	}

	m, bands := newMarker(op, b.Width), resultBands(op)
	for y := range b.Height {
		row := b.Samples[y*b.Width*size:][:b.Width*size]
		if !m.findAll(inputs, row) {
			continue
		}
		over := to.Samples[y*to.Height/b.Height*to.Width*size:]
		for x, transparent := range m.clear {
			if transparent || slices.Contains(m.missing[x*bands:][:bands], true) {
				copy(over[x*to.Width/b.Width*size:][:size], row[x*size:])
			}
		}
	}
	return to
}

// markBlock marks the result of block b, except in its halo. b is from blockOf.
func markBlock(op *kernels.Grid, b worker.Block, result []byte, returned worker.Result) (found surprises) {
	in, halo, inputs := op.InPixel, op.Code.Halo, withMissing(op, returned)
	always := op.OutPixel.Nodata != "" || len(returned.Mask) > 0
	ofPartners := len(inputs) > 0 && inputs[0].at > 0
	if !always && in.Nodata == "" && in.Alpha == op.OutPixel.Alpha && !op.Code.Alpha && !ofPartners {
		return 0
	}
	width, size := b.Core[0], op.Code.Bands*op.Code.Type.Bytes()
	m := newMarker(op, width)
	m.mask = returned.Mask
	for y := range innerRows(op, b) {
		at := y*b.Width + halo
		if m.findAll(inputs, b.Samples[at*op.In.Channels:][:width*op.In.Channels]) || always {
			found |= byType[op.Code.Type].mark(m, result[at*size:][:width*size], at*op.Code.Bands)
		}
	}
	return found
}

// findAll describes a row, and reports whether anything is missing in it.
func (m *marker) findAll(inputs []input, row []byte) (some bool) {
	clear(m.missing)
	clear(m.clear)
	for _, p := range inputs {
		some = m.find(p, row) || some
	}
	return some
}

// resultBands returns the number of bands of the result, without alpha.
func resultBands(op *kernels.Grid) int {
	return op.OutPixel.Bands(kernels.Shape{Channels: op.OutBytes()})
}

// find adds what is missing in one input of a row, and reports whether anything is.
func (m *marker) find(in input, row []byte) bool {
	if size := in.Bytes(); size < m.op.In.Channels {
		picked := m.picked[:len(m.clear)*size]
		rowbuf.Pick(picked, row[in.at:], size, m.op.In.Channels)
		row = picked
	}
	return byType[in.Type].find(m, in, row)
}

var byType = [...]struct {
	find func(m *marker, in input, row []byte) bool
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

// find sets m.missing and m.clear for a row of one input, and reports whether it has set any. If
// the input has another number of bands than the result, one missing band makes all bands missing.
func find[T number](m *marker, in input, row []byte) (some bool) {
	samples := dtype.View[T](row)
	step, to := len(samples)/len(m.clear), len(m.missing)/len(m.clear)
	value, marked := in.Nodata.In(in.Type)
	if marked || in.at > 0 && in.Type.IsFloat() { // the NaNs of a partner are always missing
		gap := dtype.View[T](in.Type.Sample(value))[0]
		for i, v := range samples {
			if v == v && (v != gap || !marked) {
				continue
			}
			switch x, band := i/step, i%step; {
			case band == in.Bands: // alpha
			case in.Bands == to:
				m.missing[x*to+band], some = true, true
			default:
				for c := range to {
					m.missing[x*to+c], some = true, true
				}
			}
		}
	}
	for x := 0; in.Alpha && x < len(m.clear); x++ {
		if samples[(x+1)*step-1] == 0 {
			m.clear[x], some = true, true
		}
	}
	return some
}

// mark marks a row of the result. first is the number of its first sample in the mask.
//
// Masked samples become the gap, and so does NaN if the result has a nodata value. With op.Keeps,
// holes become the gap if the result can mark them, or transparent with alpha=true. With op.Spares,
// a valid sample that equals the nodata value gets a neighbouring value.
func mark[T number](m *marker, row []byte, first int) (found surprises) {
	op, samples := m.op, dtype.View[T](row)
	t, marks := op.Code.Type, op.OutPixel.Nodata != ""
	value, _ := cmp.Or(op.OutPixel.Nodata, t.Spare()).In(t)
	gap := dtype.View[T](t.Sample(value))[0]
	to := len(m.missing) / len(m.clear)
	marksClear := transparentIsHole(op)
	for x, transparent := range m.clear {
		for c := range to {
			i := x*op.Code.Bands + c
			v, hole := samples[i], transparent && marksClear || m.missing[x*to+c]
			switch {
			case hole && op.Keeps && op.Code.Alpha:
				samples[x*op.Code.Bands+to] = 0
				if marks {
					samples[i] = gap
				}
			case len(m.mask) > 0 && m.mask[(first+i)>>3]>>((first+i)&7)&1 != 0:
				samples[i] = gap
				if !marks {
					found |= unmarked
				}
			case v != v:
				if marks && gap == gap {
					samples[i] = gap
				}
			case hole && op.Keeps && !marks && !t.IsFloat():
				found |= unkept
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

// transparentIsHole reports whether the alpha of the result does not show by itself what is
// transparent in the input.
func transparentIsHole(op *kernels.Grid) bool {
	ignored := op.AddsAlpha && op.OutPixel.Nodata != "" // GDAL ignores alpha beside nodata
	return !op.OutPixel.Alpha || ignored || (op.Code.Alpha && op.HidesMask)
}

// addAlpha copies the result of block b to dst, with the alpha of b. Pixels that lack all bands become transparent.
func addAlpha(op *kernels.Grid, b worker.Block, dst, result []byte) {
	t, bands := op.Code.Type, op.Code.Bands
	size, gain := bands*t.Bytes(), t.White()/b.Type.White()
	value, marks := op.OutPixel.Nodata.In(t)
	missing := slices.Repeat(t.Sample(value), bands)
	for i := range b.Height * b.Width {
		pixel := result[i*size:][:size]
		copy(dst[i*(size+t.Bytes()):], pixel)
		alpha := math.Ceil(b.Type.At(b.Samples[i*op.In.Channels:], b.Bands-1) * gain)
		if marks && slices.Equal(pixel, missing) {
			alpha = 0
		}
		t.Set(dst, i*(bands+1)+bands, alpha)
	}
}

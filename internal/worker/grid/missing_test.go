package grid

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// firstBand stands in for code that returns the first band of its block in each band. It masks the value 3 if it
// returns masked arrays.
func firstBand(_ context.Context, code kernels.UserCode, b worker.Block, result []byte) (r worker.Result, _ error) {
	n := b.Height * b.Width * code.Bands
	if code.Nodata == kernels.NodataAuto {
		r.Mask = make([]byte, (n+7)/8)
	}
	for i := range n {
		v := b.Type.At(b.Samples, i/code.Bands*b.Bands)
		code.Type.Set(result, i, v)
		if r.Mask != nil && v == 3 {
			r.Mask[i/8] |= 1 << (i % 8)
		}
	}
	return r, nil
}

// For any blocks and types: masked samples and those under a mask are missing, missing=keep keeps holes, and nothing
// else appears or vanishes without a notice.
func TestMissingPixels(t *testing.T) {
	t.Parallel()
	const width, height, hole = 13, 9, 7
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	types := []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Int8, dtype.Int32, dtype.Float32, dtype.Float64}
	for range 1000 {
		in, colours := kernels.Pixel{Type: types[rng.IntN(len(types))], Alpha: rng.IntN(3) == 0}, 1+rng.IntN(2)
		if rng.IntN(3) > 0 {
			in.Nodata = dtype.NodataOf(hole)
		}
		bands := colours
		if in.Alpha {
			bands++
		}
		shape := kernels.Shape{Width: width, Height: height, Channels: bands * in.Type.Bytes()}
		rows := rowbuf.New(height, shape.RowBytes())
		for i := range height * width * bands {
			in.Type.Set(rows[i%height], i/height, float64(rng.IntN(9)))
		}
		code := kernels.UserCode{
			Type: types[rng.IntN(len(types))], Bands: 1 + rng.IntN(2), Block: 1 + rng.IntN(width), Halo: rng.IntN(3),
			Missing: []string{"auto", "keep"}[rng.IntN(2)], Nodata: []dtype.Nodata{"", "5", kernels.NodataAuto}[rng.IntN(3)],
		}
		op := kernels.Holes{AlphaIsMask: true, AddsAlpha: rng.IntN(2) == 0}.NewGrid(code, shape, in, nil)
		var watcher kernels.Watcher
		got := computed(t, op, rows, Config{Call: each(firstBand), Note: watcher.Note, Memory: 1 << 20})
		var filled, vanished bool
		step := op.Out.Channels / code.Type.Bytes()
		value, marks := op.OutPixel.Nodata.In(code.Type)
		for i := range height * width * code.Bands {
			y, x, c := i%height, i/height%width, i/height/width
			var pixel []float64
			for band := range bands {
				pixel = append(pixel, in.Type.At(rows[y], x*bands+band))
			}
			sources := pixel[:colours]
			if colours == code.Bands {
				sources = pixel[c : c+1]
			}
			wasMissing := in.Nodata != "" && slices.Contains(sources, hole)
			must := in.Alpha && pixel[colours] == 0 || code.Nodata == kernels.NodataAuto && pixel[0] == 3 || wasMissing && code.Missing == "keep"
			v := code.Type.At(got[y], x*step+c)
			missing := marks && (v == value || math.IsNaN(v)) || op.OutPixel.Alpha && code.Type.At(got[y], (x+1)*step-1) == 0
			if must && !missing || !missing && v != pixel[0] {
				t.Fatalf("%+v: %v became %v in band %d", op, pixel, v, c)
			}
			filled, vanished = filled || wasMissing && !missing, vanished || missing && !must && !wasMissing
		}
		said := fmt.Sprint(watcher.Findings().Notices())
		if filled != strings.Contains(said, "missing=keep") || vanished != strings.Contains(said, "missing now") {
			t.Fatalf("%+v: filled %v, vanished %v, but the notices are %s", op, filled, vanished, said)
		}
	}
}

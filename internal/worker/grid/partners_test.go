package grid

import (
	"bytes"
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

// sumOfCorners stands in for a function that ignores the partner p1. It adds the last bands of its arrays, each at the
// top left corner of a pixel's halo. NaN counts as 0.
func sumOfCorners(_ context.Context, code kernels.UserCode, b worker.Block, result []byte) (r worker.Result, _ error) {
	sums, rest := make([]float64, b.Height*b.Width), b.Samples
	for _, p := range append(kernels.Partners{{Pixel: kernels.Pixel{Type: b.Type}, Bands: b.Bands}}, b.With...) {
		for i := code.Halo * (b.Width + 1); i < len(sums) && p.Name != "p1"; i++ {
			if v := p.Type.At(rest, (i-code.Halo*(b.Width+1)+1)*p.Bands-1); !math.IsNaN(v) {
				sums[i] += v
			}
		}
		rest = rest[len(sums)*p.Bytes():]
	}
	for i := range len(sums) * code.Bands {
		code.Type.Set(result, i, sums[i/code.Bands])
	}
	return worker.Result{Ignored: []string{"p1"}}, nil
}

// For any blocks and types, the result is that of whole arrays, it lacks what the inputs that were taken lack, and
// partners pass unchanged.
func TestPartners(t *testing.T) {
	t.Parallel()
	const width, height, hole = 11, 7, 19
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	types := []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Int32, dtype.Float32, dtype.Float64}
	for range 1000 {
		all := make(kernels.Partners, 2+rng.IntN(3)) // the image comes first
		for i := range all {
			all[i] = kernels.Partner{Name: fmt.Sprint("p", i), Bands: 1 + rng.IntN(2)}
			all[i].Type, all[i].Alpha = types[rng.IntN(len(types))], rng.IntN(4) == 0
			if rng.IntN(4) == 0 {
				all[i].Nodata = dtype.NodataOf(hole)
			}
		}
		shape := kernels.Shape{Width: width, Height: height, Channels: all.Bytes()}
		rows := rowbuf.New(height, shape.RowBytes())
		pixelOf := func(input, x, y int) []byte { return rows[y][x*all.Bytes()+all[:input].Bytes():] }
		for i, p := range all {
			values := []float64{0, 20, 21, 22, 23, 24, hole}
			if i > 0 && p.Type.IsFloat() && rng.IntN(2) == 0 {
				values = append(values, math.NaN())
			}
			for n := range width * height * p.Bytes() / p.Type.Bytes() {
				p.Type.Set(pixelOf(i, n%width, n/width%height), n/width/height, values[rng.IntN(len(values))])
			}
		}
		code := kernels.UserCode{
			Type: types[rng.IntN(len(types))], Bands: 1 + rng.IntN(2), Block: 1 + rng.IntN(width), Halo: rng.IntN(3),
			Missing: []string{"", "", "function"}[rng.IntN(3)], Without: []string{"", "p1 p2"}[rng.IntN(2)], Nodata: []dtype.Nodata{"", "", "200"}[rng.IntN(3)],
		}
		op := kernels.Holes{AlphaIsMask: true, AddsAlpha: rng.IntN(2) == 0}.NewGrid(code, shape, all[0].Pixel, all[1:])
		if op.PassesPartners = rng.IntN(2) == 0; op.PassesPartners {
			op.Out.Channels += op.With.Bytes()
		}
		var watcher kernels.Watcher
		got := computed(t, op, rows, Config{Call: each(sumOfCorners), Note: watcher.Note, Memory: 1 << 20})
		warned := strings.Contains(fmt.Sprint(watcher.Findings().Notices()), "has NaN")
		value, marks := op.OutPixel.Nodata.In(code.Type)
		mayLack := code.Nodata != "" || slices.ContainsFunc(all, func(p kernels.Partner) bool { return code.MayTake(p.Name) && (p.Alpha || p.Nodata != "") })
		if !mayLack && (marks || op.OutPixel.Alpha) {
			t.Fatalf("%+v: the result is not plain", op)
		}
		for n := range width * height * code.Bands {
			x, y, c := n%width, n/width%height, n/width/height
			want, lacks := 0.0, false
			for i, p := range all {
				if i == 1 || !code.MayTake(p.Name) {
					continue
				}
				here, corner := pixelOf(i, x, y), pixelOf(i, op.Border().At(x-code.Halo, width), op.Border().At(y-code.Halo, height))
				if v := p.Type.At(corner, p.Bands-1); !math.IsNaN(v) && !(i > 0 && p.Alpha && p.Type.At(corner, p.Bands) == 0) {
					want += v
				}
				lacks = lacks || p.Alpha && p.Type.At(here, p.Bands) == 0
				for band := range p.Bands {
					v := p.Type.At(here, band)
					lacks = lacks || (band == c || p.Bands != code.Bands) && (math.IsNaN(v) || p.Nodata != "" && v == hole)
				}
			}
			pixel := got[y][x*op.Out.Channels:][:op.Out.Channels]
			v := code.Type.At(pixel, c)
			missing := math.IsNaN(v) || marks && v == value || op.OutPixel.Alpha && code.Type.At(pixel, code.Bands) == 0
			kept := lacks && op.Keeps
			if kept && !missing && !warned || !kept && (v != want || missing && want != value) {
				t.Fatalf("%+v: band %d at %d, %d is %v; want %v, missing: %v", op, c, x, y, v, want, kept)
			}
			if op.PassesPartners && !bytes.HasPrefix(pixelOf(1, x, y), pixel[op.OutBytes():]) {
				t.Fatalf("%+v: the partners at %d, %d have changed", op, x, y)
			}
		}
	}
}

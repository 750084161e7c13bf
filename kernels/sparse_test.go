package kernels

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// The blocks that are not skipped get the samples of the whole image, whatever the pixels are that they do not need.
func TestSparseEqualsWhole(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	ops := []string{
		"blur:size=7", "box:size=5", "median:size=3", "median:size=9", "dilate:size=9", "gradient", "unsharp", "sobel", "invert", "gray",
		"flip", "crop:x=21,y=1", "border:all=3,type=reflect", "calc:expr=b1*2", "resize:width=50%", "resize:width=25%,filter=area", "pyrdown",
		"resize:width=4%,filter=area", "thumbnail:fit=8x8",
	}
	for _, filter := range filters {
		ops = append(ops, "resize:width=37%,filter="+filter, "resize:width=130%,filter="+filter)
	}
	step := 1
	if testing.Short() {
		step = 12
	}
	for _, round := range testsample.Places(t, 6*len(ops), step) {
		p := Pixel{Type: []dtype.Type{dtype.Uint8, dtype.Uint8, dtype.Uint16, dtype.Float32}[rng.IntN(4)]}
		bands := []int{1, 3, 3, 5}[rng.IntN(4)]
		p.Alpha = rng.IntN(6) == 0 && p.Type != dtype.Float32
		if p.Alpha {
			bands++
		} else if rng.IntN(6) == 0 {
			p.Nodata = "0"
		}
		in := Shape{4 * (100 + rng.IntN(60)), 24, bands * p.Type.Bytes()}
		given := []string{ops[round%len(ops)], ops[rng.IntN(len(ops))], fmt.Sprintf("exec:command=a,type=uint8,bands=1,block=%d,halo=%d", 3+rng.IntN(20), rng.IntN(4))}
		chain, err := Parse(given)
		if err != nil {
			t.Fatal(err)
		}
		stages, err := chain.StagesOf(in, p)
		if err != nil || len(stages) > 1 { // such as gray for five bands
			continue
		}
		g := stages[0].Grid()
		skipped := make([]bool, g.Across()*g.Down())
		for i := range skipped {
			skipped[i] = rng.IntN(g.Across()) > 0
		}
		sparse := stages[0].Skipping(skipped)
		rows, spoilt := makeRows(in), makeRows(in)
		for y := range rows {
			for i := range in.Width * bands {
				p.Type.Set(rows[y], i, float64(rng.IntN(256)))
			}
			copy(spoilt[y], bytes.Repeat([]byte{0xff}, in.RowBytes())) // NaN
			for _, columns := range sparse.Input()(Rows{y, y + 1}) {
				copy(pixelsOf(spoilt[y], columns, in), pixelsOf(rows[y], columns, in))
			}
		}
		result := func(s Stage, rows [][]byte, step int) [][]byte {
			before, _ := s.Cut()
			all, pipeline := makeRows(before.Out), NewPipelineOver(before, func(y int) []byte { return rows[y] })
			for y := 0; y < len(all); y += step {
				_ = pipeline.Run(Rows{y, min(y+step, len(all))}, all[y:]) // lending does not fail
			}
			return all
		}
		want, got := result(stages[0], rows, 100), result(sparse, spoilt, 1+rng.IntN(5))
		for block, skips := range skipped {
			a := g.Area(block)
			lines, columns := a.Rows.Grow(g.Code.Halo).Clamp(g.In.Height), a.Columns.Grow(g.Code.Halo).Clamp(g.In.Width)
			for y := lines.Lo; y < lines.Hi && !skips; y++ {
				if !bytes.Equal(pixelsOf(got[y], columns, g.In), pixelsOf(want[y], columns, g.In)) {
					t.Fatalf("%v on %v of %+v: row %d of %v differs", given, in, p, y, a)
				}
			}
		}
	}
}

package kernels

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// A stage that leaves out empty space, and each of its sections, has the samples of the whole image.
func TestEmptySpaceAndSections(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	ops := []string{
		"blur:size=7", "blur", "box:size=5", "median:size=3", "median:size=9", "dilate:size=9", "gradient", "unsharp", "sobel", "invert", "gray", "hsv",
		"flip", "crop:x=21,y=1", "crop:y=3", "calc:expr=b1*2+1", "resize:width=50%", "resize:width=25%,filter=area", "pyrdown", "bilateral", "sepia",
		"edges", "otsu", "border:all=3", "resize:width=37%,filter=nearest", "resize:width=37%,filter=lanczos3", "resize:width=130%,filter=cubic",
	}
	step, spared := 1, 0
	if testing.Short() {
		step = 12
	}
	rounds := testsample.Places(t, 4*len(ops), step)
	for _, round := range rounds {
		p := Pixel{Type: []dtype.Type{dtype.Uint8, dtype.Uint8, dtype.Uint16, dtype.Float32}[rng.IntN(4)]}
		bands := []int{1, 1, 3}[rng.IntN(3)]
		p.Alpha = rng.IntN(6) == 0 && p.Type != dtype.Float32
		if p.Alpha {
			bands++
		} else if rng.IntN(4) == 0 {
			p.Nodata = "0"
		}
		in := Shape{500 + rng.IntN(100), 140 + rng.IntN(20), bands * p.Type.Bytes()}
		given := []string{ops[round%len(ops)], ops[rng.IntN(len(ops))]}[:1+rng.IntN(2)]
		chain, err := Parse(given)
		if err != nil {
			t.Fatal(err)
		}
		stages, err := chain.StagesOf(in, p)
		if err != nil {
			continue
		}
		o := Occupied{Blank: make([]byte, in.Channels)}
		for band := range bands * rng.IntN(2) {
			p.Type.Set(o.Blank, band, float64(rng.IntN(256)))
		}
		rows := makeRows(in)
		for _, row := range rows {
			copy(row, repeated(o.Blank, in.Width))
		}
		for range rng.IntN(3) {
			x, y := rng.IntN(in.Width), rng.IntN(in.Height)
			a := Area{Rows{y, y + 1 + rng.IntN(40)}.Clamp(in.Height), Rows{x, x + 1 + rng.IntN(150)}.Clamp(in.Width)}
			o.Areas = append(o.Areas, a)
			for _, row := range rows[a.Rows.Lo:a.Rows.Hi] {
				for i := a.Columns.Lo * bands; i < a.Columns.Hi*bands; i++ {
					p.Type.Set(row, i, float64(rng.IntN(256)))
				}
			}
		}
		// result computes a stage from some columns. Those that it does not need are NaN.
		result := func(s Stage, have Rows) [][]byte {
			src := makeRows(s.In)
			for y, row := range src {
				needed := []Rows{{0, have.Len()}}
				if s.Input() != nil {
					needed = s.Input()(Rows{y, y + 1})
					copy(row, repeated([]byte{0xff}, len(row)))
				}
				for _, columns := range needed {
					copy(pixelsOf(row, columns, in), pixelsOf(rows[y], columns.shifted(have.Lo), in))
				}
			}
			all, pipeline, step := makeRows(s.Out), NewPipelineOver(s, func(y int) []byte { return src[y] }), 1+rng.IntN(50)
			for y := 0; y < len(all); y += step {
				_ = pipeline.Run(Rows{y, min(y+step, len(all))}, all[y:]) // lending does not fail
			}
			return all
		}
		whole, sparse := stages[0], stages[0].Within(o)
		want := result(whole, Rows{0, in.Width})
		compare := func(got [][]byte, columns Rows, first int) {
			for y, row := range got {
				if !bytes.Equal(pixelsOf(row, columns.shifted(-first), whole.Out), pixelsOf(want[y], columns, whole.Out)) {
					t.Fatalf("%v on %v of %+v with %v: row %d differs in %v", given, in, p, o, y, columns)
				}
			}
		}
		if sparse.Input() != nil {
			spared++
			compare(result(sparse, Rows{0, in.Width}), Rows{0, whole.Out.Width}, 0)
		}
		if whole.HasSections() {
			x := rng.IntN(in.Width)
			columns := Rows{x, x + 1 + rng.IntN(300)}.Clamp(in.Width)
			section, have := []Stage{whole, sparse}[rng.IntN(2)].Section(columns)
			compare(result(section, have), columns, have.Lo)
		}
	}
	if len(rounds) > len(ops) && spared < len(rounds)/3 {
		t.Errorf("only %d of %d stages leave out empty space", spared, len(rounds))
	}
}

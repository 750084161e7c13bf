package kernels

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
)

func TestFourierLaws(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		name, options string
		Pixel
		bands  int
		least  int // of the entries
		rare   []float64
		within float64
	}{
		{"exact bytes", ",normalize=true", Pixel{}, 2, 0, nil, 0},
		{"exact halves", ",scale=0.0078125,delta=-3", Pixel{Type: dtype.Int16}, 2, -4, nil, 0},
		{"RGB", ",scale=0.00101,delta=99,method=fast", Pixel{}, 3, -4, nil, 1},
		{"four bands", ",scale=0.00101,method=fast", Pixel{}, 4, -4, nil, 1},
		{"five bands", ",scale=0.00101,method=fast", Pixel{}, 5, -4, nil, 1},
		{"words", ",normalize=true,method=fast", Pixel{Type: dtype.Uint16}, 2, 0, nil, 1},
		{"floats", ",scale=0.001,method=fast", Pixel{Type: dtype.Float32}, 2, -4, []float64{math.NaN(), math.Inf(1), math.Inf(-1)}, 1e-3},
		{"averaged holes", ",normalize=true,method=fast", Pixel{Type: dtype.Float32, Nodata: "-9"}, 2, 0, []float64{-9}, 1e-2},
		{"growing holes", ",scale=0.01,method=fast", Pixel{Type: dtype.Int16, Nodata: "-9999"}, 2, -4, []float64{-9999}, 1},
		{"alpha", ",normalize=true,method=fast", Pixel{Alpha: true}, 2, 0, nil, 1},
	} {
		slow := !vec.HasAVX2() // and perhaps emulated
		if slow && c.name != "RGB" && c.name != "exact halves" {
			continue
		}
		kernel := mat.NewDense(41, 43, nil)
		kernel.Apply(func(_, _ int, _ float64) float64 { return float64(c.least + r.IntN(9)) }, kernel)
		in := Shape{500, 80, c.bands * c.Type.Bytes()}
		rows := makeRows(in)
		for _, row := range rows {
			for i := range c.bands * in.Width {
				c.Type.Set(row, i, float64(r.IntN(256)))
			}
		}
		for _, v := range slices.Repeat(c.rare, 4) {
			c.Type.Set(rows[r.IntN(in.Height)], r.IntN(c.bands*in.Width), v)
		}
		stages, err := MustParse("conv:kernel="+formatKernel(kernel)+c.options).StagesOf(in, c.Pixel)
		if err != nil {
			t.Fatal(err)
		}
		s := stages[0]
		if s.InRows(Rows{0, 1}) == s.direct().InRows(Rows{0, 1}) {
			t.Fatalf("%s: the transform is not used", c.name)
		}
		compute := func(s Stage, a Area) [][]byte {
			return run(NewPipelineOver(s, func(y int) []byte { return pixelsOf(rows[y], a.Columns, in) }), a.Rows, nil, s.Out)
		}

		whole, compared := compute(s, s.whole()), s.whole()
		if slow {
			compared.Rows.Hi = 4
		}
		for y, row := range compute(s.direct(), compared) {
			for i := range c.bands * in.Width {
				got, want := c.Type.At(whole[y], i), c.Type.At(row, i)
				if math.Abs(got-want) > c.within || math.IsNaN(got) != math.IsNaN(want) {
					t.Fatalf("%s: sample %d of row %d is %v, but %v with direct sums", c.name, i, y, got, want)
				}
			}
		}

		part := Area{Rows{31, 77}, Rows{450, 490}}
		want := columnsOf(nil, whole[part.Rows.Lo:part.Rows.Hi], part.Columns, in)
		section, have := s.Section(part.Columns)
		if d := vectest.Difference(columnsOf(nil, compute(section, Area{part.Rows, have}), part.Columns.shifted(-have.Lo), in), want); d != "" {
			t.Errorf("%s: in a section, %s", c.name, d)
		}
		masked := compute(s.Only(slices.Values([]Area{part})), Area{part.Rows, s.whole().Columns})
		if d := vectest.Difference(columnsOf(nil, masked, part.Columns, in), want); d != "" {
			t.Errorf("%s: under a mask, %s", c.name, d)
		}
	}
}

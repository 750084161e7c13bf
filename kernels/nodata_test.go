package kernels

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
)

// punched returns noise in which the given share of samples is missing. A slanted band is missing, too.
func punched(rng *rand.Rand, s Shape, pixel Pixel, share float64) typedImage {
	p := typedImage{s, pixel, vectest.Noisy(rng, vec.Shape(s))}
	missing, _ := pixel.Nodata.In(pixel.Type)
	for y, row := range p.rows {
		for i := range len(row) / p.Type.Bytes() {
			x := i * p.Type.Bytes() / s.Channels
			switch {
			case rng.Float64() < share || x+3*y > s.Width/2 && x+3*y < s.Width*7/8:
				p.Type.Set(row, i, missing)
			case p.Type.IsFloat():
				typed[float32](row)[i] = float32(rng.NormFloat64())
			}
		}
	}
	return p
}

// The first layer of a filter is right if it is needed only on an island, and in whole rows after that.
func TestIslands(t *testing.T) {
	rng := rand.New(rand.NewPCG(13, 13))
	for i, op := range []string{"blur:size=7", "box:size=9", "unsharp", "blur:size=9"} {
		pixel := Pixel{Type: dtype.Type(i), Nodata: "77"}
		s := Shape{901, 70, (1 + i%2) * pixel.Type.Bytes()}
		in, land := punched(rng, s, pixel, 0.6), punched(rng, s, pixel, 0)
		for y, row := range in.rows {
			columns := Rows{130 + y, 170 + y}
			if y > 55 {
				columns = Rows{0, s.Width}
			}
			copy(pixelsOf(row, columns, s), pixelsOf(land.rows[y], columns, s))
		}
		stages, err := in.stages(t, op)
		if err != nil {
			t.Fatal(err)
		}
		// In one call, the last rows need all columns.
		l, want, got := stages[0].Steps[0].Op.(*layered), makeRows(s), makeRows(s)
		l.Bind(s).Apply(want, in.rows, Rows{0, s.Height})
		apply := l.Bind(s)
		for y := 0; y < s.Height; y += 7 {
			out := Rows{y, y + 7}
			reads := l.InRows(out)
			apply.Apply(got[out.Lo:out.Hi], in.rows[reads.Lo:reads.Hi], out)
		}
		if diff := vectest.Difference(got, want); diff != "" {
			t.Errorf("%s on %v: %s", op, pixel.Type, diff)
		}
	}
}

// With scattered missing samples and a missing area, all paths give the bytes of the reference, across strips and vectors.
func TestScatteredMissing(t *testing.T) {
	type test struct {
		op    string
		pixel Pixel
		shape Shape // with bands
	}
	var all []test
	for _, op := range []string{
		"blur:size=3", "blur:size=15", "box:size=7", "conv:kernel=1 2 0;3 1 1;0 1 5,scale=0.07,delta=3", "conv:kernel=1 2 1,scale=0.25", "unsharp",
		"sobel", "gray", "median:size=3", "median:size=5", "median:size=7", "resize:width=25%,filter=area", "resize:width=70%,filter=cubic", "resize:width=150%",
	} {
		for _, pixel := range []Pixel{
			{Nodata: "0"}, {Nodata: "128", Alpha: true}, {Type: dtype.Uint16, Nodata: "65535"}, {Type: dtype.Int16, Nodata: "-32768"},
			{Type: dtype.Float32, Nodata: "-9999"}, {Type: dtype.Float32, Nodata: "nan"},
		} {
			for _, s := range []Shape{{651, 11, 1}, {283, 9, 3}, {45, 6, 70}} {
				if pixel.Alpha {
					s.Channels++
				}
				all = append(all, test{op, pixel, s})
			}
		}
	}
	defer func(p simd.Path) { vec.Path = p }(vec.Path)
	rng := rand.New(rand.NewPCG(12, 12))
	for _, c := range testsample.Cover(t, all, func(c test) []string {
		return []string{c.op, fmt.Sprint(c.op[:1], c.pixel), fmt.Sprint(c.op[:1], c.shape.Width)}
	}) {
		in := punched(rng, Shape{c.shape.Width, c.shape.Height, c.shape.Channels * c.pixel.Type.Bytes()}, c.pixel, math.Pow(0.1, 3*rng.Float64()))
		var want [][]byte
		for _, vec.Path = range simd.Available() {
			got, stages, ok := in.result(t, c.op)
			if !ok {
				break
			}
			if want == nil && isExact(stages...) {
				if err := in.checkSteps(t, stages); err != nil {
					t.Errorf("%+v with %v: %v", c, vec.Path, err)
				}
			}
			if want == nil {
				want = in.through(t, 3, stages...).rows
			}
			if diff := vectest.Difference(got.rows, want); diff != "" {
				t.Errorf("%+v with %v: %s", c, vec.Path, diff)
			}
		}
	}
}

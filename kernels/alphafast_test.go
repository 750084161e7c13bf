package kernels

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/opacity"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// alphaKinds has alphas for benchmarks and tests.
var alphaKinds = []struct {
	name  string
	alpha func(x, y int) byte
}{
	{"smooth", func(x, y int) byte { return byte(1 + (x+y)/3%254) }},
	{"logo", func(x, y int) byte { return byte(min(max(40*((x+y)%2000-1000), 0), 255)) }},
	{"faint", func(x, y int) byte { return byte(x * y % 7 % 3) }},
	{"even", func(x, _ int) byte { return byte(x / 700 * 37) }},
	{"noise", func(x, y int) byte { return byte((x*x*31 + y*y*17 + x*y) >> 2) }},
	{"opaque", func(int, int) byte { return 255 }},
}

// The blur in whole numbers has the samples of both layers, for rows of many tiles and of less than a block.
func TestAlphaBlurEqualsLayers(t *testing.T) {
	vectest.EachVectorPath(t, func(t *testing.T, by simd.Path) {
		rng := rand.New(rand.NewPCG(uint64(by), 55))
		for i := range 48 {
			kind, size := alphaKinds[i%len(alphaKinds)], []int{3, 5, 9, 31, 33, 61, 401}[rng.IntN(7)]
			s := Shape{1 + rng.IntN([]int{40, 1500}[rng.IntN(2)]), 1 + rng.IntN([]int{4, 40}[rng.IntN(2)]), 1 + 2*rng.IntN(2)}
			src := makeRows(s)
			for _, row := range src {
				simdtest.Fill(rng, row)
			}
			src, s = addAlpha(src, s, kind.alpha)
			src[0] = append(simdtest.Fenced(t, s.RowBytes(), i%2 == 0)[:0], src[0]...)
			l := alphaStages(t, []string{fmt.Sprint("blur:size=", size)}, s)[0].Steps[0].Op.(*layered)
			k, got, want := l.plain.Steps[0].Op.(*Convolution), makeRows(s), makeRows(s)
			got[0] = simdtest.Fenced(t, s.RowBytes(), false)
			opacity.NewBlur(k.column, k.row, vec.Shape(s), by).Apply(got, src, vec.Span{Hi: s.Height})
			newAlphaApplier(l).Apply(want, src, Rows{0, s.Height})
			if diff := vectest.Difference(got, want); diff != "" {
				t.Fatalf("size %d on %v, %s: %s", size, s, kind.name, diff)
			}
		}
	})
}

// The assembly of mixers has the samples of the portable code, at every length around its blocks.
func TestAlphaMixerCode(t *testing.T) {
	vectest.EachVectorPath(t, func(t *testing.T, by simd.Path) {
		rng := rand.New(rand.NewPCG(uint64(by), 56))
		odd := []float64{0, 0, 0.5, 1, 1, 1.5, -1, 255, 65535, -4e4, 1e-42, 3e38, math.Copysign(0, -1), math.NaN(), math.Inf(1)}
		fenced := func(kind dtype.Type, n int, values []float64) []byte {
			row := simdtest.Fenced(t, n*kind.Bytes(), false)
			for i := range n {
				v := values[rng.IntN(len(values))]
				if rng.IntN(2) == 0 {
					v = rng.NormFloat64() * math.Exp(10*rng.Float64())
				}
				kind.Set(row, i, kind.Nearest(v))
			}
			return row
		}
		for i := range 8 * 40 {
			kind, colours, n := dtype.Type(i%4), 1+i/4%2*2, 1+i/8
			a := []*convolve.Average{{Gain: 1}, {Gain: 1 + 0x1p-30}, {Gain: 3, Delta: -2.5}}[rng.IntN(3)]
			if rng.IntN(3) == 0 {
				a = deepUnsharp{deepGaussian(dtype.Float32, 3, 0), 3 * rng.Float64(), float64(rng.IntN(3))}.average()
				if kind == dtype.Uint8 {
					blur, _ := gaussian(3, 0)
					a = unsharp{blur, convolve.NewUnsharpMask(3*rng.Float64(), rng.IntN(3))}.average()
				}
				a.Gain = 1
			}
			of := vec.ByType(kind, opacity.NewMixer[uint8], opacity.NewMixer[uint16], opacity.NewMixer[int16], opacity.NewMixer[float32])
			values := odd
			if !kind.IsFloat() {
				values = odd[:len(odd)-2] // their sums are finite
			}
			src, plain, sums := fenced(kind, n*(colours+1), values), fenced(kind, n*colours, values), fenced(dtype.Float32, n*(colours+2), values)
			var weighed, mixed [2][]byte
			for j, m := range []opacity.Mixer{of(a, colours, by), of(a, colours, simd.Go)} {
				weighed[j], mixed[j] = simdtest.Fenced(t, len(sums), false), simdtest.Fenced(t, len(src), false)
				m.Weigh(typed[float32](weighed[j]), src)
				for k, v := range typed[float32](weighed[j]) {
					typed[float32](weighed[j])[k] = vec.OneNaN(v)
				}
				m.Mix(mixed[j], plain, typed[float32](sums), src)
			}
			if !bytes.Equal(weighed[0], weighed[1]) || !bytes.Equal(mixed[0], mixed[1]) {
				t.Fatalf("%d pixels of %d × %v, %+v: weighed %v, mixed %v", n, colours, kind, a, weighed, mixed)
			}
		}
	})
}

// Weighing eight rows while they are resized gives the sums of both steps, for rows of many strips and for short ones.
func TestWeighedAcross(t *testing.T) {
	if !vec.HasAVX2() {
		t.Skip("there is only assembly for it")
	}
	rng := rand.New(rand.NewPCG(1, 58))
	for i := range 96 {
		in := typedImage{Pixel: Pixel{Type: dtype.Type(i % 4)}}
		in.Shape = Shape{8 + rng.IntN([]int{20, 900}[rng.IntN(2)]), 1 + rng.IntN(19), (1 + i/4%2*2) * in.Type.Bytes()}
		in.rows = makeRows(in.Shape)
		for _, row := range in.rows {
			simdtest.Fill(rng, row)
		}
		in = in.withBand(alphaKinds[rng.IntN(len(alphaKinds))].alpha)
		in.rows[0] = append(simdtest.Fenced(t, in.RowBytes(), i%3 == 0)[:0], in.rows[0]...)
		width := 1 + rng.IntN([]int{3, in.Width - 1, 2 * in.Width}[rng.IntN(3)])
		op := fmt.Sprintf("resize:width=%d,height=23,filter=%s", width, filters[rng.IntN(5)])
		stages, err := in.stages(t, op)
		if err != nil {
			t.Fatal(err)
		}
		l := stages[0].Steps[0].Op.(*layered)
		fused, ok := withWeighing(l)
		if !ok {
			t.Fatalf("%s on %v is not fused", op, in.Shape)
		}
		first := l.averages.Steps[0]
		weighed, got, want := makeRows(first.In), makeRows(first.Out), makeRows(first.Out)
		got[0] = simdtest.Fenced(t, first.Out.RowBytes(), false)
		for y, row := range weighed {
			newAlphaMixer(l, simd.Go).Weigh(typed[float32](row), in.rows[y])
		}
		first.Op.Bind(first.In).Apply(want, weighed, Rows{0, in.Height})
		fused.Steps[0].Op.Bind(in.Shape).Apply(got, in.rows, Rows{0, in.Height})
		for _, row := range slices.Concat(got, want) {
			for k, v := range typed[float32](row) {
				typed[float32](row)[k] = vec.OneNaN(v)
			}
		}
		if diff := vectest.Difference(got, want); diff != "" {
			t.Fatalf("%s on %v of %v: %s", op, in.Shape, in.Type, diff)
		}
	}
}

// Filters that leave out tiles of even alpha equal their references.
func TestAlphaTiles(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 59))
	for i, op := range []string{"blur:size=3", "box:size=3", "sharpen", "unsharp:size=3"} {
		in := typedImage{Pixel: Pixel{Type: []dtype.Type{dtype.Uint16, dtype.Uint8}[min(i, 1)]}}
		in.Shape = Shape{1300, 12, 3 * in.Type.Bytes()}
		in.rows = makeRows(in.Shape)
		for _, row := range in.rows {
			simdtest.Fill(rng, row)
		}
		in = in.withBand(func(x, y int) byte { return byte(min(max(90*(x-767+y/6), 0), 255)) })
		stages, err := in.stages(t, op)
		if err == nil {
			err = in.checkSteps(t, stages)
		}
		if err != nil {
			t.Errorf("%s: %v", op, err)
		}
	}
}

// BenchmarkAlpha runs ops on images with each kind of alpha.
func BenchmarkAlpha(b *testing.B) {
	for _, op := range []string{"blur", "blur:size=5", "box", "sharpen", "unsharp", "invert", "thumbnail:fit=1000x1000", "resize:width=50%", "resize:width=25%,filter=area"} {
		for _, kind := range alphaKinds {
			for i := range 8 {
				p := Pixel{Type: dtype.Type(i % 4)}
				b.Run(fmt.Sprintf("%s/%s/%v/%d", op, kind.name, p.Type, 1+i/4*2), func(b *testing.B) {
					in := typedImage{Shape: Shape{6000, 384, (1 + i/4*2) * p.Type.Bytes()}, Pixel: p}
					in.rows = makeRows(in.Shape)
					in = in.withBand(kind.alpha)
					stages, err := in.stages(b, op)
					if err != nil {
						b.Fatal(err)
					}
					pipeline, out := NewPipelineOver(stages[0], func(y int) []byte { return in.rows[y] }), makeRows(stages[0].Out)
					for b.Loop() {
						if err := pipeline.Run(Rows{0, len(out)}, out); err != nil {
							b.Fatal(err)
						}
					}
					b.ReportMetric(float64(b.Elapsed())/float64(b.N*in.Width*in.Height), "ns/px")
				})
			}
		}
	}
}

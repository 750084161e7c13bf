package kernels

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
)

// awkwardImage has noise over the type's range, and mostly zeros in its first rows. Floats include
// vectest.AwkwardFloats. With nodata, single samples and a corner are missing.
func awkwardImage(rng *rand.Rand, s Shape, pixel Pixel) typedImage {
	p := typedImage{s, pixel, vectest.Noisy(rng, vec.Shape(s))}
	missing, hasNodata := pixel.Nodata.In(pixel.Type)
	for y, row := range p.rows {
		for i := range len(row) / p.Type.Bytes() {
			switch {
			case hasNodata && (rng.IntN(9) == 0 && y < 6 || y < 4 && 4*i*p.Type.Bytes() < len(row)):
				p.Type.Set(row, i, missing)
			case y < 3 && rng.IntN(5) > 0:
				p.Type.Set(row, i, math.Copysign(0, rng.Float64()-0.5))
			case p.Type.IsFloat() && rng.IntN(60) == 0:
				typed[uint32](row)[i] = vectest.AwkwardFloats[rng.IntN(len(vectest.AwkwardFloats))]
			case p.Type.IsFloat():
				typed[float32](row)[i] = float32(rng.NormFloat64())
			}
		}
	}
	return p
}

// Operations that compare samples give the bits of their reference on all paths: with NaNs, both zeros,
// missing samples, and pixels that are larger than registers and strips.
func TestOrderBits(t *testing.T) {
	type test struct {
		op    string
		pixel Pixel
		shape Shape // with bands
	}
	var all []test
	for _, op := range []string{
		"median:size=3", "median:size=5", "median:size=7", "median:size=11", "erode:size=3", "dilate:size=3", "erode:size=5", "dilate:size=5",
		"open:size=7", "close:width=9,height=3", "gradient:size=3", "tophat:size=9", "blackhat:width=1,height=5",
		"erode:size=11,shape=ellipse", "tophat:width=15,height=5,shape=ellipse", "gradient:width=19,height=5,shape=cross",
		"erode:width=17,height=1", "dilate:width=1,height=15", "open:width=3,height=35", "gradient:width=15,height=3", "edges", "edges:low=200%,high=300%,l2=true",
	} {
		for kind := range dtype.Float32 + 1 {
			for _, nodata := range []dtype.Nodata{"", "0", dtype.NodataOf(kind.White()), "nan"} {
				for _, s := range []Shape{{75, 37, 1}, {2, 3, 1}, {1700, 7, 1}, {270, 10, 3}, {41, 9, 2}, {43, 8, 3}, {33, 8, 4}, {29, 8, 5}, {25, 8, 7}, {15, 7, 22}, {14, 2, 301}, {9, 1, 1024}} {
					if edges := op[:5] == "edges"; (nodata != "nan" || kind.IsFloat()) && (!edges || s.Channels == 1 && nodata == "") {
						all = append(all, test{op, Pixel{Type: kind, Nodata: nodata}, s})
					}
				}
			}
		}
	}
	defer func(p simd.Path) { vec.Path = p }(vec.Path)
	rng := rand.New(rand.NewPCG(11, 11))
	for _, c := range testsample.Cover(t, all, func(c test) []string {
		if testing.Short() {
			return []string{c.op, fmt.Sprint(c.op[:4], c.pixel.Type), fmt.Sprint(c.shape), string(c.pixel.Nodata)}
		}
		return []string{fmt.Sprint(c.op, c.pixel.Type, c.pixel.Nodata == ""), fmt.Sprint(c.op[:4], c.shape), fmt.Sprint(c.op[:4], c.pixel.Nodata)}
	}) {
		in := awkwardImage(rng, Shape{c.shape.Width, c.shape.Height, c.shape.Channels * c.pixel.Type.Bytes()}, c.pixel)
		stages, err := in.stages(t, c.op)
		if err != nil {
			t.Fatal(err)
		}
		planes := in.planes()
		for _, step := range stages[0].Steps {
			planes = step.Op.Reference(planes)
		}
		want := makeRows(stages[0].Out)
		for y, row := range want {
			for i := range in.Width * len(planes) {
				stages[0].OutPixel.Type.Set(row, i, planes[i%len(planes)].At(y, i/len(planes)))
			}
		}
		for _, vec.Path = range simd.Available() {
			if diff := vectest.Difference(in.through(t, 1+rng.IntN(3), stages...).rows, want); diff != "" {
				t.Errorf("%+v with %v: %s", c, vec.Path, diff)
			}
		}
	}
}

// The rules for NaN, −0 and missing samples, on single rows.
func TestOrderRules(t *testing.T) {
	nan, minus := math.NaN(), math.Copysign(0, -1)
	for _, c := range []struct {
		op       string
		pixel    Pixel
		in, want []float64
	}{
		{"erode", Pixel{Type: dtype.Float32}, []float64{0, 0, minus, 1, 2, nan}, []float64{0, minus, minus, minus, nan, nan}},
		{"dilate", Pixel{Type: dtype.Float32}, []float64{minus, minus, 0, -1, 2, nan}, []float64{minus, 0, 0, 2, nan, nan}},
		{"median", Pixel{Type: dtype.Float32}, []float64{minus, 0, minus, 1, 2, nan}, []float64{minus, minus, 0, 1, nan, nan}},
		{"median", Pixel{Nodata: "9"}, []float64{9, 5, 3, 9, 9, 7}, []float64{9, 3, 3, 9, 9, 7}},
		{"erode", Pixel{Type: dtype.Float32, Nodata: "-9"}, []float64{-9, 5, 3, nan, 7}, []float64{-9, 3, 3, -9, 7}},
		{"gradient", Pixel{Nodata: "0"}, []float64{0, 5, 5, 8, 0}, []float64{0, 1, 3, 3, 0}},
		{"gradient", Pixel{Type: dtype.Int16}, []float64{-30000, 30000}, []float64{32767, 32767}},
	} {
		image := func(values []float64) typedImage {
			p := typedImage{Shape: Shape{len(values), 1, c.pixel.Type.Bytes()}, Pixel: c.pixel}
			p.rows = makeRows(p.Shape)
			for i, v := range values {
				p.Type.Set(p.rows[0], i, v)
			}
			return p
		}
		in := image(c.in)
		stages, err := in.stages(t, c.op)
		if err != nil {
			t.Fatal(err)
		}
		if diff := vectest.Difference(in.through(t, 1, stages...).rows, image(c.want).rows); diff != "" {
			t.Errorf("%s of %v with %+v: %s", c.op, c.in, c.pixel, diff)
		}
	}
}

// Stage.Memory includes the scratch memory for large pixels and windows.
func TestOrderMemory(t *testing.T) {
	testsample.AnyProcessor(t)
	for _, op := range []string{"median:size=7", "median:size=101", "erode:size=101", "tophat:size=101"} {
		for _, pixel := range []Pixel{{}, {Type: dtype.Float32}, {Nodata: "0"}} {
			stages, err := typedImage{Shape: Shape{60, 2, 400 * pixel.Type.Bytes()}, Pixel: pixel}.stages(t, op)
			if err != nil {
				t.Fatal(err)
			}
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			NewPipeline(stages[0], nil)
			runtime.ReadMemStats(&after)
			if used := int64(after.TotalAlloc - before.TotalAlloc); used > stages[0].Memory() {
				t.Errorf("%s with %+v: allocates %d bytes, counts %d", op, pixel, used, stages[0].Memory())
			}
		}
	}
}

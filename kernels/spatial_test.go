package kernels

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/internal/bilateral"
	"halorun/kernels/internal/rank"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
)

// TestLargestSizes checks windows that are much larger than the image.
func TestLargestSizes(t *testing.T) {
	testsample.Slow(t)
	testsample.AnyProcessor(t)
	rng := rand.New(rand.NewPCG(7, 7))
	type window struct {
		op    string
		shape Shape
	}
	var all []window
	for _, op := range []string{
		"box:size=255", "box:size=1023", "median:size=255", "erode:size=255", "dilate:size=255", "open:size=255", "close:size=101",
		"gradient:size=255", "tophat:size=255", "blackhat:size=101", "bilateral:d=63",
	} {
		for _, s := range []Shape{{1, 1, 1}, {1, 1, 3}, {13, 1, 3}, {1, 7, 1}, {2, 2, 3}, {11, 3, 3}} {
			all = append(all, window{op, s})
		}
	}
	for _, w := range testsample.Cover(t, all, func(w window) []string { return []string{w.op, fmt.Sprint(w.shape)} }) {
		rows := vectest.Noisy(rng, vec.Shape(w.shape))
		got, _ := runChain(t, []string{w.op}, rows, w.shape)
		if diff := vectest.Difference(got, reference(t, []string{w.op}, rows, w.shape)); diff != "" {
			t.Errorf("%s on %v: %s", w.op, w.shape, diff)
		}
	}
}

// TestRowsInAnyOrder checks that state kept between calls is used only if the next rows are
// requested.
func TestRowsInAnyOrder(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 8))
	s := Shape{600, 60, 3}
	rows := vectest.Noisy(rng, vec.Shape(s))
	for _, c := range []struct {
		name string
		op   Op
		a    Applier
	}{
		{"box", boxFilter{size: 9}, boxFilter{size: 9}.Bind(s)},
		{"median of 5", medianFilter{size: 5}, medianFilter{size: 5}.Bind(s)},
		{"median", medianFilter{size: 9}, medianFilter{size: 9}.Bind(s)},
		{"tophat", morphologicalDifference{rank.Window{Rectangle: rank.Rectangle{Width: 9, Height: 9}}, nil, []bool{erosion, dilation}, Pixel{}}, nil},
		{"bilateral", &byteBilateral{bilateral.NewByteFilter(3, 75, 75, 3)}, nil},
	} {
		if c.a == nil {
			c.a = c.op.Bind(s)
		}
		apply := func(a Applier, out Rows) [][]byte {
			var src [][]byte
			in := c.op.InRows(out)
			for y := in.Lo; y < in.Hi; y++ {
				src = append(src, rows[c.op.Border().At(y, s.Height)])
			}
			dst := makeRows(Shape{s.Width, out.Len(), s.Channels})
			a.Apply(dst, src, out)
			return dst
		}
		whole := apply(c.op.Bind(s), Rows{0, s.Height})
		for _, out := range []Rows{{0, 1}, {1, 9}, {9, 50}, {3, 4}, {4, 5}, {50, 60}, {0, 60}, {59, 60}} {
			if diff := vectest.Difference(apply(c.a, out), whole[out.Lo:out.Hi]); diff != "" {
				t.Errorf("%s, rows %v: %s", c.name, out, diff)
			}
		}
	}
}

// BenchmarkSpatial applies the operations to an image in memory.
func BenchmarkSpatial(b *testing.B) {
	s := Shape{4096, 512, 3}
	rng := rand.New(rand.NewPCG(9, 9))
	src, dst := makeRows(s), makeRows(s)
	for y, row := range src {
		for i := range row {
			row[i] = byte(88 + 80*((i/270+y/40)%2) + rng.IntN(17))
			dst[y][i] = 1
		}
	}
	for _, op := range []string{
		"box:size=5", "box:size=255", "median:size=3", "median:size=5", "median:size=7", "median:size=9", "median:size=31", "median:size=101",
		"erode:size=3", "erode:size=5", "erode:size=31", "open:size=5", "gradient:size=5", "tophat:size=5", "bilateral",
	} {
		b.Run(op, func(b *testing.B) {
			chain, err := Parse([]string{op})
			if err != nil {
				b.Fatal(err)
			}
			r, err := chain.NewRunner(s, 1)
			if err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(s.Height * s.RowBytes()))
			for b.Loop() {
				if err := r.Run(dst, src); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.N)*float64(s.Width*s.Height)/1e6/b.Elapsed().Seconds(), "Mpx/s")
		})
	}
}

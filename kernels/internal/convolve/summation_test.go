package convolve

import (
	"math"
	"math/rand/v2"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// noiseRows returns one band of noise over the range of a type, or from −1 to 1.
func noiseRows(kind dtype.Type, width, height int) [][]byte {
	rows := vec.NewRows(vec.Shape{Width: width, Height: height, Channels: kind.Bytes()})
	rng := rand.New(rand.NewPCG(uint64(width), 1))
	for _, row := range rows {
		simdtest.Fill(rng, row)
		for i := 0; kind.IsFloat() && i < width; i++ {
			kind.Set(row, i, 2*rng.Float64()-1)
		}
	}
	return rows
}

// The assembly of a summation equals the portable loop, and stays within its rows.
func TestSummationBetweenFences(t *testing.T) {
	defer func(before simd.Path) { vec.Path = before }(vec.Path)
	const most = 200
	fenced := func() []byte { return simdtest.Fenced(t, 8*most, false) }
	in, out := fenced(), fenced()
	for kind := range dtype.Float32 + 1 {
		for _, numbers := range []dtype.Type{dtype.Float32, dtype.Float64} {
			for n := 1; n < most; n++ {
				s := finalSums(kind, numbers, kind, 0.75, float64(n%3), sumSteps(n)&(sumAbs|sumFloor|sumKeeps))
				s.threshold = numberOf(kind.White() / 4)
				s.Add(0, 0, 2.5)
				s.Add(0, 1, -1)
				for i := range n % 5 * vec.OneIf(s.steps&sumKeeps == 0) {
					s.Add(0, i%2, -1)
				}
				s.Grouped().uncached = n%3 > 0
				rows, got := [][]byte{in[len(in)-(n+1)*kind.Bytes():]}, out[len(out)-n*kind.Bytes():]
				copy(rows[0], noiseRows(kind, n+1, 1)[0])
				var want []byte
				for _, vec.Path = range simd.Available() {
					clear(got)
					s.Run(got, nil, rows, 0, n, Upcoming{rows[0], 8})
					if want == nil {
						want = append(want, got...)
					} else if string(got) != string(want) {
						t.Fatalf("%d sums of %v in %v differ with %v", n, kind, numbers, vec.Path)
					}
				}
			}
		}
	}
}

// Some sizes of groups have loops of their own. All equal the portable loop, with each of their steps.
func TestSummationShapes(t *testing.T) {
	defer func(before simd.Path) { vec.Path = before }(vec.Path)
	const n, most = 176, 11
	rows := noiseRows(dtype.Float32, n, most+1)
	dtype.View[float32](rows[0])[5] = -float32(math.NaN())
	for _, row := range rows {
		dtype.View[float32](row)[9] = float32(math.Copysign(0, -1))
	}
	got := vec.Aligned(4 * n)
	for shape := 1; shape < 1<<most; shape++ { // each bit is a summand, and a 1 ends its group
		for _, s := range []*Summation{
			PartialSums(dtype.Float32, dtype.Float32),
			finalSums(dtype.Float32, dtype.Float32, dtype.Float32, 1, 0, 0),
			finalSums(dtype.Float32, dtype.Float32, dtype.Float32, 1, 0, sumAbs),
			finalSums(dtype.Float32, dtype.Float32, dtype.Float32, 0.3, 0, 0),
		} {
			for i, weight := 0, -1.3; shape>>i > 0; i++ {
				s.Add(i, 0, weight)
				weight += float64(shape >> i & 1)
			}
			s.Grouped()
			for _, start := range [][]byte{nil, rows[most]} {
				vec.Path = simd.Go
				s.Run(got, start, rows, 0, n, Upcoming{})
				want := string(got)
				for _, vec.Path = range simd.Available() {
					for _, s.uncached = range []bool{false, true} {
						clear(got)
						s.Run(got, start, rows, 0, n, Upcoming{})
						if string(got) != want {
							t.Fatalf("shape %b with steps %b differs with %v", shape, s.steps, vec.Path)
						}
					}
				}
			}
		}
	}
}

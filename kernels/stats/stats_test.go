package stats

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gonum.org/v1/gonum/stat"

	"halorun/kernels/dtype"
)

func survey(kind dtype.Type, bands int, rows [][]byte) []Band {
	s := New(kind, bands, "7")
	for !s.Done() {
		t := s.NewTally()
		for _, row := range rows {
			s.Count(t, row)
		}
		s.Finish(t)
	}
	return s.Bands()
}

// For every type, the results are those of sorted samples, whatever the order of rows.
func TestEqualsSorting(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for kind := range dtype.Float64 + 1 {
		for _, bands := range []int{1, 40} {
			width, valid := 3000/bands, make([][]float64, bands)
			rows := make([][]byte, 5)
			for y := range rows {
				rows[y] = make([]byte, width*bands*kind.Bytes())
				for i := range width * bands {
					// A wide range, a narrow one far from 0, a constant, and nothing valid.
					v := [...]float64{math.Ldexp(rng.NormFloat64(), rng.IntN(40)), 1e6 + rng.Float64(), -3, 7}[i%bands%4]
					if rng.IntN(20) == 0 && v != 7 {
						v = [...]float64{7, math.NaN(), math.Inf(-1)}[rng.IntN(3)]
					}
					kind.Set(rows[y], i, v)
					if v = kind.At(rows[y], i); v != 7 && v-v == 0 {
						valid[i%bands] = append(valid[i%bands], v)
					}
				}
			}
			got := survey(kind, bands, rows)
			slices.Reverse(rows)
			if other := survey(kind, bands, rows); fmt.Sprint(other) != fmt.Sprint(got) {
				t.Errorf("%v: the order of rows matters", kind)
			}
			for i, b := range got {
				v := valid[i]
				if b.Valid != int64(len(v)) || b.Valid+b.Nodata+b.NaN+b.Infinite != int64(width*len(rows)) || len(v) == 0 && !math.IsNaN(b.Min) {
					t.Fatalf("%v, band %d: %+v, want %d valid samples", kind, i, b, len(v))
				} else if len(v) == 0 {
					continue
				}
				slices.Sort(v)
				mean, deviation := stat.PopMeanStdDev(v, nil)
				want := []float64{v[0], v[len(v)-1], mean, deviation}
				for _, p := range Percents {
					at, share := math.Modf(float64(len(v)-1) * p / 100)
					want = append(want, v[int(at)]+share*(v[int(at)+1]-v[int(at)]))
				}
				if !slices.EqualFunc(append([]float64{b.Min, b.Max, b.Mean, b.Deviation}, b.Percentiles[:]...), want, func(got, want float64) bool {
					return math.Abs(got-want) <= 1e-11*math.Abs(want)
				}) {
					t.Fatalf("%v, band %d: %+v, want %v", kind, i, b, want)
				}
			}
		}
	}
}

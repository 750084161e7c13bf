package resample

import (
	"bytes"
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

func rowsOf(p *Plan, area image.Rectangle) [][]byte {
	rows := make([][]byte, area.Dy())
	for y := range rows {
		rows[y] = make([]byte, area.Dx()*len(p.Bands)*p.Type.Bytes())
	}
	return rows
}

func part(p *Plan, rows [][]byte, area image.Rectangle) (part [][]byte) {
	size := len(p.Bands) * p.Type.Bytes()
	for _, row := range rows[area.Min.Y:area.Max.Y] {
		part = append(part, row[area.Min.X*size:area.Max.X*size])
	}
	return part
}

func addAll(s *Sum, rows [][]byte) {
	for _, row := range rows {
		s.Add(row)
	}
}

func compute(p *Plan, src [][]byte, area image.Rectangle) [][]byte {
	dst := rowsOf(p, area)
	addAll(p.Begin(dst, area), part(p, src, p.Under(area)))
	return dst
}

// randomPlan returns a Plan for a result of about 20×20 pixels, and its source. The sample 3 may be nodata.
func randomPlan(r *rand.Rand) (*Plan, [][]byte) {
	axis := func() Axis {
		step := []float64{1, 0.5, 1. / 3, 2, 3, 0.1 + 4*r.Float64()}[r.IntN(6)]
		a := Axis{Start: []float64{0, -2, 6*r.Float64() - 3}[r.IntN(3)], Step: step, End: 1 + r.IntN(int(25*step))}
		if r.IntN(3) == 0 {
			a.Start, a.Step = a.Start+20*step, -step
		}
		return a
	}
	p := &Plan{Filter: Filter(1 + r.IntN(int(Cubic))), X: axis(), Y: axis(), Type: dtype.Type(r.IntN(10)), Bands: make([]Band, 1+r.IntN(3))}
	for i := range p.Bands {
		p.Bands[i] = []Band{{}, {Nodata: "3"}, {Mask: len(p.Bands)}}[r.IntN(3)]
	}
	src, rarity := rowsOf(p, image.Rect(0, 0, p.X.End, p.Y.End)), 2+r.IntN(100)
	for _, row := range src {
		for i := range len(row) / p.Type.Bytes() {
			p.Type.Set(row, i, float64(4+r.IntN(100)))
			if r.IntN(rarity) == 0 {
				p.Type.Set(row, i, []float64{0, 3, math.NaN()}[r.IntN(3)])
			}
		}
	}
	return p, src
}

func TestAreasAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range 1000 {
		p, src := randomPlan(r)
		all, cell := image.Rect(0, 0, 20, 20), image.Rect(r.IntN(9), r.IntN(9), r.IntN(30), r.IntN(30))
		whole, area := compute(p, src, all), image.Rect(r.IntN(21), r.IntN(21), r.IntN(21), r.IntN(21))
		if !slices.EqualFunc(compute(p, src, area), part(p, whole, area), bytes.Equal) {
			t.Fatalf("%+v: %v differs from the whole", p, area)
		}
		at := image.Pt(r.IntN(20), r.IntN(20))
		if needs := p.Under(image.Rect(at.X, at.Y, at.X+1, at.Y+1)).Overlaps(cell); needs != at.In(p.Touching(all, cell)) {
			t.Fatalf("%+v: pixel %v needs %v: %v", p, at, cell, needs)
		}
	}
}

// direct returns a sample of the result by the definition of Area and WarpLinear, or NaN if it is missing.
func direct(p *Plan, src [][]byte, at image.Point, band int) float64 {
	n, b := len(p.Bands), p.Bands[band]
	share := func(x, y int) float64 {
		v := p.Type.At(src[y], x*n+band)
		if v != v || b.Nodata != "" && v == 3 {
			return 0
		} else if b.Mask == 0 {
			return 1
		}
		mask := p.Type.At(src[y], x*n+b.Mask-1)
		if !(mask > 0) {
			return 0
		} else if p.Filter == Area || b.Mask-1 == band {
			return 1
		}
		return min(1, mask/p.Type.White())
	}
	x, y := p.axes()
	under := p.Under(image.Rect(at.X, at.Y, at.X+1, at.Y+1))
	if under.Empty() || p.Filter == WarpLinear && share(int(x.centre(at.X)), int(y.centre(at.Y))) == 0 {
		return math.NaN()
	}
	var sum, total float64
	for row := under.Min.Y; row < under.Max.Y; row++ {
		for col := under.Min.X; col < under.Max.X; col++ {
			w := share(col, row) * x.weight(at.X, col, under.Min.X, under.Max.X) * y.weight(at.Y, row, under.Min.Y, under.Max.Y)
			if w > 0 {
				sum, total = sum+w*p.Type.At(src[row], col*n+band), total+w
			}
		}
	}
	return sum / total
}

// The other filters are compared with GDAL by the tests of VRTs.
func TestSeparableEqualsDirect(t *testing.T) {
	r := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range 300 {
		p, src := randomPlan(r)
		p.Filter = []Filter{Area, WarpLinear}[r.IntN(2)]
		n := len(p.Bands)
		for y, row := range compute(p, src, image.Rect(0, 0, 20, 20)) {
			for i := range 20 * n {
				got, want, b := p.Type.At(row, i), direct(p, src, image.Pt(i/n, y), i%n), p.band(i%n)
				limit := map[bool]float64{true: 1e-4, false: 0.5001}[p.Type.IsFloat()]
				if want != want {
					want, limit = b.missing, 0
				} else if p.Type.Nearest(want) == b.nodata || math.Abs(want-b.nodata) < limit {
					limit += 1
				}
				if !(math.Abs(got-want) <= limit) && (got == got || want == want) {
					t.Fatalf("%+v: sample %d of row %d is %v, want %v", p, i, y, got, want)
				}
			}
		}
	}
}

func BenchmarkCompute(b *testing.B) {
	for name, p := range map[string]Plan{
		"linear×2": {Filter: Linear, X: Axis{Step: 0.5}}, "cubic×6": {Filter: Cubic, X: Axis{Step: 1. / 6}}, "area÷2": {Filter: Area, X: Axis{Step: 2}},
	} {
		p.X.End = 2048
		p.Y, p.Type, p.Bands = p.X, dtype.Uint16, []Band{{Nodata: "1"}}
		area := image.Rect(0, 0, 1024, 256)
		src, dst := rowsOf(&p, p.Under(area)), rowsOf(&p, area)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(dst) * len(dst[0])))
			for b.Loop() {
				addAll(p.Begin(dst, area), src)
			}
		})
	}
}

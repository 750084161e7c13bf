package pyramid

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/dtype"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// reduction is a level and the way in which the next one is made.
type reduction struct {
	Samples
	filter   Filter
	rounding Rounding
	from     Size
	rows     [][]byte
}

func (r reduction) String() string {
	return fmt.Sprintf("%+v %s, rounding %d, %v", r.Samples, r.filter, r.rounding, r.from)
}

func drawReduction(t *rapid.T, types, width, height int) reduction {
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	r := reduction{
		Samples:  Samples{Type: dtype.Type(max(0, rng.IntN(types+2)-2)), Channels: []int{1, 1, 2, 3, 4, 4, 5, 8, 11}[rng.IntN(9)]},
		filter:   []Filter{Average, Average, Average, Nearest, Mode}[rng.IntN(5)],
		rounding: Rounding(rng.IntN(2)),
		from:     Size{1 + rng.IntN(width), 1 + rng.IntN(height)},
	}
	r.Alpha = r.Channels > 1 && rng.IntN(3) == 0
	least, most := r.Type.Range()
	usual := []float64{0, 1, 2, 3, least, most, math.NaN()}
	if rng.IntN(2) == 0 {
		r.Nodata = dtype.NodataOf(usual[rng.IntN(len(usual))])
	}
	noise, plain := rng.Float64()*1.5, r.Type == dtype.Uint8 && rng.IntN(2) == 0
	for range r.from.Height {
		row := simdtest.Fill(rng, make([]byte, r.from.Width*r.PixelBytes()))
		for i := range r.from.Width * r.Channels {
			switch {
			case r.Type.IsFloat() && r.Alpha && i%r.Channels == r.Channels-1:
				r.Type.Set(row, i, []float64{0, 1, rng.Float64(), -1, math.NaN()}[rng.IntN(5)])
			case rng.Float64() > noise:
				r.Type.Set(row, i, usual[rng.IntN(len(usual))])
			case r.Type.IsFloat():
				r.Type.Set(row, i, rng.NormFloat64()*1000)
			}
		}
		if plain { // long runs in which all samples count alike
			for i, v := range row {
				row[i] = v | 4
				if r.Alpha && i%r.Channels == r.Channels-1 && rng.IntN(3000) > 0 {
					row[i] = 255
				}
			}
		}
		r.rows = append(r.rows, row)
	}
	return r
}

func (r reduction) stretchesBytes() bool {
	return r.Type == dtype.Uint8 && r.rounding == Down && (r.from.Width|r.from.Height)%2 == 1
}

// run reduces all rows, with place for each row that is read or written.
func (r reduction) run(place func(i int, row []byte) []byte) (rows [][]byte) {
	red := NewReducer(r.Samples, r.filter, r.rounding, r.from)
	for y := range r.rounding.Half(r.from.Height) {
		s := r.rounding.Sources(Span{Lo: y, Hi: y + 1}, r.from.Height)
		var src [][]byte
		for i, row := range r.rows[s.Lo:s.Hi] {
			src = append(src, place(i, row))
		}
		dst := place(3, make([]byte, r.rounding.Half(r.from.Width)*r.PixelBytes()))
		red.Row(dst, y, src)
		rows = append(rows, slices.Clone(dst))
	}
	return rows
}

func inPlace(_ int, row []byte) []byte { return row }

// covered returns how much of pixel j lies under pixel i of the next level, in an arbitrary unit.
func covered(r Rounding, side, i, j int) int {
	small, large := r.Half(side), side
	if r == Up {
		small, large = 1, 2
	}
	return Span{Lo: i * large, Hi: (i + 1) * large}.Intersect(Span{Lo: j * small, Hi: (j + 1) * small}).Len()
}

// exact returns a finite sample with all its bits.
func exact(t dtype.Type, row []byte, i int) *big.Rat {
	switch t {
	case dtype.Uint64:
		return new(big.Rat).SetUint64(dtype.View[uint64](row)[i])
	case dtype.Int64:
		return new(big.Rat).SetInt64(dtype.View[int64](row)[i])
	}
	return new(big.Rat).SetFloat64(t.At(row, i))
}

// check compares one sample with its definition.
func (r reduction) check(t *rapid.T, result []byte, x, y, c int) {
	size, at := r.Type.Bytes(), x*r.Channels+c
	bits := func(row []byte, i int) string { return string(row[i*size:][:size]) }
	got := r.Type.At(result, at)
	fail := func(want any) { t.Fatalf("%v: sample %d of (%d, %d) is %v, want %v", r, c, x, y, got, want) }
	if r.filter == Nearest {
		centre := func(side, i int) int { // the first of two
			if r.rounding == Up {
				return 2 * i
			}
			return ((2*i+1)*side - 1) / (2 * r.rounding.Half(side))
		}
		if row, i := r.rows[centre(r.from.Height, y)], centre(r.from.Width, x)*r.Channels+c; bits(row, i) != bits(result, at) {
			fail(r.Type.At(row, i))
		}
		return
	}
	nodata, has := r.Nodata.In(r.Type)
	empty := make([]byte, 8)
	if has {
		r.Type.Set(empty, 0, nodata)
	} else {
		r.Type.Set(empty, 0, math.NaN())
	}
	isAlpha := r.Alpha && c == r.Channels-1
	missing := func(row []byte, i int) bool {
		v := r.Type.At(row, i)
		return v != v || has && !isAlpha && (bits(row, i) == bits(empty, 0) || v == 0 && nodata == 0)
	}
	sum, total, infinite, largest := new(big.Rat), new(big.Rat), 0.0, 0.0
	counts, mode := map[string]int{}, ""
	for j, row := range r.rows {
		for i := range r.from.Width {
			w := big.NewRat(int64(covered(r.rounding, r.from.Height, y, j)*covered(r.rounding, r.from.Width, x, i)), 1)
			k, alpha := i*r.Channels+c, (i+1)*r.Channels-1
			if w.Sign() == 0 || missing(row, k) || r.Alpha && !isAlpha && !(r.Type.At(row, alpha) > 0) {
				continue
			}
			if r.Alpha && !isAlpha {
				w.Mul(w, exact(r.Type, row, alpha))
			}
			counts[bits(row, k)]++
			if counts[bits(row, k)] > counts[mode] {
				mode = bits(row, k)
			}
			total.Add(total, w)
			if v := r.Type.At(row, k); math.IsInf(v, 0) {
				infinite += v
			} else {
				sum.Add(sum, w.Mul(w, exact(r.Type, row, k)))
				largest = max(largest, math.Abs(v))
			}
		}
	}
	switch {
	case total.Sign() == 0 || r.filter == Average && infinite != infinite:
		if bits(result, at) != bits(empty, 0) {
			fail("nodata")
		}
	case r.filter == Mode:
		if bits(result, at) != mode {
			fail([]byte(mode))
		}
	case missing(result, at):
		fail("a valid sample")
	case infinite != 0:
		if got != infinite {
			fail(infinite)
		}
	default:
		want, _ := sum.Quo(sum, total).Float64()
		bound := largest * 1e-15
		switch {
		case r.Type == dtype.Float32:
			bound += math.Abs(want)*1e-7 + 1e-37
		case r.Type == dtype.Float64:
			bound += 1e-307
		case size >= 4:
			bound += 0.5
		case r.stretchesBytes():
			bound = 0.525
		default:
			want = math.Floor(want + 0.5)
		}
		if has && !isAlpha && math.Abs(want-nodata) <= bound { // the result has moved away from nodata
			bound = 2*bound + 1
		}
		if math.Abs(got-want) > bound {
			fail(want)
		}
	}
}

func TestReducerEqualsDefinition(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for range 5 {
			r := drawReduction(t, len(boxFilters), 11, 7)
			for y, row := range r.run(inPlace) {
				for i := range len(row) / r.Type.Bytes() {
					r.check(t, row, i/r.Channels, y, i%r.Channels)
				}
			}
		}
	})
}

// The filter for wide types has no parts and no vectors, so it also checks the joints of the averager's parts.
func TestAllPathsAverageAlike(t *testing.T) {
	defer func(p simd.Path) { path = p }(path)
	const room = 1 << 17
	var fenced [4][]byte
	for i := range fenced {
		fenced[i] = simdtest.Fenced(t, room, false)
	}
	atFence := func(i int, row []byte) []byte { return append(fenced[i][room-len(row):][:0], row...) }
	rapid.Check(t, func(t *rapid.T) {
		for _, width := range []int{20, 40, 80, 2000} {
			r := drawReduction(t, int(dtype.Float32)+1, width, 5)
			r.filter, path = Average, simd.Go
			want := r.run(inPlace)
			for _, path = range simd.Available() {
				if !slices.EqualFunc(r.run(atFence), want, bytes.Equal) {
					t.Fatalf("%v: %v differs from Go", r, path)
				}
			}
			if !r.Type.IsFloat() {
				got := make([]byte, len(want[0]))
				boxFilters[r.Type](r.Samples, Average, newAxis(r.rounding, r.from.Width))(got, r.rows, newAxis(r.rounding, r.from.Height).cover(0), onePlane)
				if !slices.EqualFunc(got, want[0], func(a, b byte) bool { return a == b || r.stretchesBytes() && (a == b+1 || b == a+1) }) {
					t.Fatalf("%v: the two averages differ", r)
				}
			}
		}
	})
}

func TestFlatStaysFlat(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := drawReduction(t, len(boxFilters), 60, 9)
		r.Alpha, r.Nodata = false, ""
		value := slices.Clone(r.rows[0][:r.Type.Bytes()])
		if v := r.Type.At(value, 0); v != v {
			return
		}
		for y, row := range r.rows {
			r.rows[y] = bytes.Repeat(value, len(row)/len(value))
		}
		for _, row := range r.run(inPlace) {
			if !bytes.Equal(row, r.rows[0][:len(row)]) {
				t.Fatalf("%v: % x became % x", r, value, row)
			}
		}
	})
}

func BenchmarkReducer(b *testing.B) {
	for _, c := range []struct {
		Filter
		Samples
	}{
		{Average, Samples{Channels: 1}}, {Average, Samples{Channels: 3}}, {Average, Samples{Channels: 4, Alpha: true}},
		{Average, Samples{Channels: 3, Nodata: "0"}}, {Average, Samples{Type: dtype.Uint16, Channels: 1}},
		{Average, Samples{Type: dtype.Int16, Channels: 3, Nodata: "0"}}, {Average, Samples{Type: dtype.Float32, Channels: 1}},
		{Average, Samples{Type: dtype.Float64, Channels: 1}}, {Nearest, Samples{Channels: 1}}, {Mode, Samples{Channels: 1}},
	} {
		for _, side := range []int{20000, 20001} {
			b.Run(fmt.Sprint(c, side), func(b *testing.B) {
				red, row := NewReducer(c.Samples, c.Filter, Down, Size{side, side}), make([]byte, side*c.PixelBytes())
				for i := range side * c.Channels {
					c.Type.Set(row, i, 255)
				}
				src, dst := [][]byte{row, slices.Clone(row), slices.Clone(row)}, make([]byte, len(row))
				b.SetBytes(int64(2 * len(row)))
				for b.Loop() {
					red.Row(dst, 7, src[:2+side%2])
				}
			})
		}
	}
}

// Few draws of TestAllPathsAverageAlike have plain unsigned samples, which are all that NEON serves.
func TestUsualSamplesBetweenFences(t *testing.T) {
	defer func(p simd.Path) { path = p }(path)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range 8 * 70 {
		r := reduction{filter: Average, rounding: []Rounding{Down, Up}[rng.IntN(2)]}
		r.Type, r.Channels = []dtype.Type{dtype.Uint8, dtype.Uint16}[i%2], 1+i/2%4
		r.from.Width, r.from.Height = 2+i/8, 2+rng.IntN(2)
		for range r.from.Height {
			r.rows = append(r.rows, simdtest.Fill(rng, make([]byte, r.from.Width*r.PixelBytes())))
		}
		atFence := func(_ int, row []byte) []byte {
			return append(simdtest.Fenced(t, len(row), rng.IntN(4) == 0)[:0], row...)
		}

		path = simd.Go
		want := r.run(inPlace)
		path, _ = simd.Chosen()
		if !slices.EqualFunc(r.run(atFence), want, bytes.Equal) {
			t.Fatalf("%v: %v differs from Go", r, path)
		}
	}
}

package resize

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

// TestDownCode compares the routines that mix rows with the portable code, for rows of any length.
// Memory next to all rows is inaccessible.
func TestDownCode(t *testing.T) { vectest.EachVectorPath(t, downCodeIsPortable) }

func downCodeIsPortable(t *testing.T, by simd.Path) {
	rng := rand.New(rand.NewPCG(1, 8))
	routines := downCodes[by]
	for n := routines.vector; n < 3*routines.vector; n += 1 + rng.IntN(5) {
		in, count := 20, rng.IntN(9)+1
		rows := func(size int, fill func(row []byte)) (rows [][]byte) {
			for range count + 1 {
				row := simdtest.Fenced(t, n*size, rng.IntN(2) == 0)
				fill(row)
				rows = append(rows, row)
			}
			return rows
		}
		// Filter linear has two weights, cubic four, and the others any number.
		axisOf := func(count int, weight func() float32) *Axis {
			a := NewAxis(in, 1)
			for range count {
				a.Weights = append(a.Weights, weight())
			}
			a.First, a.Ends = append(a.First, 0), append(a.Ends, count)
			return a
		}
		fraction := func() float32 { return rng.Float32() * 2 / float32(count) }
		sums := func(row []byte) {
			for i := range dtype.View[int32](row) {
				dtype.View[int32](row)[i] = rng.Int32N(1<<19) - 1<<10
			}
		}
		floats := func(row []byte) {
			for i := range dtype.View[float32](row) {
				dtype.View[float32](row)[i] = rng.Float32() * 300
			}
		}
		shorts := func(row []byte) {
			for i := range dtype.View[int16](row) {
				dtype.View[int16](row)[i] = int16(rng.IntN(255 * 128))
			}
		}
		samples := func(row []byte) { simdtest.Fill(rng, row) }
		kind := n % 4
		var d *Vertical
		var src [][]byte
		switch kind {
		case 0:
			count = 2
			part := rng.Float32()
			d, src = LinearVertical(axisOf(count, func() float32 { part = 1 - part; return part }), 1), rows(2, shorts)
		case 1:
			d, src = WholeVertical(axisOf(count, fraction), 1), rows(4, sums)
		case 2:
			d, src = FloatVertical[uint8](axisOf(count, fraction), 1, SumOrder{}), rows(4, floats)
		case 3:
			d, src = SincVertical(axisOf(count, func() float32 { return float32(math.Round(float64(fraction()-0.1) * (1 << sincBits))) }), 1), rows(1, samples)
		}
		got, want := simdtest.Fenced(t, n, rng.IntN(2) == 0), make([]byte, n)
		d.routines = routines
		d.mix(got, slices.Clone(src)[:count], 0)
		d.routines = downCode{}
		d.mix(want, src[:count], 0)
		if !bytes.Equal(got, want) {
			t.Fatalf("kind %d, %d rows of %d samples: %v, want %v", kind, count, n, got, want)
		}
	}
}

// TestRowTable compares the routines that compute rows with the portable code, for larger and
// smaller results. Memory next to all rows is inaccessible.
func TestRowTable(t *testing.T) {
	vectest.EachVectorPath(t, rowTableIsPortable)
}

func rowTableIsPortable(t *testing.T, by simd.Path) {
	rng := rand.New(rand.NewPCG(1, 9))
	codes, condensed, direct := rowCodes[by], 0, 0
	for range 600 {
		in, bands := 1+rng.IntN(200), 1+rng.IntN(4)
		out := 1 + rng.IntN(max(1, in*2))
		if rng.IntN(2) == 0 {
			in, bands = 3*in, []int{1, 1, 1, 2, 3, 4, 5, 13}[rng.IntN(8)]
			out = 1 + in/(1+rng.IntN(30))
		}
		cubic, lanczos, linear := CubicAxis(ScalingOf(in, out)), SincAxis(ScalingOf(in, out), FixedSinc), LinearAxis(ScalingOf(in, out), true)
		cells := CellAxis(ScalingOf(in, max(1, min(in, out))))
		whole, split, halves := cubic.fixed(ElevenBits), lanczos.fixed(wholeSinc), linear.fixed(ElevenBits)
		columns := LeftSamples(ScalingOf(in, out))
		copied := windows{taps: 1, first: make([]int32, out), weights: make([]int32, out)}
		var offsets []int32
		for i, column := range columns {
			copied.first[i] = int32(column)
			offsets = append(offsets, int32(column*bands))
		}
		for _, c := range []struct {
			name string
			code rowCode
			w    windows
			row  func(dst, src []byte)
		}{
			{"linear", codes.linear, halves, func(dst, src []byte) { halves.linear(dtype.View[int16](dst), src, bands) }},
			{"whole", codes.whole, whole, func(dst, src []byte) { addUpWhole(dtype.View[int32](dst), src, whole, bands) }},
			{"exact", codes.exact, whole, func(dst, src []byte) { addUpWhole(dtype.View[float32](dst), src, whole, bands) }},
			{"floats", codes.floats, cells.fixed(bitsOf), func(dst, src []byte) { floatSums(dtype.View[float32](dst), src, cells, bands, vec.Span{Hi: cells.Out}) }},
			{"means", codes.means, split, func(dst, src []byte) { split.means(dst, src, bands) }},
			{"copies", codes.copies, copied, func(dst, src []byte) { copyPixels(dst, src, offsets, bands, 0) }},
		} {
			table := newRowTable(c.code, c.w, in, bands)
			if c.name == "means" {
				table = newMeanTable(by, c.w, in, bands)
			}
			if table == nil {
				continue
			}
			if table.copies == nil {
				direct++
			} else {
				condensed++
			}
			n := len(c.w.first) * bands * c.code.kind.bytes
			src, got, want := fencedRows(t, rng, in*bands), fencedRows(t, rng, n), vec.Aligned(n)
			table.compute(got, src, 0, nil, make([]byte, groupRows*table.condensed))
			for y := range got {
				c.row(want, src[y])
				if !bytes.Equal(got[y], want) {
					t.Fatalf("%s, %d to %d pixels of %d, row %d: %v, want %v", c.name, in, len(c.w.first), bands, y, got[y], want)
				}
			}
		}
	}
	if direct < 100 || condensed < 100 {
		t.Errorf("only %d rows were computed directly and %d condensed", direct, condensed)
	}
}

// fencedRows returns a full group of random rows, and one more. Only the last two are fenced,
// since a process may have only so many mappings.
func fencedRows(t *testing.T, rng *rand.Rand, size int) (rows [][]byte) {
	for range groupRows - 1 {
		rows = append(rows, simdtest.Fill(rng, vec.Aligned(size)))
	}
	for range 2 {
		rows = append(rows, simdtest.Fill(rng, simdtest.Fenced(t, size, rng.IntN(2) == 0)))
	}
	return rows
}

// TestFloatRow compares the routines for rows of larger samples with the portable code. Memory next to all
// rows is inaccessible.
func TestFloatRow(t *testing.T) {
	for _, check := range []func(*testing.T, simd.Path){floatRowIsPortable[uint16], floatRowIsPortable[int16], floatRowIsPortable[float32]} {
		vectest.EachVectorPath(t, check)
	}
}

func floatRowIsPortable[T dtype.Number](t *testing.T, by simd.Path) {
	rng := rand.New(rand.NewPCG(1, 10))
	same := func(a, b float32) bool { return a == b || a != a && b != b } // a NaN spreads only as far as weights reach
	for i := range 500 {
		in, bands := 1+rng.IntN(300), 1+rng.IntN(4+i%2*7)
		out := 1 + rng.IntN(2*in)/(1+i%3*2)
		a := [...]*Axis{CubicAxis(ScalingOf(in, out)), SincAxis(ScalingOf(in, out), PlainSinc), LinearAxis(ScalingOf(in, out), true), CellAxis(ScalingOf(in, min(in, out)))}[rng.IntN(4)]
		src, got, want := fencedRows(t, rng, vec.SizeOf[T]()*in*bands), fencedRows(t, rng, 4*a.Out*bands), make([]float32, a.Out*bands)
		row, cut := newFloatRow[T](by, a, bands), rng.IntN(a.Out)
		row.part(vec.Span{Hi: cut}).compute(got, src, 0, nil)
		row.part(vec.Span{Lo: cut, Hi: a.Out}).compute(got, src, 0, nil)
		for y := range got {
			floatSums(want, dtype.View[T](src[y]), a, bands, vec.Span{Hi: a.Out})
			if !slices.EqualFunc(dtype.View[float32](got[y]), want, same) {
				t.Fatalf("%d to %d pixels of %d, row %d: %v, want %v", in, a.Out, bands, y, dtype.View[float32](got[y]), want)
			}
		}
	}
}

// Both passes of lanczos3 equal the portable code on the chosen path, between fences.
func TestSincPasses(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 11))
	fenced := func(n int) []byte { return simdtest.Fill(rng, simdtest.Fenced(t, n, rng.IntN(2) == 0)) }
	for in := 1; in <= 130; in++ {
		a := SincAxis(ScalingOf(in, 1+rng.IntN(2*in)/(1+in%3*2)), FixedSinc)
		for bands := 1; bands <= 5; bands++ {
			src := fenced(in * bands)
			got, want := fenced(a.Out*bands), fenced(a.Out*bands)
			SincHorizontal(a, bands).NewApplier().Apply([][]byte{got}, [][]byte{src}, vec.Span{Hi: 1})
			a.fixed(wholeSinc).means(want, src, bands)
			if !bytes.Equal(got, want) {
				t.Fatalf("%d to %d pixels of %d: %v, want %v", in, a.Out, bands, got, want)
			}
		}

		y := rng.IntN(a.Out)
		_, weights := a.Of(y)
		var whole []int32
		rows := [][]byte{fenced(in)} // mix needs a spare row
		for _, w := range weights {
			whole, rows = append(whole, wholeSinc(w)), append(rows, fenced(in))
		}
		got, want := fenced(in), fenced(in)
		SincVertical(a, 1).mix(got, rows[:len(whole)], y)
		mixWhole[uint8](want, rows[:len(whole)], whole)
		if !bytes.Equal(got, want) {
			t.Fatalf("%d rows of %d samples: %v, want %v", len(whole), in, got, want)
		}
	}
}

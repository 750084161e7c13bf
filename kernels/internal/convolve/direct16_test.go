package convolve

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/kernels/internal/vec"
	"halorun/kernels/simd/simdtest"
)

// TestSmallFinish checks that each lane gives the same result as a single sample.
func TestSmallFinish(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	for _, abs := range []bool{false, true} {
		s := &direct16{Finish: Finish{Abs: abs}}
		for range 20000 {
			const most = math.MaxInt16
			var plus, minus uint64
			var want [4]byte
			for lane := range want {
				p, m := rng.IntN(most+1), rng.IntN(most+1)
				if rng.IntN(2) == 0 {
					m = max(0, min(p+rng.IntN(600)-300, most))
				}
				plus, minus = plus|uint64(p)<<(16*lane), minus|uint64(m)<<(16*lane)
				want[lane] = s.of(int32(p - m))
			}
			got := s.lanes(plus, minus)
			for lane, w := range want {
				if byte(got>>(16*lane)) != w {
					t.Fatalf("abs %t, lane %d of %x − %x: %x, want %x", abs, lane, plus, minus, got, w)
				}
			}
		}
	}
}

// TestTaps checks signed weights for rows of any length and alignment, with the largest possible
// sums. Memory after the end of each row is inaccessible.
func TestTaps(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 4))
	const most = 300
	var rows [3][]byte
	for i := range rows {
		rows[i] = simdtest.Fenced(t, most, false)
	}
	whole := simdtest.Fenced(t, most, false)
	for n := 64; n < most-8; n++ {
		count := rng.IntN(10) + 1
		var taps []tap
		left := map[bool]int{false: 127, true: 127}
		f := Finish{Abs: n%2 == 0, Delta: rng.IntN(401) - 200}
		for range count {
			negative := rng.IntN(2) == 0
			w := rng.IntN(left[negative] + 1)
			left[negative] -= w
			if negative {
				w = -w
			}
			taps = append(taps, tap{rng.IntN(len(rows)), rng.IntN(3) - 1, w})
		}
		skip := rng.IntN(4)
		lo := most - skip - 1 - n // the assembly reads one sample beyond the last
		for _, row := range rows {
			for i := range row {
				row[i] = byte(rng.IntN(256))
				if n%3 == 0 {
					row[i] = byte(-rng.IntN(2))
				}
			}
		}
		for i := range whole {
			whole[i] = 0xa5
		}
		out := whole[most-skip-n:][:n]
		s := newDirect16(slices.Clone(taps), f)
		if !s.row(out, rows[:], lo, 1) {
			if vec.HasAVX2() {
				t.Fatalf("%d samples are not computed by %v", n, vec.Path)
			}
			return
		}
		for i, got := range out {
			sum := 0
			for _, tap := range taps {
				sum += tap.weight * int(rows[tap.row][lo+i+tap.right])
			}
			if want := f.of(int32(sum)); got != want {
				t.Fatalf("%d samples, taps %v, sample %d: %d, want %d", n, taps, i, got, want)
			}
		}
		if slices.ContainsFunc(whole[:most-skip-n], func(b byte) bool { return b != 0xa5 }) ||
			slices.ContainsFunc(whole[most-skip:], func(b byte) bool { return b != 0xa5 }) {
			t.Fatalf("%d samples: writes outside the row", n)
		}
	}
}

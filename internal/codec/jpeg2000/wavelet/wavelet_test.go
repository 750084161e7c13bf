package wavelet

import (
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/simd/simdtest"
)

// plainLine is 1D_SR of F.3.6 for a line that starts at the coordinate first.
func plainLine[T Sample](line []T, first int) {
	n := len(line)
	if n == 1 {
		line[0] /= T(1 + first&1)
		return
	}
	step := func(parity int, change func(sum T) T) {
		for i := (first + parity) & 1; i < n; i += 2 {
			line[i] += change(line[max(i-1, 1-i)] + line[min(i+1, 2*n-3-i)])
		}
	}
	_, exact := any(line).([]int32)
	if exact {
		step(0, func(sum T) T { return T(-((int32(sum) + 2) >> 2)) })
		step(1, func(sum T) T { return T(int32(sum) >> 1) })
		return
	}
	for i := range line {
		line[i] = T(float32(float32(line[i]) * factors[(first+i)&1]))
	}
	for i, weight := range factors[2:] {
		step(i, func(sum T) T { return T(-float32(float32(sum) * weight)) })
	}
}

func newPlane[T Sample](r image.Rectangle) Plane[T] {
	return Plane[T]{make([]T, r.Dx()*r.Dy()), r.Dx(), r}
}

func (p *Plane[T]) at(x, y int) *T { return &p.row(y, x, x+1)[0] }

func checkWindow[T Sample](t *testing.T, rng *rand.Rand, scratch *Scratch[T]) {
	size := func() int { return 1 + rng.IntN(1<<rng.IntN(8)) }
	r := image.Rect(0, 0, size(), size()).Add(image.Pt(rng.IntN(9), rng.IntN(9)))
	window := r
	if rng.IntN(3) > 0 {
		window.Min = r.Min.Add(image.Pt(rng.IntN(r.Dx()), rng.IntN(r.Dy())))
		window.Max = window.Min.Add(image.Pt(1+rng.IntN(window.Dx()), 1+rng.IntN(window.Dy())))
	}
	var bands [4]Plane[T]
	for i, part := range Needs[T](window, r) {
		bands[i] = newPlane[T](part)
	}
	want := newPlane[T](r)
	for y := r.Min.Y; y < r.Max.Y; y++ {
		for x := r.Min.X; x < r.Max.X; x++ {
			*want.at(x, y) = T(rng.IntN(1<<16)-1<<15) / 3
			band := &bands[y&1*2+x&1]
			if image.Pt(x/2, y/2).In(band.Rect) {
				*band.at(x/2, y/2) = *want.at(x, y)
			}
		}
		plainLine(want.row(y, r.Min.X, r.Max.X), r.Min.X)
	}
	got := newPlane[T](window)
	Inverse(got, r, bands, scratch)
	column := make([]T, r.Dy())
	for x := window.Min.X; x < window.Max.X; x++ {
		for i := range column {
			column[i] = *want.at(x, r.Min.Y+i)
		}
		plainLine(column, r.Min.Y)
		for y := window.Min.Y; y < window.Max.Y; y++ {
			if *got.at(x, y) != column[y-r.Min.Y] {
				t.Fatalf("%T, %v of %v: (%d, %d) is %v, want %v", column, window, r, x, y, *got.at(x, y), column[y-r.Min.Y])
			}
		}
	}
}

func TestWindowsEqualTheWholeTransform(t *testing.T) {
	rounds, rng := testsample.Rounds(t, 1000)
	var ints Scratch[int32]
	var floats Scratch[float32]
	best := useAVX2
	defer func() { useAVX2 = best }()
	for round := range rounds {
		useAVX2 = best && round%2 == 0
		checkWindow(t, rng, &ints)
		checkWindow(t, rng, &floats)
	}
}

func TestAssemblyEqualsGo(t *testing.T) {
	best := useAVX2
	defer func() { useAVX2 = best }()
	for n := 1; n < 36; n++ {
		var ints [3][]int32
		var floats [3][]float32
		for i := range 3 {
			ints[i] = unsafe.Slice((*int32)(unsafe.Pointer(&simdtest.Fenced(t, 4*n, n%2 == 1)[0])), n)
			floats[i] = unsafe.Slice((*float32)(unsafe.Pointer(&simdtest.Fenced(t, 4*n, n%2 == 1)[0])), n)
		}
		for name, run := range map[string]func(){
			"RCT":   func() { InverseRCT(ints[0], ints[1], ints[2]) },
			"ICT":   func() { InverseICT(floats[0], floats[1], floats[2]) },
			"shift": func() { Shift(ints[0], ints[1], 1+n%16, n%3 == 0) },
			"round": func() { Round(ints[0], floats[0], 1+n%16, n%3 == 0) },
		} {
			var results [2][]float64
			for path, vectors := range []bool{false, best} {
				rng := rand.New(rand.NewPCG(uint64(n), 54))
				for i := range 3 * n {
					ints[i/n][i%n] = int32(rng.Uint32()) >> rng.IntN(32)
					floats[i/n][i%n] = float32(ints[i/n][i%n]) / 4
				}
				useAVX2 = vectors
				run()
				for i := range 3 * n {
					results[path] = append(results[path], float64(ints[i/n][i%n]), float64(floats[i/n][i%n]))
				}
			}
			if !slices.Equal(results[0], results[1]) {
				t.Fatalf("%s of %d samples: got %v, want %v", name, n, results[1], results[0])
			}
		}
	}
}

func TestRound(t *testing.T) {
	inf := float32(math.Inf(1))
	src := []float32{0.5, 1.5, -0.5, 127.6, -1e20, inf, -inf, float32(math.NaN())}
	want := []int32{128, 130, 128, 255, 0, 255, 0, 0}
	for _, from := range []int{0, 1} { // seven samples are too few for the assembly
		got := make([]int32, len(src)-from)
		Round(got, src[from:], 8, false)
		if !slices.Equal(got, want[from:]) {
			t.Errorf("got %v, want %v", got, want[from:])
		}
	}
}

func TestScatter(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 54))
	for size := 1; size <= 2; size++ {
		for stride := size; stride <= 5*size; stride += size {
			var src []int32
			for n := 1; n < 36; n++ {
				src = append(src, int32(rng.Uint32()))
				got := simdtest.Fill(rng, simdtest.Fenced(t, (n-1)*stride+size, false))
				want := slices.Clone(got)
				for i := range n * size {
					want[i/size*stride+i%size] = byte(src[i/size] >> (i % size * 8))
				}
				Scatter(got, src, size, stride)
				if !slices.Equal(got, want) {
					t.Fatalf("%d samples of %d bytes, stride %d: got %x, want %x", n, size, stride, got, want)
				}
			}
		}
	}
}

package perpixel

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd/simdtest"
)

// TestRows compares the fast paths of single pixels with plain loops, for all lengths around the
// size of a block, at any alignment, and with extreme samples, through the cache and past it. It
// checks that nothing outside the row is read or written.
func TestRows(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	var table [256]byte
	colourMap := make([]byte, 768)
	for i := range colourMap {
		table[i%256], colourMap[i] = byte(rng.IntN(256)), byte(rng.IntN(256))
	}
	var words [256]uint32
	for v := range words {
		words[v] = uint32(colourMap[3*v]) | uint32(colourMap[3*v+1])<<8 | uint32(colourMap[3*v+2])<<16
	}
	var mask KeepMask
	for i := 1; i < len(mask); i += 3 {
		mask[i] = 255
	}
	lookUpRow := func(dst, src []byte, uncached bool) { LookUp(dst, src, &table, uncached) }
	negate := InvertRow
	if vec.HasAVX2() && !vec.HasAVX512() {
		negate = Line.ByteRows(&[9]float32{-1, 255, 0, 255, math.Float32frombits(1<<31 - 1)}, invertWords)
	}
	const most = 400 // in pixels
	for _, c := range []struct {
		name    string
		in, out int // bytes in a pixel
		fast    func(dst, src []byte, uncached bool)
		slow    func(dst, src []byte)
	}{
		{"invert", 1, 1, InvertRow, func(dst, src []byte) {
			for i, v := range src {
				dst[i] = 255 - v
			}
		}},
		{"keep", 3, 3, mask.Apply, func(dst, src []byte) { keepWords(dst, src, &mask) }},
		{"look up", 1, 1, lookUpRow, func(dst, src []byte) { lookUpBytes(dst, src, &table) }},
		{"brightness", 1, 1, negate, invertWords},
		{"gray", 3, 1, GrayRow, grayPixels},
		{"hsv", 3, 3, HSVRow, func(dst, src []byte) { hsvPixels(dst, src, hsvDivide(255), hsvDivide(30)) }},
		{"colours", 1, 3, ColourMapper(colourMap, 1), func(dst, src []byte) { colourWords(dst, src, &words) }},
		{"colours of RGB", 3, 3, ColourMapper(colourMap, 3), func(dst, src []byte) {
			grey := make([]byte, len(src)/3)
			grayPixels(grey, src)
			colourWords(dst, grey, &words)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			inMemory, outMemory := simdtest.Fenced(t, most*c.in+72, false), simdtest.Fenced(t, most*c.out+72, false)
			for i := range 2 * most {
				n, uncached := i/2, i%2 == 1
				kind := rng.IntN(4)
				for i := range inMemory {
					inMemory[i] = byte(rng.IntN(256))
					if kind == 0 {
						inMemory[i] = byte(-rng.IntN(2))
					}
				}
				skip := rng.IntN(8) * rng.IntN(9) // distance to the inaccessible memory after the row
				src := inMemory[len(inMemory)-skip-n*c.in:][:n*c.in]
				whole := outMemory[len(outMemory)-skip-n*c.out-8:]
				for i := range whole {
					whole[i] = 0xa5
				}
				before := bytes.Clone(src)
				got := whole[8:][:n*c.out]
				c.fast(got, src, uncached)
				want := make([]byte, n*c.out)
				c.slow(want, src)
				for i := range want {
					if got[i] != want[i] {
						t.Fatalf("%d pixels, byte %d: %d, want %d", n, i, got[i], want[i])
					}
				}
				if !bytes.Equal(src, before) {
					t.Fatalf("%d pixels: the source has changed", n)
				}
				if beside := fmt.Sprintf("%x%x", whole[:8], whole[8+n*c.out:]); len(bytes.Trim([]byte(beside), "a5")) > 0 {
					t.Fatalf("%d pixels: bytes beside the row have changed: %s", n, beside)
				}
			}
		})
	}
}

// TestEveryColour converts all 2^24 colours. With -short it draws one of 32 pairs of red and green.
func TestEveryColour(t *testing.T) {
	const n = 256
	src, got, want := make([]byte, 3*n), make([]byte, 3*n), make([]byte, 3*n)
	gotGray, wantGray := make([]byte, n), make([]byte, n)
	byValue, byRange := hsvDivide(255), hsvDivide(30)
	step := 1
	if testing.Short() {
		step = 32
	}
	for _, redGreen := range testsample.Places(t, 1<<16, step) {
		colour := redGreen * n
		for i := range n {
			src[3*i], src[3*i+1], src[3*i+2] = byte(colour>>16), byte(colour>>8), byte(i)
		}
		HSVRow(got, src, false)
		hsvPixels(want, src, byValue, byRange)
		GrayRow(gotGray, src, false)
		grayPixels(wantGray, src)
		if !bytes.Equal(got, want) || !bytes.Equal(gotGray, wantGray) {
			t.Fatalf("from colour %06x: %v, want %v; grey %v, want %v", colour, got, want, gotGray, wantGray)
		}
	}
}

// TestTransform compares the transformation of many pixels with that of single pixels, also for the
// largest weights.
func TestTransform(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 4))
	for pixels := range 150 {
		var m Weights
		most := []int{2 * WeightOne, 1<<15 - 1}[rng.IntN(2)]
		for i := range m {
			for j := range 3 {
				m[i][j] = int16(rng.IntN(2*most+1) - most)
			}
			m[i][3] = WeightOne / 2
		}
		src, _ := vectest.Guarded(rng, 3*pixels)
		if rng.IntN(3) == 0 {
			copy(src, bytes.Repeat([]byte{255}, len(src)))
		}
		want, _ := vectest.Guarded(rng, len(src))
		transformPixels(want, src, &m)
		got, intact := vectest.Guarded(rng, len(src))
		Transform(got, src, &m)
		if !bytes.Equal(got, want) || !intact() {
			t.Fatalf("%d pixels, %v: %v, want %v; guard bytes intact: %t", pixels, m, got, want, intact())
		}
	}
}

// TestPower checks that a power is the nearest float32, or at worst its neighbour.
func TestPower(t *testing.T) {
	rng := rand.New(rand.NewPCG(8, 8))
	for range 20000 {
		v, exponent := float64(math.Float32frombits(rng.Uint32N(0x7f800000))), math.Pow(10, 4*rng.Float64()-2)
		if rng.IntN(2) == 0 {
			v = float64(2 * rng.Float32())
		}
		got, want := -PowerOf(-v, exponent), math.Pow(v, exponent)
		if float32(got) != float32(want) && !(math.Abs(got/want-1) < 1e-9) {
			t.Fatalf("%v^%v: %v, want %v", v, exponent, got, want)
		}
	}
}

// TestFused uses sums that lie just beside the middle between two float32.
func TestFused(t *testing.T) {
	for _, c := range [][3]float32{{4097, 4097, 1e-20}, {4097, 4097, -1e-20}, {-4097, 4099, 1e-20}, {4097, 4099, 0}, {0.1, 0.2, 0.3}} {
		exact := new(big.Float).SetPrec(500).SetFloat64(float64(c[0]) * float64(c[1]))
		if want, _ := exact.Add(exact, big.NewFloat(float64(c[2]))).Float32(); Fused(c[0], c[1], c[2]) != want {
			t.Errorf("%v: %v, want %v", c, Fused(c[0], c[1], c[2]), want)
		}
	}
}

package kernels

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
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
	var mask keepMask
	for i := 1; i < len(mask); i += 3 {
		mask[i] = 255
	}
	byTable := byFunction(dtype.Uint8, "", func(v float64) float64 { return float64(table[int(v)]) })
	const most = 400 // in pixels
	for _, c := range []struct {
		name    string
		in, out int // bytes in a pixel
		op      Op
		slow    func(dst, src []byte)
	}{
		{"invert", 1, 1, invert, func(dst, src []byte) {
			for i, v := range src {
				dst[i] = 255 - v
			}
		}},
		{"keep", 3, 3, keepChannel(dtype.Uint8, 1), func(dst, src []byte) { keepWords(dst, src, &mask) }},
		{"look up", 1, 1, byTable, func(dst, src []byte) { lookUpBytes(dst, src, &table) }},
		{"brightness", 1, 1, brightnessContrast(dtype.Uint8, -1, 255), invertWords},
		{"gray", 3, 1, gray, grayPixels},
		{"hsv", 3, 3, hsv, func(dst, src []byte) { hsvPixels(dst, src, hsvDivide(255), hsvDivide(30)) }},
		{"colours", 1, 3, colours(colourMap, 1), func(dst, src []byte) { colourWords(dst, src, &words) }},
		{"colours of RGB", 3, 3, colours(colourMap, 3), func(dst, src []byte) {
			grey := make([]byte, len(src)/3)
			grayPixels(grey, src)
			colourWords(dst, grey, &words)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			inMemory, outMemory := simdtest.Fenced(t, most*c.in+72, false), simdtest.Fenced(t, most*c.out+72, false)
			for i := range 2 * most {
				n, fast := i/2, c.op.(pointwise).row
				if i%2 == 1 {
					fast = c.op.(pointwise).uncached
				}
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
				fast(got, src)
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
		hsv.(pointwise).row(got, src)
		hsvPixels(want, src, byValue, byRange)
		gray.row(gotGray, src)
		grayPixels(wantGray, src)
		if !bytes.Equal(got, want) || !bytes.Equal(gotGray, wantGray) {
			t.Fatalf("from colour %06x: %v, want %v; grey %v, want %v", colour, got, want, gotGray, wantGray)
		}
	}
}

// TestBrightness compares the arithmetic of every path with the table.
func TestBrightness(t *testing.T) {
	rng := rand.New(rand.NewPCG(6, 6))
	src, got := make([]byte, 256), make([]byte, 256)
	for i := range src {
		src[i] = byte(i)
	}
	cases := 20000
	if testing.Short() {
		cases = 400
	}
	for i := range cases {
		alpha, beta := rng.Float64()*6-3, rng.Float64()*600-300
		switch i % 4 {
		case 0:
			alpha, beta = float64(rng.IntN(1025)-512)/64, float64(rng.IntN(1025)-512)/2 // many results are halves
		case 1:
			alpha, beta = rng.NormFloat64()*1e5, rng.NormFloat64()*1e5
		}
		op := brightnessContrast(dtype.Uint8, max(-1e6, min(alpha, 1e6)), max(-1e6, min(beta, 1e6)))
		op.row(got, src)
		out := []float64{0}
		for v := range src {
			op.pixel(out, []float64{float64(v)})
			if float64(got[v]) != out[0] {
				t.Fatalf("alpha %v, beta %v: %d becomes %d, want %v", alpha, beta, v, got[v], out[0])
			}
		}
	}
}

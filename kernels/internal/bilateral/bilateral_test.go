package bilateral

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
)

// TestBilateralRow compares the assembly with the portable code. With -short it checks each value
// of each parameter once.
func TestBilateralRow(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	type row struct {
		channels, radius, width int
		sigma                   float64
	}
	var all []row
	for _, channels := range []int{1, 3} {
		for _, radius := range []int{1, 4, 31} {
			for _, width := range []int{1, 7, 8, 9, 15, 16, 17, 33, 512} {
				for _, sigma := range []float64{0.1, 3, 75, 1e4} {
					all = append(all, row{channels, radius, width, sigma})
				}
			}
		}
	}
	if testing.Short() {
		all = testsample.Cover(t, all, func(r row) []string {
			return []string{fmt.Sprint("channels ", r.channels), fmt.Sprint("radius ", r.radius), fmt.Sprint("width ", r.width), fmt.Sprint("sigma ", r.sigma)}
		})
	}
	for _, r := range all {
		a := NewByteFilter(r.radius, r.sigma, 2*r.sigma, r.channels).NewApplier(vec.Shape{Width: r.width, Height: 99, Channels: r.channels})
		for i := range a.planes {
			a.planes[i] = byte(rng.IntN(256))
		}
		got, intact := vectest.Guarded(rng, r.width*r.channels)
		want := make([]byte, r.width*r.channels)
		a.row(got, a.rowStride)
		a.rowWords(want, a.rowStride)
		if !bytes.Equal(got, want) || !intact() {
			t.Fatalf("%+v: %v, want %v", r, got, want)
		}
	}
}

// TestMultiplyAdd checks that results are rounded only once, even if the float64 result is the
// midpoint between two float32 numbers.
func TestMultiplyAdd(t *testing.T) {
	rounds, rng := testsample.Rounds(t, 200000)
	middles := 0
	for range rounds {
		v, w := float32(rng.IntN(256)), math.Ldexp(1+rng.Float64(), -rng.IntN(110))
		sum := math.Ldexp(1+rng.Float64(), rng.IntN(20)-rng.IntN(110))
		if rng.IntN(2) == 0 { // the product is about half of the last bit of the sum
			v = 1
			sum = 1 + math.Ldexp(float64(rng.IntN(1<<23)), -23)
			w = math.Ldexp(1+math.Ldexp(float64(rng.IntN(3)-1), -23), -24)
			if rng.IntN(2) == 0 {
				v, w = 255, math.Ldexp(1, -24-rng.IntN(30))
			}
		}
		w32, sum32 := float32(w), float32(sum)
		exact := new(big.Float).SetPrec(500).SetFloat64(float64(v))
		exact.Mul(exact, big.NewFloat(float64(w32)))
		exact.Add(exact, big.NewFloat(float64(sum32)))
		want, _ := exact.Float32()
		if isMidpoint(float64(v)*float64(w32) + float64(sum32)) {
			middles++
		}
		if got := MultiplyAdd(v, w32, sum32); got != want {
			t.Fatalf("%v·%v + %v: %v, want %v", v, w32, sum32, got, want)
		}
	}
	if middles < 100 {
		t.Errorf("only %d middles", middles)
	}
}

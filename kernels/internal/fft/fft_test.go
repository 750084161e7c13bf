package fft

import (
	"fmt"
	"hash/crc32"
	"math/bits"
	"math/cmplx"
	"math/rand/v2"
	"testing"

	"halorun/kernels/dtype"

	"gonum.org/v1/gonum/dsp/fourier"
	"gonum.org/v1/gonum/mat"
)

func (p *Point) at(lane int) complex128 { return complex(p[0][lane], p[1][lane]) }

func TestTransformEqualsGonum(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for n := Lanes; n <= MaxSide; n *= 2 {
		line, samples, lane := make([]Point, n), make([]complex128, n), r.IntN(Lanes)
		for i := range line {
			samples[i] = complex(r.Float64(), r.Float64())
			line[i][0][lane], line[i][1][lane] = real(samples[i]), imag(samples[i])
		}
		new(In(dtype.Float64)).Forward(line)
		for i, want := range fourier.NewCmplxFFT(n).Coefficients(nil, samples) {
			got := line[bits.Reverse(uint(i))>>bits.LeadingZeros(uint(n-1))].at(lane)
			if cmplx.Abs(got-want) > 1e-12 {
				t.Fatalf("frequency %d of %d is %v, want %v", i, n, got, want)
			}
		}
		new(In(dtype.Float64)).Inverse(line)
		for i, want := range samples {
			if got := line[i].at(lane) / complex(float64(n), 0); cmplx.Abs(got-want) > 2e-15 {
				t.Fatalf("sample %d of %d came back as %v, want %v", i, n, got, want)
			}
		}
	}
}

// All paths must give these bits; CI runs the test on each.
func TestBitsOfSums(t *testing.T) {
	r, size, sum := rand.New(rand.NewPCG(3, 4)), Size{Width: 32, Height: 64}, crc32.NewIEEE()
	kernel := mat.NewDense(5, 7, nil)
	kernel.Apply(func(_, _ int, _ float64) float64 { return r.Float64() }, kernel)
	for _, numbers := range []dtype.Type{dtype.Float32, dtype.Float64} {
		NewBlock(size, numbers).Correlate(NewSpectrum(kernel, size, numbers), 60, func(_ int, line []Point) {
			for i := range Numbers(line) {
				Numbers(line)[i] = r.Float64()
			}
			toSingle(Numbers(line))
		}, func(_ int, line []Point) {
			Round(line[:8], 0x1p-20)
			fmt.Fprint(sum, line)
		})
	}
	if got := sum.Sum32(); got != 0xe1523c8f {
		t.Errorf("the checksum is %#x", got)
	}
}

package raster

import (
	"math"
	"os"
	"slices"
	"testing"

	"halorun/kernels/dtype"
)

// lercSample is what testdata/make_lerc.py writes. Bands 2 and 3 have the same mask, and band 4 is all NaN.
func lercSample(x, y, band int) float64 {
	if band == 0 && (x+y)%5 == 0 || (band == 1 || band == 2) && x > y && x < 16 || band == 3 {
		return math.NaN()
	}
	return float64(1000*band + 3*x + y)
}

func TestLERCWithMaskForEachBand(t *testing.T) {
	t.Parallel()
	for name, bands := range map[string]int{"two.tif": 2, "five.tif": 5} {
		file, err := os.ReadFile("testdata/lerc/" + name)
		if err != nil {
			t.Fatal(err)
		}
		in, got, err := (&linkedFiles{files: map[string][]byte{name: file}}).read(name, Options{})
		if err != nil || in.Channels != bands || (len(in.Corrections) > 0) != (bands == 2) {
			t.Fatalf("%s: %+v, %v", name, in, err)
		}
		want := make([]float64, in.Width*in.Height*bands)
		for i := range want {
			want[i] = lercSample(i/bands%in.Width, i/bands/in.Width, i%bands)
		}
		if !slices.EqualFunc(valuesOf(in.Type, got), want, func(a, b float64) bool { return a == b || a != a && b != b }) {
			t.Errorf("%s: the samples differ", name)
		}
	}
}

func valuesOf(t dtype.Type, row []byte) []float64 {
	values := make([]float64, len(row)/t.Bytes())
	for i := range values {
		values[i] = t.At(row, i)
	}
	return values
}

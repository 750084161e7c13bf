package formula

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

var values = map[string]float64{
	"(b3-b1)/(b3+b1)": 0.6, " B1 − 2 * -b2 ": 8, "8-4-2": 2, "8/4/2": 1, "1+2<2*2": 1, "--b1": 2, "b01*.5e1": 10,
	"(b1<2)+(b1<=2)*2+(b1>2)*4+(b1>=2)*8+(b1==2)*16+(b1!=2)*32": 26,
	"min(b3,b2,b1)": 2, "max(b1,b2)": 3, "abs(-b2)": 3, "sqrt(b3*2)": 4, "pow(b1,b2)": 8, "log(exp(b1))": 2,
	"where(b1>=3,1,b2==3)": 1, "where(nan,1,2)": 1, "where(-0,1,2)": 2, "1/0": math.Inf(1), "16777216+1-16777216": 0,
	"0/0": math.NaN(), "min(b1,nan)": math.NaN(), "sqrt(-1)": math.NaN(), "nan!=nan": 1,
	"7%b2": 1, "-7%b2": 2, "7%-b2": -2, "2*7%4": 2, "5.5%2": 1.5, "1%0": math.NaN(), "-1%(1/0)": math.Inf(1), "1e30%7": 1,
	"floor(-b2/2)": -2, "round(2.5)+round(3.5)+round(-0.6)": 5, "hypot(b2,4)": 5, "hypot(nan,1/0)": math.Inf(1), "atan2(b1,-b1)": 0.75 * math.Pi,
	"bit(b3,3)+bit(b3,2)*2+bit(b2,b1-1)*4": 5, "bit(-1,63)": 1, "bit(b3,b1/3)": math.NaN(), "bit(pow(2,63),63)": 1, "bit(nan,0)": math.NaN(),
	"b1 AND b2": 1, "1 or 0 and 0": 1, "not b1>2": 1, "not 0 and 0": 0, "not not b2": 1, "0or(0)": 0, "not nan": 0,
	"valid(b1)+valid(0/0)*2+valid(1/0)*4": 5, "first(nan,sqrt(-1),b2,b1)": 3, "first(nan,nan)>0": math.NaN(),
}

func TestValues(t *testing.T) {
	for text, want := range values {
		f, err := Parse(text, 3)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var got [1]float64
		f.Pixel(got[:], []float64{2, 3, 8}, "")
		if got[0] != float64(float32(want)) && (got[0] == got[0] || want == want) {
			t.Errorf("%s = %v, want %v", text, got[0], want)
		}
	}
}

// Every path converts every band of rows of any length, and reads nothing after them.
func TestLoad(t *testing.T) {
	const most = 50
	best, all := path, simdtest.Fenced(t, 4*3*most, false)
	defer func() { path = best }()
	rand.NewChaCha8([32]byte{}).Read(all)
	for _, path = range []simd.Path{simd.Go, min(best, simd.AVX2), best} {
		for kind := range dtype.Float32 {
			for _, text := range []string{"b1", "b1;b2;b3"} {
				f, _ := Parse(text, 3)
				for n := f.Outputs(); n <= most*f.Outputs(); n += f.Outputs() {
					got, src := make([]float32, n), all[len(all)-n*kind.Bytes():]
					f.NewMachine(kind, f.Outputs(), "").Row(got, src)
					for i, v := range got {
						if float64(v) != kind.At(src, i) {
							t.Fatalf("sample %d of %d of %v on %v: %v, want %v", i, n, kind, path, v, kind.At(src, i))
						}
					}
				}
			}
		}
	}
}

var mistakes = map[string]int{
	"": 1, "b1+": 4, "(b1": 4, "b1)": 3, "b1 b2": 4, "b0": 1, "1+b4": 3, "b1^2": 3, "sin(b1)": 1, "min(b1)": 7, "abs(b1,b2)": 7,
	"abs b1": 5, "1<2<3": 4, "b1;": 4, "1e39": 1, "2−€": 3, "band": 5, "band(b1)": 6, `band("")`: 6, `band("a"`: 9, "NIR[0]": 5, "sqr (NIR)": 1, "b1,b2": 3, "\xff": 1, ".": 1,
	"b1[2]": 3, "NIR[1": 6, "1+not b1": 3, "b1 and": 7, "or b1": 1, "b1 not b2": 4, "b1&8": 3, "bit(b1,64)": 8, "bit(b1,-1)": 8, "bit(b1,.5)": 8, "first(b1)": 9,
	strings.Repeat("not ", 200):          4*MaxNesting + 9,
	strings.Repeat("(", 200):             MaxNesting + 2,
	strings.Repeat("-", 200):             MaxNesting + 2,
	strings.Repeat("1;", MaxBands) + "1": 2*MaxBands + 1,
	strings.Repeat("1+", MaxLength):      MaxLength + 1,
}

func TestErrorsPointAtThePlace(t *testing.T) {
	for text, at := range mistakes {
		_, err := Parse(text, 3)
		if e, ok := errors.AsType[*Error](err); !ok || e.At != at {
			t.Errorf("%.30q: %v, want an error at %d", text, err, at)
		}
	}
}

// A text is refused with one line, or its normal form is stable and every path computes what Pixel does.
func FuzzParse(f *testing.F) {
	testsample.AnyProcessor(f)
	for text := range values {
		f.Add(text + ";b2")
	}
	for text := range mistakes {
		f.Add(text[:min(len(text), 200)])
	}
	f.Add("where(valid(b1+b2) and b3>0 or not valid(b3),first(b1,b2)%b3,bit(b1,1))")
	f.Add(`NIR/band('a"\x00é')`)
	const width, bands = 37, 3
	src := make([]byte, 4*width*bands)
	rng := rand.New(rand.NewPCG(1, 2))
	for i := range width * bands {
		dtype.Float32.Set(src, i, []float64{0, 2, 3, -1, math.NaN(), math.Inf(1), rng.NormFloat64()}[rng.IntN(7)])
	}
	best := path
	f.Fuzz(func(t *testing.T, text string) {
		formula, err := Parse(text, bands)
		if err != nil {
			if strings.ContainsAny(err.Error(), "\r\n") {
				t.Fatalf("%q has several lines", err)
			}
			return
		}
		if again, err := Parse(formula.String(), bands); err != nil || again.String() != formula.String() {
			t.Fatalf("normal form %q: %v", formula, err)
		}
		if resolved, err := Resolve(formula.String(), []string{"NIR", "a\"\x00é"}); err == nil && len(resolved.Names()) > 0 {
			t.Fatalf("%q still has names", resolved)
		}
		defer func() { path = best }()
		n := formula.Outputs()
		got, want, pixel := make([]float32, width*n), make([]byte, 4), make([]float64, n)
		for _, nodata := range []dtype.Nodata{"", "-1"} {
			for _, path = range []simd.Path{simd.Go, min(best, simd.AVX2), best} {
				formula.NewMachine(dtype.Float32, bands, nodata).Row(got, src)
				for i, v := range got {
					at := dtype.View[float32](src)[i/n*bands:]
					if i%n == 0 {
						formula.Pixel(pixel, []float64{float64(at[0]), float64(at[1]), float64(at[2])}, nodata)
					}
					dtype.Float32.Set(want, 0, pixel[i%n])
					if math.Float32bits(v) != dtype.View[uint32](want)[0] {
						t.Fatalf("%v with nodata %q on %v: %v, want %v", at[:bands], nodata, path, v, pixel[i%n])
					}
				}
			}
		}
	})
}

package formula

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/simd"
	"halorun/kernels/simd/simdtest"
)

var (
	mask = Input{Name: "qa", Type: dtype.Uint32, Nodata: "4294967295", Bands: 1}
	dark = Input{Name: "rgb1", Type: dtype.Int16, Bands: 3, Alpha: true}
	pair = Input{Name: "Pair", Type: dtype.Float32, Bands: 2}
)

func TestMissingSamples(t *testing.T) {
	nan := math.NaN()
	// b1 is missing, and so are the bands of rgb1 and the second one of Pair.
	pixel := []float64{0, 5, 1<<32 - 2, 1, 2, 3, 0, 7, nan}
	for text, want := range map[string][]float64{
		"b1>0;b2>0;0 and b1;where(1,2,b1);rgb1[1]>0;bit(b1,0)":                                      {nan, 1, nan, nan, nan, nan},
		"B[*]*b2;first(Pair,b[*]);valid(b[*])+bit(qa,1)":                                            {nan, 25, 7, 5, 1, 2},
		"Pair>b2;bit(qa,0);bit(qa,1);bit(qa,31);bit(qa,32)":                                         {1, nan, 0, 1, 1, 0},
		"valid(b1);valid(b2);valid(b1>0);valid(rgb1);valid(qa)":                                     {0, 1, 0, 0, 0, 0, 1},
		"first(b1,rgb1[2],Pair[2],b2)+1;first(b1,Pair)>0;first(b1,0)*b1":                            {6, 1, nan, nan},
		"where(valid(b1),b1,0);where(not valid(b1),b2,b1)>0;where(valid(b2),b1,0)>0;valid(b1)*b1":   {0, 1, nan, nan},
		"valid(b1) and b1>0;b1>0 or not valid(b1);valid(b2) and b1>0;where(valid(b2) and b1>0,1,1)": {0, 1, nan, nan},
	} {
		f, err := Resolve(text, make([]string, 2), mask, dark, pair)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]float64, f.Outputs())
		f.For(Input{Type: dtype.Uint16, Nodata: "0", Bands: 2}).Pixel(got, pixel)
		if slices.Compare(got, want) != 0 {
			t.Errorf("%s = %v, want %v", text, got, want)
		}
	}
}

func TestPartnersInTheText(t *testing.T) {
	testsample.AnyProcessor(t)
	f, err := Resolve(`B12 + rgb1 [2] * band("qa") AND NOT red - qa[1]`, []string{"Red", "qa"}, mask, dark)
	if err != nil || f.Renumbered() != "b3+rgb1[2]*b2 and not b1-qa[1]" || f.RepeatsBands() || !slices.Equal(f.Words(), []string{"rgb1", "qa"}) {
		t.Fatalf("%v: %v", f, err)
	}
	for text, want := range map[string]string{
		"qa": "both a partner and a band", "rgb1[4]": "the last of rgb1", "rgb1-Pair": "Pair has 2 bands, but rgb1 has 3",
		"rgb1-b[*]": "rgb1[1]", "qa[*]": "without brackets",
		"pair": "the partners are qa, rgb1, Pair", "Red[1]": "no partner is named", strings.Repeat("rgb1;", 400): "too many output bands",
	} {
		if _, err := Resolve(text, []string{"Red", "qa"}, mask, dark, pair); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: %v, want %s", text, err, want)
		}
	}
	for name, want := range map[string]bool{"B04": true, "NaN": true, "Band": true, "first": true, "OR": true, "b": false, "b8a": false, "+": false, "": false} {
		if IsWord(name) != want {
			t.Errorf("IsWord(%q) is not %v", name, want)
		}
	}
}

func randomExpression(rng *rand.Rand, depth int) string {
	forms := []string{"b1", "b2", "p", "p[2]", "q", "q", "0", "3", "0.3", "(#+#)", "(#/#)", "(#%#)", "(#<#)", "(# and #)", "(# or #)", "(not #)",
		"bit(#,#)", "bit(q,0)", "bit(b1,31)", "floor(#)", "round(#)", "atan2(#,#)", "hypot(#,#)", "where(#,#,#)", "valid(#)", "valid(#)", "first(#,#,#)"}
	if depth == 0 {
		forms = forms[:9]
	}
	text := forms[rng.IntN(len(forms))]
	for range strings.Count(text, "#") {
		text = strings.Replace(text, "#", randomExpression(rng, depth-1), 1)
	}
	return text
}

// Every path computes what Pixel does, for inputs of any types, and reads nothing after the row. MayGiveNaN is never
// wrongly false.
func TestMachineEqualsPixel(t *testing.T) {
	const width = 35
	best, memory := path, simdtest.Fenced(t, width*8*8, false)
	defer func() { path = best }()
	rounds, rng := testsample.Rounds(t, 1500)
	numbers := []float64{0, 0, 1, 3, 3, -7, 2.5, 255, 1<<24 + 1, 1<<32 - 1, 1<<32 - 2, -1 << 31, 1e30, math.NaN(), math.Inf(1)}
	for range rounds {
		inputs := []Input{{Bands: 2}, {Name: "p", Bands: 2}, {Name: "q", Bands: 1}}
		for i := range inputs {
			in := &inputs[i]
			in.Type, in.Alpha = dtype.Type(rng.IntN(len(loaders))), rng.IntN(4) == 0
			in.Nodata = []dtype.Nodata{"", "", "0", "3", "4294967295", "nan"}[rng.IntN(6)]
		}
		f, err := Resolve(randomExpression(rng, 3)+";"+randomExpression(rng, 2), nil, inputs[1:]...)
		if err != nil {
			continue // a wrong number of a bit
		}
		p := f.For(inputs[0])
		src, n := memory[len(memory)-width*p.stride:], p.Channels()
		want := make([]float64, width*n)
		for x := range width {
			var pixel []float64
			for _, in := range p.inputs {
				for i, samples := 0, src[x*p.stride+in.offset:]; i < in.samples(); i++ {
					v := numbers[rng.IntN(len(numbers))]
					if !in.Type.IsFloat() && v > 1<<53 { // Pixel gets float64
						v = 1 << 40
					}
					in.Type.Set(samples, i, v)
					pixel = append(pixel, in.Type.At(samples, i))
				}
			}
			p.Pixel(want[x*n:][:n], pixel)
		}
		got, about := make([]float32, len(want)), fmt.Sprintf("%v on %+v", f, inputs)
		for _, path = range []simd.Path{simd.Go, min(best, simd.AVX2), best} {
			p.NewMachine().Row(got, src)
			for i, v := range got {
				isBand, bits := i%n < f.Outputs(), math.Float32bits(float32(want[i]))
				if want[i] != want[i] {
					bits = dtype.NaNBits
				}
				if math.Float32bits(v) != bits {
					t.Fatalf("%s with %v, sample %d: %v, want %v", about, path, i, v, want[i])
				}
				if v != v && isBand && !p.MayGiveNaN() && !p.NamesMissing() {
					t.Fatalf("%s gives NaN", about)
				}
			}
		}
	}
}

func BenchmarkMachine(b *testing.B) {
	const width = 10980
	for _, text := range []string{"(nir-b1)/(nir+b1)", "where(scl==9,nan,(nir-b1)/(nir+b1))", "where(bit(nir,3),nan,b1)", "first(b1,nir)", "b1%7", "atan2(b1,nir)"} {
		f, _ := Resolve(text, nil, Input{Name: "nir", Type: dtype.Uint16, Nodata: "0", Bands: 1}, Input{Name: "scl", Nodata: "0", Bands: 1})
		m, dst, src := f.NewMachine(dtype.Uint16, 1, "0"), make([]float32, width), make([]byte, 5*width)
		rand.NewChaCha8([32]byte{}).Read(src)
		b.Run(text, func(b *testing.B) {
			b.SetBytes(int64(len(src)))
			for b.Loop() {
				m.Row(dst, src)
			}
		})
	}
}

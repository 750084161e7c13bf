package find

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"halorun/internal/testutil/testscene"
	"halorun/kernels/features"
)

func extract(p testscene.Image) *features.Features {
	return features.Extract(p.Width, p.Height, 3, p.Samples)
}

const perKind = 6

// scenes returns n images, kind after kind.
func scenes(n int) (all []*features.Features) {
	for i := range n {
		all = append(all, extract(testscene.New(i/perKind, i%perKind)))
	}
	return all
}

// collect returns a Collection whose Model has been stored and read.
func collect(t testing.TB, all []*features.Features) *Collection {
	m, err := Learn(all, OwnSteps())
	if err != nil {
		t.Fatal(err)
	}
	c := &Collection{Detail: func(n int) (features.Detail, error) { return features.DecodeDetail(all[n%len(all)].EncodeDetail()) }}
	for _, f := range all {
		c.Codes = append(c.Codes, m.Code(f)...)
	}
	if c.Model, err = DecodeModel(m.Encode()); err != nil {
		t.Fatal(err)
	}
	return c
}

// A changed image finds its original first, and a new one finds its kind. Few details are read.
func TestSearch(t *testing.T) {
	c := collect(t, scenes(90))
	detail, reads := c.Detail, 0
	c.Detail = func(n int) (features.Detail, error) { reads++; return detail(n) }
	for kind, change := range [][2]float64{{1, 0}, {1.4, 0}, {0.9, 0.3}, {0.75, math.Pi / 2}, {1, math.Pi}} {
		reads = 0
		copied := extract(testscene.New(kind, 0).Changed(change[0], change[1]))
		all, similar, err := c.search(copied, math.MaxInt)
		if err != nil || !similar || len(all) != c.Len() || reads > 50 || all[0].N != kind*perKind || all[0].Score <= CopyScore || all[1].Score > CopyScore {
			t.Errorf("%v: %v after %d reads, %v", change, all[:3], reads, err)
		}
		if few, _, _ := c.search(copied, 7); !slices.Equal(few, all[:7]) || !slices.IsSortedFunc(few, compareMatches) {
			t.Errorf("%v does not begin %v, or is not sorted", few, all)
		}
		found, similar, _ := c.search(extract(testscene.New(kind, 99)), 3)
		if !similar || slices.ContainsFunc(found, func(m Match) bool { return m.N/perKind != kind || m.Score > CopyScore }) {
			t.Errorf("kind %d: %v", kind, found)
		}
	}
}

// Blank images and noise find only themselves, in collections of any size.
func TestNothingSimilar(t *testing.T) {
	samples := make([]byte, 100*100)
	rand.NewChaCha8([32]byte{}).Read(samples)
	for _, odd := range []*features.Features{features.Extract(1, 1, 1, []byte{200}), features.Extract(100, 100, 1, samples)} {
		for _, n := range []int{0, 1, 2, 12} {
			all, similar, err := collect(t, scenes(n)).search(odd, 20)
			if err != nil || similar || slices.ContainsFunc(all, func(m Match) bool { return math.IsNaN(m.Score) }) {
				t.Errorf("%d pictures: %v, %v", n, all, err)
			}
			if all, similar, _ = collect(t, append(scenes(n), odd)).search(odd, 1); !similar || all[0] != (Match{n, 1}) {
				t.Errorf("%d pictures and itself: %v", n, all)
			}
		}
	}
}

func TestDuplicates(t *testing.T) {
	all := scenes(70)
	all = append(all, extract(testscene.New(0, 3).Changed(1.2, 0.1)), all[9], all[3])
	if groups, err := collect(t, all).Duplicates(t.Context()); err != nil || !reflect.DeepEqual(groups, [][]int{{3, 70, 72}, {9, 71}}) {
		t.Error(groups, err)
	}
}

// Good labels give right and sure guesses. Labels that mean nothing give no sure ones.
func TestLabel(t *testing.T) {
	c := collect(t, scenes(60))
	good, random := make(map[int]string), make(map[int]string)
	for n := 0; n < c.Len(); n += 2 {
		good[n], random[n] = fmt.Sprint(n/perKind), fmt.Sprint(n%perKind)
	}
	guesses, err := c.Label(good)
	if err != nil || len(guesses) != 30 || slices.ContainsFunc(guesses, func(g Guess) bool { return g.Kind != fmt.Sprint(g.N/perKind) || !(g.Sure > 0.5) }) {
		t.Error(guesses, err)
	}
	if guesses, err = c.Label(random); err != nil || slices.ContainsFunc(guesses, func(g Guess) bool { return !(g.Sure < 0.5) }) {
		t.Error(guesses, err)
	}
	if _, err := c.Label(map[int]string{0: "a", 1: "a"}); !errors.Is(err, ErrOneKind) {
		t.Error(err)
	}
}

func TestSameForAnyThreads(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	all := scenes(140)
	one := collect(t, all)
	runtime.GOMAXPROCS(5)
	if five := collect(t, all); !bytes.Equal(one.Model.Encode(), five.Model.Encode()) || !slices.Equal(one.Codes, five.Codes) {
		t.Error("the model depends on the threads")
	}
}

// The topics are the left singular vectors, with more terms than images and with fewer.
func TestTopicsAreSVD(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for _, size := range [][2]int{{60, 200}, {200, 60}} {
		m := mat.NewDense(size[0], size[1], nil)
		m.Apply(func(i, _ int, _ float64) float64 { return rng.NormFloat64() * math.Pow(0.7, float64(i)) }, m)
		var svd mat.SVD
		svd.Factorize(m, mat.SVDThinU)
		var u mat.Dense
		svd.UTo(&u)
		got, err := OwnSteps().Topics(3).Fit(m).Transform(&u)
		for i := range 3 {
			if err != nil || math.Abs(got.At(i, i)) < 0.99 {
				t.Errorf("%v: topic %d: %v", size, i, err)
			}
		}
		if _, err := OwnSteps().Topics(3).Fit(m).Transform(m.T()); err == nil {
			t.Error("other terms are accepted")
		}
	}
}

func TestCommonWordsKeepWeight(t *testing.T) {
	counts := mat.NewDense(2, 2, []float64{1, 1, 1, 0})
	if got, err := OwnSteps().Weights().Fit(counts).Transform(counts); err != nil || got.At(0, 0) != 1 || got.At(1, 0) <= 1 {
		t.Error(got, err)
	}
}

func TestExactScan(t *testing.T) {
	var s Indexer = new(ExactScan)
	for id, v := range [][]float64{{0, 1}, {0, 0}, {5, 0}, {1, 0}, {-1, 0}} {
		s.Index(mat.NewVecDense(2, v), id)
	}
	if got, want := s.Search(mat.NewVecDense(2, []float64{2, 0}), 4), []Neighbour{{0, 2}, {0, 3}, {1, 0}, {1, 1}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// synthetic returns a collection of n random Codes.
func synthetic(t testing.TB, n int) *Collection {
	c, rng := collect(t, scenes(200)), rand.New(rand.NewPCG(1, 1))
	c.Codes = make([]int8, n*CodeBytes)
	for i := range c.Codes {
		c.Codes[i] = int8(rng.IntN(55) - 27)
	}
	return c
}

// A scan in parts finds what sorting all products finds.
func TestScanIsExact(t *testing.T) {
	c := synthetic(t, 20000)
	want := make([]hit, c.Len())
	for n := range want {
		want[n].n = n
		for i, v := range c.code(n)[:kindBytes] {
			want[n].dot += int32(v) * int32(c.code(7)[i])
		}
	}
	slices.SortFunc(want, compareHits)
	if got, _ := c.scan(c.code(7), 300); !slices.Equal(got, want[:300]) {
		t.Error("other hits")
	}
}

// BenchmarkMillion measures a whole query, from its features on.
func BenchmarkMillion(b *testing.B) {
	c, query := synthetic(b, 1e6), scenes(1)[0]
	for b.Loop() {
		if _, err := c.Search(query, 20, IfSimilar); err != nil {
			b.Fatal(err)
		}
	}
}

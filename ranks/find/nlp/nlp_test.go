package nlp

import (
	"math"
	"reflect"
	"testing"

	"gonum.org/v1/gonum/mat"

	"halorun/internal/testutil/testscene"
	"halorun/kernels/features"
	"halorun/ranks/find"
)

func TestWeightsEqualOwn(t *testing.T) {
	for _, counts := range [][]float64{{1, 2, 3, 0}, {1, 0, 3, 0}} { // a common word; an empty image
		m := mat.NewDense(2, 2, counts)
		want, _ := find.OwnSteps().Weights().Fit(m).Transform(m)
		if got, err := Steps().Weights().Fit(m).Transform(m); err != nil || !mat.EqualApprox(got, want, 1e-12) {
			t.Errorf("%v, %v; want %v", got, err, want)
		}
	}
}

func TestLearn(t *testing.T) {
	describe := func(p testscene.Image) *features.Features { return features.Extract(p.Width, p.Height, 3, p.Samples) }
	sample := []*features.Features{features.Extract(1, 1, 1, []byte{0})}
	for kind := range 4 {
		sample = append(sample, describe(testscene.New(kind, 0)))
	}
	model, err := find.Learn(sample, Steps())
	if err != nil {
		t.Fatal(err)
	}
	code := func(f *features.Features) mat.Vector {
		v := mat.NewVecDense(find.CodeBytes, nil)
		for i, b := range model.Code(f) {
			v.SetVec(i, float64(b))
		}
		return v
	}
	x := NewIndexer()
	for n, f := range sample {
		x.Index(code(f), n)
	}
	if got := x.Search(code(describe(testscene.New(2, 0).Changed(1.05, 0.05))), len(sample)); len(got) == 0 || got[0].ID != 3 {
		t.Errorf("%v, want 3 first", got)
	}
}

func TestFailuresAreErrors(t *testing.T) {
	m, s := mat.NewDense(2, 1, []float64{1, 2}), Steps()
	for name, step := range map[string]find.Transformer{
		"not fitted":  s.Weights(),
		"other terms": s.Weights().Fit(m.T()),
		"empty":       s.Topics(1).Fit(new(mat.Dense)),
		"NaN":         s.Topics(1).Fit(mat.NewDense(2, 1, []float64{1, math.NaN()})),
		"panic":       s.Topics(-1).Fit(m),
	} {
		if _, err := step.Transform(m); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestIndexer(t *testing.T) {
	x, q := NewIndexer(), mat.NewVecDense(1, []float64{2})
	if got := x.Search(q, 1); got != nil {
		t.Errorf("empty index: %v", got)
	}
	x.Index(new(mat.VecDense), []int{0}) // a slice is not a valid key of a map
	for n, v := range [][]float64{{-1, 0}, {0, 0}, {4, 0, 7}, {1}, {math.NaN(), 1}, {math.Inf(1), 1}} {
		x.Index(mat.NewVecDense(len(v), v), []int{n + 1})
		clear(v)
	}
	var want []find.Neighbour
	for _, n := range [][2]int{{0, 3}, {0, 4}, {1, 0}, {1, 2}, {1, 5}, {1, 6}, {2, 1}} {
		want = append(want, find.Neighbour{Distance: float64(n[0]), ID: n[1:]})
	}
	for k, want := range map[int][]find.Neighbour{-1: nil, 0: nil, 2: want[:2], math.MaxInt: want} {
		if got := x.Search(q, k); !reflect.DeepEqual(got, want) {
			t.Errorf("%d nearest: %v, want %v", k, got, want)
		}
	}
}

// Package nlp stands in for github.com/james-bowman/nlp. It has the signatures that the adapter calls,
// and the faults that the adapter guards against. It computes no hashes.
package nlp

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/mat"

	"github.com/james-bowman/nlp/measures/pairwise"
)

type Transformer interface {
	Fit(mat.Matrix) Transformer
	Transform(mat.Matrix) (mat.Matrix, error)
}

type linear struct{ factor mat.Matrix }

// Transform panics before Fit, and for another number of terms.
func (l linear) Transform(m mat.Matrix) (mat.Matrix, error) {
	out := new(mat.Dense)
	out.Mul(l.factor, m)
	return out, nil
}

type TfidfTransformer struct{ linear }

func NewTfidfTransformer() *TfidfTransformer { return new(TfidfTransformer) }

// Fit gives the weight 0 to a word that is in every column.
func (t *TfidfTransformer) Fit(m mat.Matrix) Transformer {
	words, columns := m.Dims()
	weights := mat.NewDiagDense(words, nil)
	for w := range words {
		present := slices.DeleteFunc(mat.Row(nil, w, m), func(v float64) bool { return v == 0 })
		weights.SetDiag(w, math.Log1p(float64(columns))-math.Log1p(float64(len(present))))
	}
	t.factor = weights
	return t
}

type TruncatedSVD struct {
	linear
	k int
}

func NewTruncatedSVD(k int) *TruncatedSVD { return &TruncatedSVD{k: k} }

// Fit panics if it fails.
func (t *TruncatedSVD) Fit(m mat.Matrix) Transformer {
	svd, u := new(mat.SVD), new(mat.Dense)
	svd.Factorize(m, mat.SVDThinU)
	svd.UTo(u)
	terms, topics := u.Dims()
	t.factor = u.Slice(0, terms, 0, min(topics, t.k)).T()
	return t
}

type (
	Hasher    interface{ sizes() (bits, dim int) }
	LSHScheme interface{ hashBits() int }
	SimHash   struct{ bits, dim int }
	LSHForest struct{ bits int }
)

func NewSimHash(bits, dim int) *SimHash             { return &SimHash{bits, dim} }
func NewLSHForest(functions, tables int) *LSHForest { return &LSHForest{functions * tables} }
func (h *SimHash) sizes() (bits, dim int)           { return h.bits, h.dim }
func (f *LSHForest) hashBits() int                  { return f.bits }

type Match struct {
	Distance float64
	ID       any
}

type LSHIndex struct {
	check    func(mat.Vector)
	distance pairwise.Comparer
	vectors  map[any]mat.Vector
}

func NewLSHIndex(approx bool, hasher Hasher, store LSHScheme, distance pairwise.Comparer) *LSHIndex {
	check := func(v mat.Vector) {
		if bits, dim := hasher.sizes(); bits != store.hashBits() || dim != v.Len() {
			panic("wrong length")
		}
	}
	return &LSHIndex{check, distance, map[any]mat.Vector{}}
}

// Index does not copy v.
func (x *LSHIndex) Index(v mat.Vector, id any) {
	x.check(v)
	x.vectors[id] = v
}

// Search returns the nearest match last.
func (x *LSHIndex) Search(q mat.Vector, k int) []Match {
	x.check(q)
	if k < 1 {
		panic("no room for matches")
	}
	all := make([]Match, 0, k)
	for id, v := range x.vectors {
		all = append(all, Match{x.distance(q, v), id})
	}
	slices.SortFunc(all, func(a, b Match) int { return cmp.Compare(b.Distance, a.Distance) })
	return all[max(0, len(all)-k):]
}

package nlp

import (
	"cmp"
	"math"
	"slices"

	"github.com/james-bowman/nlp"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"halorun/ranks/find"
)

// The forest panics unless a hash has exactly trees × depth bits.
const trees, depth = 16, 16

// NewIndexer returns an approximate Indexer. Its hash functions are random, so two indexers may miss
// different neighbours. All vectors must have the length of the first that is not empty; others are cut
// or filled with zeros. Index must not run at the same time as other calls.
func NewIndexer() find.Indexer { return new(indexer) }

type indexer struct {
	lsh    *nlp.LSHIndex
	length int
	ids    []any // lsh gets positions in ids, since it uses IDs as keys of maps
}

func (x *indexer) Index(v mat.Vector, id any) {
	if x.lsh == nil && v.Len() > 0 {
		x.length = v.Len()
		x.lsh = nlp.NewLSHIndex(false, nlp.NewSimHash(trees*depth, x.length), nlp.NewLSHForest(depth, trees), distance)
		for n := range x.ids {
			x.lsh.Index(mat.NewVecDense(x.length, nil), n)
		}
	}
	if x.lsh != nil {
		x.lsh.Index(x.unit(v), len(x.ids))
	}
	x.ids = append(x.ids, id)
}

func (x *indexer) Search(q mat.Vector, k int) (nearest []find.Neighbour) {
	if k < 1 || x.lsh == nil {
		return nil
	}
	matches := x.lsh.Search(x.unit(q), min(k, len(x.ids)))
	slices.SortFunc(matches, func(a, b nlp.Match) int {
		return cmp.Or(cmp.Compare(a.Distance, b.Distance), a.ID.(int)-b.ID.(int))
	})
	for _, m := range matches {
		nearest = append(nearest, find.Neighbour{Distance: m.Distance, ID: x.ids[m.ID.(int)]})
	}
	return nearest
}

// unit returns a copy of v with the norm 1, or zeros if v has no direction.
func (x *indexer) unit(v mat.Vector) mat.Vector {
	values := make([]float64, x.length)
	for i := range min(x.length, v.Len()) {
		values[i] = v.AtVec(i)
	}
	if scale := 1 / floats.Norm(values, 2); scale > 0 && !math.IsInf(scale, 0) {
		floats.Scale(scale, values)
	} else {
		clear(values)
	}
	return mat.NewVecDense(x.length, values)
}

// distance compares results of unit. The cosine distance of nlp is NaN for zeros.
func distance(a, b mat.Vector) float64 { return max(0, 1-mat.Dot(a, b)) }

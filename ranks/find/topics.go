package find

import (
	"errors"
	"math/rand/v2"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"halorun/kernels/features"
)

// topics is a truncated SVD: it keeps the k directions in which images differ most.
type topics struct {
	k          int
	directions *mat.Dense // one in each row; zero if the images have fewer
}

// Fit finds the eigenvectors of the integer matrix of term by term. If there are fewer images than
// terms, the smaller matrix of image by image leads to the same ones.
func (t *topics) Fit(m mat.Matrix) Transformer {
	terms, images := m.Dims()
	switch {
	case min(terms, images, t.k) < 1:
		t.directions = nil
	case terms <= images:
		t.directions = eigenvectors(products(columnsOf(m).transposed()), t.k)
	default:
		shares, byTerm := eigenvectors(products(columnsOf(m)), t.k), columnsOf(m).transposed()
		t.directions = mat.NewDense(t.k, terms, nil)
		each(t.k, func(i int) {
			share, sums := make([]int8, images), make([]int32, terms)
			fill(share, shares.RawRowView(i))
			features.Dots(sums, share, byTerm.values, images)
			t.directions.SetRow(i, withLength(floatsOf(sums), 1))
		})
	}
	return t
}

func (t *topics) Transform(m mat.Matrix) (mat.Matrix, error) {
	if t.directions == nil {
		return nil, errors.New("the topics were not fitted to any image")
	}
	if err := checkTerms(m, t.directions.RawMatrix().Cols); err != nil {
		return nil, err
	}
	var out mat.Dense
	if d, ok := m.(mat.Diagonal); ok { // gonum would multiply all its zeros
		out.Apply(func(_, j int, v float64) float64 { return v * d.At(j, j) }, t.directions)
	} else {
		out.Mul(t.directions, m)
	}
	return &out, nil
}

// products returns the dot products of all columns. They are exact: parts are added as int64.
func products(c *columns) *mat.Dense {
	const part, block = 1 << 16, 32 // a part's sum fits into an int32, and a block into the cache
	_, n := c.Dims()
	all := mat.NewDense(n, n, nil)
	each((n+block-1)/block, func(b int) {
		first := b * block
		dots := make([]int32, min(block, n-first))
		for j := first; j < n; j++ {
			var sums [block]int64
			for at := 0; at < c.rows; at += part {
				features.Dots(dots, c.column(j)[at:min(at+part, c.rows)], c.values[first*c.rows+at:], c.rows)
				for i, dot := range dots {
					sums[i] += int64(dot)
				}
			}
			for i := range dots {
				all.Set(first+i, j, float64(sums[i]))
				all.Set(j, first+i, float64(sums[i]))
			}
		}
	})
	return all
}

// eigenvectors returns the first k eigenvectors of a matrix of products as rows, by subspace iteration
// (Halko, Martinsson and Tropp, SIAM Review 53, 2011). Those without an eigenvalue are zero.
func eigenvectors(a *mat.Dense, k int) *mat.Dense {
	const spare, rounds = 24, 3
	n, _ := a.Dims()
	size, random := min(n, k+spare), rand.New(rand.NewPCG(1, 2))
	basis, image := mat.NewDense(size, n, nil), mat.NewDense(size, n, nil)
	basis.Apply(func(_, _ int, _ float64) float64 { return random.Float64() - 0.5 }, basis)
	for range rounds {
		image.Mul(basis, a.T())
		basis, image = orthonormal(image), basis
	}
	var small, turned mat.Dense
	image.Mul(basis, a.T())
	small.Mul(image, basis.T())
	vectors := mat.NewDense(k, n, nil)
	var eigen mat.EigenSym
	if !eigen.Factorize(mat.NewSymDense(size, small.RawMatrix().Data), true) {
		vectors.Copy(basis) // nearly as good
		return vectors
	}
	turned.Mul(eigen.RawQ().T(), basis)
	values := eigen.RawValues() // ascending
	for i := 0; i < min(k, size) && values[size-1-i] > 1e-3*values[size-1]; i++ {
		vectors.SetRow(i, turned.RawRowView(size-1-i))
	}
	return vectors
}

// orthonormal makes the rows orthogonal and of length 1, or zero if they depend on earlier ones.
func orthonormal(m *mat.Dense) *mat.Dense {
	for i := range m.RawMatrix().Rows {
		row := withLength(m.RawRowView(i), 1)
		for j := range i {
			floats.AddScaled(row, -floats.Dot(row, m.RawRowView(j)), m.RawRowView(j))
		}
		if floats.Dot(row, row) < 1e-14 {
			clear(row)
		}
		withLength(row, 1)
	}
	return m
}

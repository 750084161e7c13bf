// Package nlp implements the steps of package find with github.com/james-bowman/nlp. It has only run
// with a stand-in for that package; see README.md.
package nlp

import (
	"errors"
	"fmt"
	"math"

	"github.com/james-bowman/nlp"
	"gonum.org/v1/gonum/mat"

	"halorun/ranks/find"
)

// Steps returns tf-idf and a truncated SVD for find.Learn. If Fit fails, Transform returns its error.
func Steps() find.Steps {
	return find.Steps{
		Weights: func() find.Transformer { return &step{inner: nlp.NewTfidfTransformer(), addsInput: true} },
		Topics:  func(k int) find.Transformer { return &step{inner: nlp.NewTruncatedSVD(k)} },
	}
}

type step struct {
	inner nlp.Transformer
	// addsInput raises all weights by 1, since nlp gives 0 to a word that every image has.
	addsInput bool
	terms     int
	err       error // of Fit
}

func (s *step) Fit(m mat.Matrix) find.Transformer {
	s.err = s.fit(m)
	return s
}

func (s *step) fit(m mat.Matrix) (err error) {
	defer catch(&err)
	var pictures int
	if s.terms, pictures = m.Dims(); s.terms == 0 || pictures == 0 {
		return errors.New("the matrix is empty")
	}
	in := mat.DenseCopyOf(m)
	if err := checkNumbers(in); err != nil {
		return err
	}
	s.inner.Fit(in)
	return nil
}

func (s *step) Transform(m mat.Matrix) (_ mat.Matrix, err error) {
	defer catch(&err)
	if s.err != nil {
		return nil, fmt.Errorf("fit: %w", s.err)
	}
	terms, pictures := m.Dims()
	if terms != s.terms || terms == 0 || pictures == 0 {
		return nil, fmt.Errorf("%d images with %d terms, but the step was fitted to %d terms", pictures, terms, s.terms)
	}
	// Gonum multiplies only dense matrices quickly, and find.Learn passes a diagonal one that is too
	// large to copy at once.
	const block = 128
	var in, out mat.Dense
	for first := 0; first < pictures; first += block {
		end := min(first+block, pictures)
		copyColumns(&in, m, first, end)
		result, err := s.inner.Transform(&in)
		if err != nil {
			return nil, err
		}
		rows, _ := result.Dims()
		if first == 0 {
			out.ReuseAs(rows, pictures)
		}
		out.Slice(0, rows, first, end).(*mat.Dense).Copy(result)
	}
	if s.addsInput {
		out.Add(&out, m)
	}
	if err := checkNumbers(&out); err != nil {
		return nil, err
	}
	return &out, nil
}

func copyColumns(dst *mat.Dense, m mat.Matrix, first, end int) {
	rows, _ := m.Dims()
	dst.Reset()
	dst.ReuseAs(rows, end-first)
	for i := range rows {
		row := dst.RawRowView(i)
		for j := range row {
			row[j] = m.At(i, first+j)
		}
	}
}

// catch turns a panic into an error. It must be deferred.
func catch(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("nlp failed: %v", p)
	}
}

func checkNumbers(m *mat.Dense) error {
	if sum := mat.Sum(m); math.IsNaN(sum) || math.IsInf(sum, 0) {
		return errors.New("the matrix has NaN or infinite values")
	}
	return nil
}

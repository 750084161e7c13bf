package find

import (
	"fmt"
	"math"

	"gonum.org/v1/gonum/mat"
)

// Transformer is a linear step that is learned from images. Its matrices have a row for each term
// and a column for each image.
type Transformer interface {
	Fit(mat.Matrix) Transformer
	Transform(mat.Matrix) (mat.Matrix, error)
}

// Indexer finds the vectors that are nearest to a query, by the cosine of their angle.
type Indexer interface {
	Index(v mat.Vector, id any)
	// Search returns up to k neighbours, the nearest first.
	Search(q mat.Vector, k int) []Neighbour
}

// Neighbour is an answer of an Indexer.
type Neighbour struct {
	Distance float64 // 1 − cosine
	ID       any
}

// Steps makes the steps with which a Model is learned.
type Steps struct {
	Weights func() Transformer
	Topics  func(k int) Transformer // gives at most k rows
}

// OwnSteps returns the steps of this package.
func OwnSteps() Steps {
	return Steps{func() Transformer { return new(weights) }, func(k int) Transformer { return &topics{k: k} }}
}

// weights gives rare words more weight (tf-idf). A word that every image has keeps the weight 1.
type weights struct{ of []float64 }

func (w *weights) Fit(m mat.Matrix) Transformer {
	words, images := m.Dims()
	w.of = make([]float64, words)
	for word := range words {
		has := 0
		for p := range images {
			if m.At(word, p) != 0 {
				has++
			}
		}
		w.of[word] = 1 + math.Log(float64(1+images)/float64(1+has))
	}
	return w
}

func (w *weights) Transform(m mat.Matrix) (mat.Matrix, error) {
	if err := checkTerms(m, len(w.of)); err != nil {
		return nil, err
	}
	var out mat.Dense
	out.Apply(func(word, _ int, v float64) float64 { return v * w.of[word] }, m)
	return &out, nil
}

func checkTerms(m mat.Matrix, want int) error {
	if terms, images := m.Dims(); terms != want || terms == 0 || images == 0 {
		return fmt.Errorf("%d images with %d terms, but the step was fitted to %d terms", images, terms, want)
	}
	return nil
}

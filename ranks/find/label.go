package find

import (
	"errors"
	"maps"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"
)

// Guess is the most likely kind of an image.
type Guess struct {
	N    int // the image's position in the Collection
	Kind string
	Sure float64 // about the share of such guesses that are right, if each image is of a known kind
}

// ErrOneKind means that labels leave nothing to choose.
var ErrOneKind = errors.New("label images of at least two kinds")

// Label guesses the kinds of all other images from the known ones, by ridge regression. How sure it
// is follows from how well it guesses each known image without its label.
func (c *Collection) Label(known map[int]string) ([]Guess, error) {
	kinds, examples := slices.Compact(slices.Sorted(maps.Values(known))), slices.Sorted(maps.Keys(known))
	if len(kinds) < 2 {
		return nil, ErrOneKind
	}
	vectorOf := c.vectors()
	x, right := mat.NewDense(len(examples), CodeBytes, nil), make([]int, len(examples))
	each(len(examples), func(i int) {
		x.SetRow(i, vectorOf(examples[i]))
		right[i], _ = slices.BinarySearch(kinds, known[examples[i]])
	})
	weights, heldOut, err := regress(x, right, len(kinds))
	if err != nil {
		return nil, err
	}
	sharpness := calibrate(heldOut, right)
	var guesses []Guess
	for n := range c.Len() {
		if _, ok := known[n]; !ok {
			guesses = append(guesses, Guess{N: n})
		}
	}
	each(len(guesses), func(i int) {
		scores := make([]float64, len(kinds))
		mat.NewVecDense(len(kinds), scores).MulVec(weights, mat.NewVecDense(CodeBytes, vectorOf(guesses[i].N)))
		kind := floats.MaxIdx(scores)
		guesses[i].Kind, guesses[i].Sure = kinds[kind], math.Exp(logChance(scores, kind, sharpness))
	})
	return guesses, nil
}

// vectors returns a function that describes an image, with the help of its neighbours in a sample.
func (c *Collection) vectors() func(n int) []float64 {
	sample := &columns{rows: kindBytes}
	for n := 0; n < c.Len(); n += 1 + c.Len()/SampleSize {
		sample.values = append(sample.values, c.code(n)[:kindBytes]...)
	}
	return func(n int) []float64 {
		kind := c.code(n)[:kindBytes]
		v := towardsNeighbours(kind, sample)
		floats.AddScaled(v, 1.0/codeUnit, floatsOf(kind))
		return append(withLength(v, 1), withLength(floatsOf(c.code(n)[kindBytes:]), 0.4)...)
	}
}

// regress returns the weights for each kind, and the scores that each example would get without itself.
func regress(x *mat.Dense, right []int, kinds int) (weights, heldOut *mat.Dense, err error) {
	const ridge = 1
	var spread, inverse, levers mat.Dense
	spread.Mul(x.T(), x)
	for i := range CodeBytes {
		spread.Set(i, i, spread.At(i, i)+ridge)
	}
	if err := inverse.Inverse(&spread); err != nil {
		return nil, nil, err
	}
	levers.Mul(x, &inverse)
	weights, heldOut = mat.NewDense(kinds, CodeBytes, nil), new(mat.Dense)
	for i, kind := range right {
		floats.Add(weights.RawRowView(kind), levers.RawRowView(i))
	}
	heldOut.Mul(x, weights.T())
	for i, kind := range right {
		own, scores := floats.Dot(levers.RawRowView(i), x.RawRowView(i)), heldOut.RawRowView(i)
		scores[kind] -= own
		floats.Scale(1/(1-own), scores)
	}
	return weights, heldOut, nil
}

// calibrate returns the sharpness with which scores foretell the right kinds best. One example's worth
// of doubt keeps a few lucky ones from making it sure.
func calibrate(scores *mat.Dense, right []int) (best float64) {
	most := math.Inf(-1)
	for sharpness := 0.5; sharpness < 200; sharpness *= 1.1 {
		sum := 0.0
		for i, kind := range right {
			row := scores.RawRowView(i)
			sum += logChance(row, kind, sharpness) + logChance(row, floats.MinIdx(row), sharpness)/float64(len(right))
		}
		if sum > most {
			best, most = sharpness, sum
		}
	}
	return best
}

// logChance returns the logarithm of a kind's softmax.
func logChance(scores []float64, kind int, sharpness float64) float64 {
	sharp := floats.ScaleTo(make([]float64, len(scores)), sharpness, scores)
	return sharp[kind] - floats.LogSumExp(sharp)
}

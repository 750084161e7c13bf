package find

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"halorun/kernels/features"
)

// ModelName identifies how features become Codes. It must change whenever that does.
const ModelName = "words-1024-topics-200-1"

// SampleSize is the number of images beyond which a Model hardly gets better.
const SampleSize = 2048

// A Code has two vectors of the length codeUnit: one for the kind of an image, and one for its copies.
const (
	CodeBytes = kindBytes + copyBytes
	kindBytes = 128
	copyBytes = 72
	codeUnit  = 180 // a single topic rarely has more than 127/180 of an image
)

const (
	aspectBins = 16
	kindTerms  = formCount + features.ColourBins + aspectBins
	copyTerms  = wordCount + features.ColourBins + pairCount
)

// Model turns features into Codes. It is safe for concurrent use.
type Model struct {
	words      vocabulary
	weights    []float64 // by word
	kind, copy projection
}

// projection turns terms into topics.
type projection struct {
	mean       []int8    // of the terms
	directions *columns  // one for each topic
	units      []float64 // by topic: the value of 1 in its direction
}

func newModel() *Model {
	empty := func(terms, topics int) projection {
		return projection{make([]int8, terms), newColumns(terms, topics), make([]float64, topics)}
	}
	return &Model{weights: make([]float64, wordCount), kind: empty(kindTerms, kindBytes), copy: empty(copyTerms, copyBytes)}
}

// Learn learns a Model from up to SampleSize images. Their order should follow from their content.
func Learn(sample []*features.Features, steps Steps) (*Model, error) {
	m := newModel()
	if len(sample) == 0 {
		return m, nil
	}
	m.words.learn(sample)
	counts := mat.NewDense(len(sample), wordCount, nil)
	each(len(sample), func(i int) { counts.SetRow(i, m.words.count(sample[i])) })
	weights, err := steps.Weights().Fit(counts.T()).Transform(mat.NewDense(wordCount, 1, ones(wordCount)))
	if err != nil {
		return nil, fmt.Errorf("weigh words: %w", err)
	}
	mat.Col(m.weights, 0, weights)
	kinds, copies := newColumns(kindTerms, len(sample)), newColumns(copyTerms, len(sample))
	each(len(sample), func(i int) { m.terms(kinds.column(i), copies.column(i), sample[i], counts.RawRowView(i)) })
	return m, errors.Join(m.kind.learn(kinds, steps, 0.1), m.copy.learn(copies, steps, 0.25))
}

func ones(n int) []float64 { return slices.Repeat([]float64{1}, n) }

// terms sets the terms of an image. The lengths say how much each feature counts. It changes counts.
func (m *Model) terms(kind, copy []int8, f *features.Features, counts []float64) {
	forms, whole := formsOf(f)
	colours, aspect := floatsOf(f.Colours[:]), make([]float64, aspectBins)
	for i := range aspect {
		off := 7*math.Log(float64(f.Width)/float64(f.Height)) - float64(i) + (aspectBins-1)/2.0
		aspect[i] = math.Exp(-off * off / 4)
	}
	for i, n := range counts {
		counts[i] = math.Sqrt(n) * m.weights[i]
	}
	round(kind, slices.Concat(withLength(forms, 800), withLength(colours, 180), withLength(aspect, 200)), 1)
	round(copy, slices.Concat(withLength(counts, 300), withLength(colours, 300), withLength(whole, 200)), 1)
}

// learn finds the topics of the terms, which it changes. The strongest topics, such as the brightness of
// the background, say little; each is divided by its energy to the power of even.
func (p *projection) learn(terms *columns, steps Steps, even float64) error {
	_, n := terms.Dims()
	sums := make([]int64, terms.rows)
	for j := range n {
		for i, v := range terms.column(j) {
			sums[i] += int64(v)
		}
	}
	round(p.mean, floatsOf(sums), 1/float64(n))
	each(n, func(j int) { p.centre(terms.column(j)) })
	directions, err := steps.Topics(len(p.units)).Fit(terms).Transform(mat.NewDiagDense(terms.rows, ones(terms.rows)))
	if err != nil {
		return fmt.Errorf("find topics: %w", err)
	}
	found, _ := directions.Dims()
	each(min(found, len(p.units)), func(t int) {
		unit, dots := fill(p.directions.column(t), mat.Row(nil, t, directions)), make([]int32, n)
		features.Dots(dots, p.directions.column(t), terms.values, terms.rows)
		p.units[t] = unit / math.Pow(1+unit*floats.Norm(floatsOf(dots), 2), 2*even)
	})
	return nil
}

func (p *projection) centre(terms []int8) {
	for i, mean := range p.mean {
		terms[i] = int8(min(max(int(terms[i])-int(mean), -127), 127))
	}
}

// project sets code to the topics of the terms, which it changes. It returns how much of their length
// the topics explain, from 0 to 1.
func (p *projection) project(code, terms []int8) (explained float64) {
	p.centre(terms)
	dots := make([]int32, len(code))
	features.Dots(dots, terms, p.directions.values, len(terms))
	topics := floatsOf(dots)
	for t, v := range topics {
		explained += v * v / max(1, dot(p.directions.column(t), p.directions.column(t)))
	}
	floats.Mul(topics, p.units)
	round(code, withLength(topics, codeUnit), 1)
	return math.Sqrt(explained / max(1, dot(terms, terms)))
}

// Code returns the CodeBytes bytes by which an image is found.
func (m *Model) Code(f *features.Features) []int8 {
	code, _ := m.code(f)
	return code
}

// code also returns how much of the image's kind the Model explains.
func (m *Model) code(f *features.Features) (code []int8, explained float64) {
	code, kind, copy := make([]int8, CodeBytes), make([]int8, kindTerms), make([]int8, copyTerms)
	m.terms(kind, copy, f, m.words.count(f))
	m.copy.project(code[kindBytes:], copy)
	return code, m.kind.project(code[:kindBytes], kind)
}

// parts returns all that a Model has learned.
func (m *Model) parts() []any {
	return []any{&m.words, m.weights, m.kind.mean, m.kind.directions.values, m.kind.units, m.copy.mean, m.copy.directions.values, m.copy.units}
}

// Encode returns the Model in about 1.2 MB.
func (m *Model) Encode() (b []byte) {
	for _, part := range m.parts() {
		b, _ = binary.Append(b, binary.LittleEndian, part) // all have fixed sizes
	}
	return b
}

// DecodeModel reverses Encode.
func DecodeModel(b []byte) (*Model, error) {
	m, r := newModel(), bytes.NewReader(b)
	for _, part := range m.parts() {
		if err := binary.Read(r, binary.LittleEndian, part); err != nil {
			return nil, fmt.Errorf("damaged vocabulary: %w", err)
		}
	}
	return m, nil
}

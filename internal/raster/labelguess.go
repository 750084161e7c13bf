package raster

import (
	"cmp"
	"image"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
)

// guessLabels notes in the forms whether the stack and its partners look like labels, since few
// files of scans mark theirs. first describes the first plane.
func (s *Stack) guessLabels(first *source.Header) error {
	like, err := looksLikeLabels(s.Count, func(plane int) (source.Source, error) { return s.openOwn(plane, false) })
	if err != nil {
		return err
	}
	for i := range s.Forms {
		s.Forms[i].Info.LikeLabels = like.holds
		s.Forms[i].Info.Corrections = slices.Concat(s.Forms[i].Info.Corrections, like.corrections)
	}

	a := s.planes.Arranged()
	for j, p := range s.partners {
		if p.planes == nil { // its only view may be a stream, which the job still needs
			continue
		}
		like, err := looksLikeLabels(s.Count, func(plane int) (source.Source, error) {
			return p.view(a.Original(plane), a.Count, view.GridOf(first, s.name))
		})
		if err != nil {
			return p.Blame(err)
		}
		for i := range s.Forms {
			s.Forms[i].Info.With[j].LikeLabels = like.holds
			s.Forms[i].Info.Corrections = slices.Concat(s.Forms[i].Info.Corrections, like.corrections)
		}
	}
	return nil
}

type labelGuess struct {
	holds       bool
	corrections []string // of steps that pick because of it
}

// looksLikeLabels examines the middle of a few planes out of count.
func looksLikeLabels(count int, open func(plane int) (source.Source, error)) (guess labelGuess, _ error) {
	const planes, enough = 16, 1 << 14
	e, n := labelEvidence{values: map[float64]float64{}}, min(planes, count)
	for i := range n {
		r, err := open((2*i + 1) * count / (2 * n))
		if err != nil {
			return guess, err
		}
		possible, err := e.weigh(r)
		r.Close()
		if !possible || (e.runs > enough && !e.supports()) {
			return guess, err
		}
	}
	if guess.holds = e.supports(); guess.holds && e.disguised {
		guess.corrections = []string{"labels with a scale, -1 or a mask"}
	}
	return guess, nil
}

// labelEvidence counts the runs of equal samples in rows.
type labelEvidence struct {
	values      map[float64]float64 // the sample of each label, for up to one more than fewLabels
	runs, rough int                 // a rough run is one sample, or one step of a slope
	disguised   bool                // the labels are not plain numbers from 0 on
}

// fewLabels is the number of values that count as labels in any arrangement.
const fewLabels = 16

func (e *labelEvidence) supports() bool {
	return (e.runs > 0 && len(e.values) <= fewLabels) || 2*e.rough < e.runs
}

// weigh counts the runs in the middle of a plane. possible is false if the plane cannot have labels, and after an error.
func (e *labelEvidence) weigh(r source.Source) (possible bool, _ error) {
	h := r.Describe()
	if h.Kind == metadata.Labels || (h.Channels > 1 && (h.Channels > 2 || !h.Alpha)) { // marked labels need no guess
		return false, nil
	}
	band := h.FirstBand()
	scale, tolerance := cmp.Or(band.Scale, 1), 0.0
	if band.IsScaled() || h.Unscaled { // nibabel stretches labels over the range of the type
		tolerance = 0.25
	}
	e.disguised = e.disguised || tolerance > 0 || h.Alpha

	possible = true
	err := middleRows(r, func(row []float64) {
		for x, before := 0, math.NaN(); x < len(row) && possible; {
			v, start := row[x], x
			for x++; x < len(row) && row[x] == v; {
				x++
			}
			value := float64(v*scale) + band.Offset
			label := math.Round(value)
			if label < 0 || !(math.Abs(value-label) <= tolerance) {
				e.disguised, possible = true, math.Abs(value+1) <= tolerance || isMissing(&h.Info, v)
				continue
			}
			if x-start == 1 || math.Abs(v-before) == 1 {
				e.rough++
			}
			if sample, known := e.values[label]; known {
				possible = sample == v // otherwise they are small measurements
			} else if len(e.values) <= fewLabels {
				e.values[label] = v
			}
			e.runs++
			before = v
		}
	})
	return possible && err == nil, err
}

func isMissing(in *Info, v float64) bool {
	marker, ok := in.Nodata.In(in.Type)
	return math.IsNaN(v) || (ok && v == marker)
}

// middleRows calls do for the rows in the middle of a plane, with their first band. Transparent pixels are NaN.
func middleRows(r source.Source, do func(row []float64)) error {
	const side = 1024
	h := r.Describe()
	middle := image.Rect(0, 0, min(side, h.Width), min(side, h.Height))
	box, done := source.BorrowBox(middle.Add(image.Pt(h.Width, h.Height).Sub(middle.Max).Div(2)), h.PixelBytes())
	defer done()
	if err := r.Read(box); err != nil {
		return err
	}
	values := make([]float64, box.Dx())
	for _, row := range box.Rows() {
		for x := range values {
			values[x] = h.Type.At(row, x*h.Channels)
			if h.Alpha && h.Type.At(row, (x+1)*h.Channels-1) == 0 {
				values[x] = math.NaN()
			}
		}
		do(values)
	}
	return nil
}

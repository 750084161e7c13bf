package raster

import (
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
		s.Forms[i].Info.LikeLabels = like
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
			s.Forms[i].Info.With[j].LikeLabels = like
		}
	}
	return nil
}

// looksLikeLabels examines the middle of a few planes out of count.
func looksLikeLabels(count int, open func(plane int) (source.Source, error)) (bool, error) {
	const planes, enough = 16, 1 << 14
	e, n := labelEvidence{values: map[float64]bool{}}, min(planes, count)
	for i := range n {
		r, err := open((2*i + 1) * count / (2 * n))
		if err != nil {
			return false, err
		}
		possible, err := e.weigh(r)
		r.Close()
		if !possible || (e.runs > enough && !e.supports()) {
			return false, err
		}
	}
	return e.supports(), nil
}

// labelEvidence counts the runs of equal samples in rows.
type labelEvidence struct {
	values      map[float64]bool // up to one more than fewLabels
	runs, rough int              // a rough run is one sample, or one step of a slope
}

// fewLabels is the number of values that count as labels in any arrangement.
const fewLabels = 16

func (e *labelEvidence) supports() bool { return len(e.values) <= fewLabels || 2*e.rough < e.runs }

// weigh counts the runs in the middle of a plane. possible is false if the plane cannot have labels, and after an error.
func (e *labelEvidence) weigh(r source.Source) (possible bool, _ error) {
	const side = 1024
	h := r.Describe()
	if h.Kind == metadata.Labels { // no guess is needed
		return false, nil
	}
	if h.Channels > 1 || h.Unscaled || slices.ContainsFunc(h.Bands, metadata.Meaning.IsScaled) {
		return false, nil
	}
	middle := image.Rect(0, 0, min(side, h.Width), min(side, h.Height))
	box, done := source.BorrowBox(middle.Add(image.Pt(h.Width, h.Height).Sub(middle.Max).Div(2)), h.PixelBytes())
	defer done()
	if err := r.Read(box); err != nil {
		return false, err
	}

	for _, row := range box.Rows() {
		for x, before := 0, math.NaN(); x < box.Dx(); {
			v, start := h.Type.At(row, x), x
			if v < 0 || v != math.Floor(v) {
				return false, nil
			}
			for x < box.Dx() && h.Type.At(row, x) == v {
				x++
			}
			if x-start == 1 || math.Abs(v-before) == 1 {
				e.rough++
			}
			if len(e.values) <= fewLabels {
				e.values[v] = true
			}
			e.runs++
			before = v
		}
	}
	return true, nil
}

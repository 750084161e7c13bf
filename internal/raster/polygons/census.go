package polygons

import (
	"context"
	"errors"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/readable"
)

// ErrNoOverlap means that all polygons lie outside the image.
var ErrNoOverlap = errors.New("no polygon touches the image")

// What the census finds out about a feature.
const (
	hasPolygon = 1 << iota // or a point that is drawn
	keepsPixels
	losesPixels
)

// Census counts the features that overlap, or that hold no pixel in any of the drawings. united
// says that only the union of the features matters, so that none loses pixels to another.
func (s *Set) Census(ctx context.Context, united bool, drawings ...*Drawing) (notice.List, error) {
	switch {
	case len(s.polygons) > 0 || s.eachFeature && len(s.points) > 0:
	case s.measured && len(s.points) > 0:
		return nil, notice.Errorf("the file has no polygons; option overlap=each measures points")
	default:
		return nil, errors.New("the file has no polygons; points and lines need a buffer around them")
	}
	facts, inside := make([]byte, s.features+2), 0
	for _, p := range s.polygons {
		facts[p.label] = hasPolygon
	}
	for i := 0; s.eachFeature && i < len(s.points); i++ {
		facts[s.points[i].label] = hasPolygon
	}

	var forSmall notice.Text
	for _, d := range drawings {
		inside += d.inside
		taken := make([][stripRows]uint64, d.bounds.Dx()/64+1)
		for spans := range d.Spans(d.bounds) {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			inside += len(spans)
			if united || s.eachFeature {
				for _, span := range spans {
					facts[span.label] |= keepsPixels
				}
			} else if len(spans) > 0 {
				clear(taken)
				note(facts, spans, taken)
			}
		}
		for _, strip := range d.strips { // weights help only the features that touch the image
			if slices.ContainsFunc(strip, func(p path) bool { return facts[p.label] == hasPolygon }) {
				forSmall = "{} weighs each pixel by its covered part"
			}
		}
	}
	if inside == 0 {
		return nil, ErrNoOverlap
	}
	return s.notices(facts[1:s.features+1], forSmall), nil
}

// notices counts the features with the same facts, and returns a notice for each count.
// forSmall is the remedy for features without a pixel.
func (s *Set) notices(facts []byte, forSmall notice.Text) (notices notice.List) {
	var count [8]int
	for _, f := range facts {
		count[f]++
	}
	tell := func(n int, what, option string, remedy notice.Text) {
		told := notice.Of(what, readable.Count(n, "feature"))
		if s.measured && remedy != "" {
			told = told.Use(option, remedy)
		}
		if n > 0 {
			notices.Add(told)
		}
	}

	const each = "overlap=each"
	const ignored = "%s ignored: points, lines and empty geometries hold no pixel"
	hidden := count[hasPolygon|losesPixels]
	tell(hidden+count[hasPolygon|losesPixels|keepsPixels], "later features overlap %s, and get the shared pixels", each, "{} measures each over all its pixels")
	tell(hidden, "the overlaps leave no pixel for %s", each, "{} gives each its row")
	if s.weighted {
		tell(count[hasPolygon], "no part of the image lies in %s", "", "")
	} else {
		tell(count[hasPolygon], "no pixel of the image has its centre in %s", "weights=area", forSmall)
	}
	switch {
	case s.eachFeature:
		tell(count[0], "%s ignored: lines and empty geometries hold no pixel", "", "")
	case len(s.points) > 0:
		tell(count[0], ignored, each, "{} measures points")
	default:
		tell(count[0], ignored, "", "")
	}
	return notices
}

// note finds out which features keep or lose pixels of a strip. taken has a bit for each pixel.
func note(facts []byte, spans []Span, taken [][stripRows]uint64) {
	end := len(spans)
	for i, s := range slices.Backward(spans) {
		for x, bits := range s.words {
			later := taken[x][s.Y%stripRows]
			if bits&later != 0 {
				facts[s.label] |= losesPixels
			}
			if bits&^later != 0 {
				facts[s.label] |= keepsPixels
			}
		}
		if i == 0 || spans[i-1].label != s.label { // only now, since the parts of one feature may overlap
			for _, s := range spans[i:end] {
				for x, bits := range s.words {
					taken[x][s.Y%stripRows] |= bits
				}
			}
			end = i
		}
	}
}

// words yields the bits of the span in each word of 64 columns.
func (s Span) words(yield func(int, uint64) bool) {
	for x := s.Lo / 64; x*64 < s.Hi; x++ {
		end, first := uint64(1)<<(s.Hi-x*64), uint64(1)<<max(0, s.Lo-x*64)
		if !yield(x, end-first) {
			return
		}
	}
}

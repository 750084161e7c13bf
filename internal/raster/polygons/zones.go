package polygons

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/kernels"
)

// point is a Point, or a part of a MultiPoint.
type point struct {
	at    Point
	label uint32
	plane Plane
}

// ForMeasuring returns a copy whose drawings have source.Zones. With each, a feature has all its
// pixels, also those of later features, and a point has the pixel in which it lies. weighted
// implies each, and gives a feature the covered part of every pixel that it touches.
func (s *Set) ForMeasuring(each, weighted bool) *Set {
	own := *s
	own.measured, own.eachFeature, own.weighted = true, each || weighted, weighted
	if weighted {
		own.polygons = slices.Clone(s.polygons)
		own.bytes += s.bytes / 2 // the original stays, too
		for i, p := range s.polygons {
			own.polygons[i].rings = oriented(p.rings)
		}
	}
	if !own.eachFeature {
		return &own
	}
	for _, p := range s.points {
		own.Last = Plane{max(own.Last.Z, p.plane.Z), max(own.Last.T, p.plane.T)}
	}
	return &own
}

// movePoints gives a copy of a set its own points, which a function has moved as rings of one
// corner. It drops those that lie far from the image.
func (s *Set) movePoints(move func([]Corner) ([]Corner, error)) error {
	if !s.eachFeature || s.points == nil {
		return nil
	}
	corners := make([]Corner, len(s.points))
	for i, p := range s.points {
		corners[i] = Corner{p.at[0], p.at[1], float64(i)}
	}
	found, err := move(corners)

	var moved []point
	for _, c := range found {
		if c[2] >= 0 {
			p := s.points[int(c[2])]
			p.at = Point(c[:])
			moved = append(moved, p)
		}
	}
	s.points = moved
	return err
}

const rounding = 1e-7 // of a pixel; toPixels may move a point off a border by so much

// addPoint adds the pixel of a point as a square. A point on a border belongs to the later pixel.
func (d *Drawing) addPoint(p point, toPixels metadata.Placement, shift float64) {
	x, y := toPixels.At(p.at[0]+shift, p.at[1])
	x, y = math.Floor(x+rounding), math.Floor(y+rounding)
	if x >= 0 && y >= 0 && x < float64(d.bounds.Dx()) && y < float64(d.bounds.Dy()) {
		square := path{[]Point{{x, y}, {x, y + 1}, {x + 1, y + 1}, {x + 1, y}}, &extent{label: p.label, left: x, right: x + 1}}
		d.index(square)
		if d.set.weighted { // a polygon of the same feature may turn the other way, and cancel one
			d.index(square)
		}
	}
}

// zones returns nil unless the set is ForMeasuring.
func (d *Drawing) zones() *source.Zones {
	if !d.set.measured {
		return nil
	}
	z := &source.Zones{Columns: d.columns, WeightBits: d.weightBits}
	if d.set.eachFeature {
		z.NewRows = d.newRows
	}
	return z
}

// cover has the rows and the columns of all spans in a strip.
type cover struct {
	found   sync.Once
	rows    kernels.Rows
	columns []kernels.Rows
}

func (d *Drawing) findCover(n int) {
	c := &d.covers[n]
	c.rows = kernels.Rows{Lo: math.MaxInt}
	var runs []kernels.Rows
	for _, span := range new(scan).strip(d, n, d.bounds) {
		c.rows = kernels.Rows{Lo: min(c.rows.Lo, span.Y), Hi: max(c.rows.Hi, span.Y+1)}

		// Most spans touch the one before, which leaves few runs to sort.
		if last := len(runs) - 1; last >= 0 && span.Lo <= runs[last].Hi && runs[last].Lo <= span.Hi {
			runs[last] = kernels.Rows{Lo: min(runs[last].Lo, span.Lo), Hi: max(runs[last].Hi, span.Hi)}
		} else {
			runs = append(runs, kernels.Rows{Lo: span.Lo, Hi: span.Hi})
		}
	}
	c.columns = slices.Clone(kernels.Merged(runs))
}

// columns implements source.Zones.Columns.
func (d *Drawing) columns(rows kernels.Rows) (all []kernels.Rows) {
	for n := rows.Lo / stripRows; n*stripRows < rows.Hi && n < len(d.strips); n++ {
		c := &d.covers[n]
		c.found.Do(func() { d.findCover(n) })
		switch {
		case c.rows.Hi <= rows.Lo || rows.Hi <= c.rows.Lo:
		case all == nil:
			all = c.columns
		default:
			all = kernels.Merged(slices.Concat(all, c.columns))
		}
	}
	return all
}

// newRows implements source.Zones.NewRows.
func (d *Drawing) newRows() func(y int) []source.Span {
	var s scan
	var rows [stripRows][]source.Span
	held := -1
	return func(y int) []source.Span {
		if n := y / stripRows; n != held {
			for i := range rows {
				rows[i] = rows[i][:0]
			}
			for _, span := range s.strip(d, n, d.bounds) {
				row := &rows[span.Y%stripRows]
				*row = append(*row, source.Span{Lo: uint32(span.Lo), Hi: uint32(span.Hi), Label: span.label, Weight: span.weight})
			}
			held = n
		}
		row := &rows[y%stripRows]
		*row = joinSpans(*row)
		return *row
	}
}

// joinSpans sorts spans by feature and column, and joins those of a feature whose parts touch or
// overlap.
func joinSpans(spans []source.Span) []source.Span {
	slices.SortFunc(spans, func(a, b source.Span) int {
		return cmp.Compare(uint64(a.Label)<<32|uint64(a.Lo), uint64(b.Label)<<32|uint64(b.Lo))
	})
	all := spans[:0]
	for _, s := range spans {
		if last := len(all) - 1; last >= 0 && all[last].Label == s.Label && all[last].Weight == s.Weight && s.Lo <= all[last].Hi {
			all[last].Hi = max(all[last].Hi, s.Hi)
		} else {
			all = append(all, s)
		}
	}
	return all
}

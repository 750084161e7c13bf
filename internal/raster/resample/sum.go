package resample

import (
	"image"
	"math"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// Sum computes an area of the result from one row of the source after another. Its memory grows with the
// width and the height of the rectangle Under the area, not with their product.
type Sum struct {
	plan    *Plan
	bands   []band
	columns []tap
	rows    []openRow // that are not finished, in the order of the source's rows
	unused  []openRow // for their memory
	y       int       // of the next row of the source
	next    *Sum      // gets the finished rows; may be nil

	values, valid []float64 // of one band of that row
	across, kept  []float64 // that row weighted along x, and the weight of its valid samples; interleaved
}

// openRow is a row of the result that waits for rows of the source.
type openRow struct {
	tap
	dst   []byte
	sums  []float64
	added float64 // the weights so far
	// The fields below are empty until a sample is missing.
	kept []float64 // the weights of valid samples so far; NaN if the result is missing anyway
	runs []run     // for Cubic
}

// run counts adjacent valid samples.
type run struct{ last, longest int32 }

func (r *run) add(valid bool) {
	r.last++
	if !valid {
		r.last = 0
	}
	r.longest = max(r.longest, r.last)
}

func (r run) suffices(taps int) bool { return int(r.longest) >= taps/2 }

// Begin starts to fill dst, the rows of an area of the result. They are complete when the Sum has got all rows of
// the rectangle Under the area.
func (p *Plan) Begin(dst [][]byte, area image.Rectangle) *Sum {
	s := p.begin(dst, area)
	if p.Before == nil {
		return s
	}
	between := p.under(area)
	row := make([]byte, between.Dx()*len(p.Bands)*p.Type.Bytes())
	first := p.Before.begin(slices.Repeat([][]byte{row}, between.Dy()), between)
	first.next = s
	return first
}

func (p *Plan) begin(dst [][]byte, area image.Rectangle) *Sum {
	s, n := &Sum{plan: p}, len(p.Bands)
	size := n * p.Result().Bytes()
	missing := make([]byte, size)
	for i := range n {
		s.bands = append(s.bands, p.band(i))
		p.Result().Set(missing, i, s.bands[i].missing)
	}
	inside := p.Inside(area)
	for y := 0; inside != area && y < area.Dy(); y++ {
		for x := range area.Dx() {
			copy(dst[y][x*size:], missing)
		}
	}
	if inside.Empty() {
		return s
	}
	x, y := p.axes()
	s.columns, s.rows = x.weights(inside.Min.X, inside.Max.X), make([]openRow, inside.Dy())
	for i, t := range y.weights(inside.Min.Y, inside.Max.Y) {
		s.rows[i] = openRow{tap: t, dst: dst[inside.Min.Y-area.Min.Y+i][(inside.Min.X-area.Min.X)*size:][:inside.Dx()*size]}
	}
	if y.Step < 0 {
		slices.Reverse(s.rows)
	}
	width := p.under(area).Dx()
	s.values, s.valid = make([]float64, width), make([]float64, width)
	s.across, s.kept = make([]float64, n*inside.Dx()), make([]float64, n*inside.Dx())
	return s
}

// Add takes the next row of the rectangle Under the area, from the top.
func (s *Sum) Add(src []byte) {
	missing := false
	for i := range s.bands {
		if !s.addAcross(src, i) {
			continue
		}
		if !missing {
			fill(s.kept, 1)
		}
		missing = true
		s.weighMissing(i)
	}
	for i := 0; i < len(s.rows) && s.rows[i].first <= s.y; i++ {
		s.addDown(&s.rows[i], missing)
	}
	s.y++
	for len(s.rows) > 0 && s.rows[0].first+len(s.rows[0].weights) == s.y {
		s.finish(&s.rows[0])
		s.unused, s.rows = append(s.unused, s.rows[0]), s.rows[1:]
	}
}

// addAcross weighs a band of a row along x. It reports whether samples are missing; s.valid then says which.
func (s *Sum) addAcross(src []byte, i int) (missing bool) {
	b, n := &s.bands[i], len(s.bands)
	if b.mask >= 0 {
		widen(s.valid, src, s.plan.Type, b.mask, n)
	}
	widen(s.values, src, s.plan.Type, i, n)
	for x := 0; s.plan.Bands[i].Binary && x < len(s.values); x++ {
		if s.values[x] != 0 {
			s.values[x] = s.plan.Bands[i].Most
		}
	}
	missing = b.findMissing(s.valid, s.values)
	weigh(s.across[i:], n, s.values, s.columns)
	for k := 0; missing && s.plan.Filter == WarpLinear && k < len(s.rows) && s.rows[k].first <= s.y; k++ {
		if s.rows[k].centre == s.y {
			s.dropCentres(&s.rows[k], i)
		}
	}
	return missing
}

// weigh sets each step-th value of dst to the weighted sum for a column.
func weigh(dst []float64, step int, values []float64, columns []tap) {
	for x := range columns {
		w := columns[x].weights
		v := values[columns[x].first:][:len(w)]
		switch len(w) {
		case 2:
			dst[x*step] = float64(w[0]*v[0]) + float64(w[1]*v[1])
		case 4:
			dst[x*step] = float64(w[0]*v[0]) + float64(w[1]*v[1]) + float64(w[2]*v[2]) + float64(w[3]*v[3])
		default:
			sum := 0.
			for k := range w {
				sum += float64(w[k] * v[k])
			}
			dst[x*step] = sum
		}
	}
}

// weighMissing sets a band of s.kept. Columns without missing samples get exactly 1, so that they
// agree with rows in which no sample is missing.
func (s *Sum) weighMissing(i int) {
	n, filter := len(s.bands), s.plan.Filter
	weigh(s.kept[i:], n, s.valid, s.columns)
	for x := range s.columns {
		c, at := &s.columns[x], x*n+i
		if filter == Cubic {
			var r run
			for _, v := range s.valid[c.first:][:len(c.weights)] {
				r.add(v != 0)
			}
			if !r.suffices(len(c.weights)) {
				s.kept[at] = -1
			}
		}
		switch kept := s.kept[at]; {
		case kept == c.sum:
			s.kept[at] = 1
		case kept <= 0:
			s.across[at], s.kept[at] = 0, 0
		case filter == Linear || filter == Cubic:
			s.across[at], s.kept[at] = s.across[at]/kept, 1
		}
	}
}

// dropCentres makes the results of a band missing if their centre lies on a missing sample of the
// current row.
func (s *Sum) dropCentres(r *openRow, i int) {
	s.open(r, true)
	for x := range s.columns {
		if s.valid[s.columns[x].centre] == 0 {
			r.kept[x*len(s.bands)+i] = math.NaN()
		}
	}
}

// open gives a row its memory. If samples are missing, the row also gets memory to count them.
func (s *Sum) open(r *openRow, missing bool) {
	n := len(s.across)
	if last := len(s.unused) - 1; r.sums == nil && last >= 0 {
		old := &s.unused[last]
		r.sums, r.kept, r.runs, s.unused = old.sums, old.kept[:0], old.runs[:0], s.unused[:last]
		clear(r.sums)
	} else if r.sums == nil {
		r.sums = make([]float64, n)
	}
	if !missing || len(r.kept) > 0 {
		return
	}
	r.kept = slices.Grow(r.kept, n)[:n]
	fill(r.kept, r.added)
	if s.plan.Filter == Cubic {
		r.runs = slices.Grow(r.runs, n)[:n]
		fill(r.runs, run{int32(s.y - r.first), int32(s.y - r.first)})
	}
}

// addDown adds the current row of the source to a row of the result.
func (s *Sum) addDown(r *openRow, missing bool) {
	s.open(r, missing)
	w := r.weights[s.y-r.first]
	addScaled(r.sums, s.across, w)
	r.added += w
	if missing {
		addScaled(r.kept, s.kept, w)
	}
	for i := 0; !missing && i < len(r.kept); i++ {
		r.kept[i] += w
	}
	for i := range r.runs {
		r.runs[i].add(!missing || s.kept[i] != 0)
	}
}

func addScaled(sums, values []float64, w float64) {
	values = values[:len(sums)]
	for i, v := range values {
		sums[i] += float64(w * v)
	}
}

// finish writes a row of the result.
func (s *Sum) finish(r *openRow) {
	t, n := s.plan.Result(), len(s.bands)
	for i, run := range r.runs {
		if !run.suffices(len(r.weights)) {
			r.kept[i] = math.NaN()
		}
	}
	for i, kept := range r.kept {
		if kept != r.sum {
			r.sums[i] /= kept
		}
	}
	for b := range s.bands {
		if most := s.plan.Bands[b].Most; most != 0 {
			for i := b; i < len(r.sums); i += n {
				r.sums[i] = min(max(math.Round(r.sums[i]), 0), most)
			}
		}
		s.bands[b].avoidNodata(r.sums[b:], n, t)
		for i := b; i < len(r.kept); i += n {
			if kept := r.kept[i]; kept != r.sum && !(kept > 0) {
				r.sums[i] = s.bands[b].missing
			}
		}
	}
	dtype.Convert(r.dst, t, rowbuf.Bytes(r.sums), dtype.Float64, gain(t), 0)
	if s.next != nil {
		s.next.Add(r.dst)
	}
}

func fill[T any](all []T, v T) {
	for i := range all {
		all[i] = v
	}
}

package kernels

import (
	"math"
	"slices"
)

// nodataApplier is the fast path of nodataRule. Most pictures have few holes, or few large ones. So it
// computes the first layer, and then mends only those strips of columns that have missing samples.
type nodataApplier struct {
	*layered
	*nodataRule
	source, target gaps
	columns, rows  footprint
	least          float64
	colours        *Pipeline
	strips         []gapStrip
	next           int       // the row after the last ones that were computed
	src            [][]byte  // the input of the current call
	first          int       // the number of its first row
	found          [][]found // for each of its rows and each strip; nil if no sample of the row is missing
	holes          []bool    // for each strip, whether any of these rows has a missing sample
	near, covered  census
	sums           [][]byte
}

// gapStrip is some columns of the result.
type gapStrip struct {
	out, in Rows      // its columns, and those of the input that they depend on
	spans   [][2]Rows // near and covered columns for each column of out, counted from in.Lo
	means   *Pipeline // computes its second layer; nil until that is needed
	shape   Shape     // of the result of means
	first   int       // the column with which that begins
}

func (r *nodataRule) bind(l *layered) Applier {
	marked := l.to
	marked.Nodata = r.marks
	a := &nodataApplier{layered: l, nodataRule: r, source: gapsOf(l.from, l.in), target: gapsOf(marked, l.out), next: -1}
	a.columns, a.rows = r.footprints(l)
	if l.average != nil {
		a.least = r.leastWeight(l)
	}
	// A strip is much wider than what it shares with its neighbours.
	width := max(128, 2*a.columns.near(l.out.Width/2).Len()*l.out.Width/l.in.Width)
	for x := 0; x < l.out.Width; x += width {
		out := Rows{x, min(x+width, l.out.Width)}
		in := a.columns.near(x).hull(a.columns.covered(x)).hull(a.columns.near(out.Hi - 1)).hull(a.columns.covered(out.Hi - 1))
		a.strips = append(a.strips, gapStrip{out: out, in: in})
	}
	a.holes = make([]bool, len(a.strips))
	a.colours = NewPipeline(l.plain, func(y int, dst [][]byte) error {
		for i, row := range dst {
			copy(row, a.src[y-a.first+i])
			for s, f := range a.found[y-a.first+i] {
				if f&foundMissing != 0 { // a weight of 0 does not hide a NaN
					a.source.blank(pixelsOf(row, a.strips[s].in, l.in))
				}
			}
		}
		return nil
	})
	return a
}

// pixelsOf returns some columns of a row.
func pixelsOf(row []byte, columns Rows, s Shape) []byte {
	return row[columns.Lo*s.Channels : columns.Hi*s.Channels]
}

// Apply implements Applier.
func (a *nodataApplier) Apply(dst, src [][]byte, out Rows) {
	a.advance(src, out)
	run(a.colours, out, dst, a.out)
	clear(a.holes)
	for _, strips := range a.found {
		for s, f := range strips {
			a.holes[s] = a.holes[s] || f&foundMissing != 0
		}
	}
	for _, row := range dst {
		a.target.settle(row)
	}
	for s, holes := range a.holes {
		a.near.rows, a.covered.rows = Rows{}, Rows{}
		for y := out.Lo; holes && y < out.Hi; y++ {
			part, covered := pixelsOf(dst[y-out.Lo], a.strips[s].out, a.out), a.foundIn(s, a.rows.covered(y))
			if covered == foundMissing {
				a.target.fill(part)
			} else if (covered|a.foundIn(s, a.rows.near(y)))&foundMissing != 0 {
				a.mend(part, s, y)
			}
		}
	}
}

// advance takes the input of a call, and looks for missing samples in the rows that are new.
func (a *nodataApplier) advance(src [][]byte, out Rows) {
	first := a.InRows(out).Lo
	known := a.found[min(max(first-a.first, 0), len(a.found)):]
	if out.Lo != a.next { // another picture may begin, and rows of the latest one are in the pipelines
		known = nil
		a.colours.forget()
		for _, s := range a.strips {
			if s.means != nil {
				s.means.forget()
			}
		}
	}
	a.src, a.first, a.next, a.found = src, first, out.Hi, append(a.found[:0], known...)
	for _, row := range src[min(len(known), len(src)):] {
		var strips []found
		if a.source.find(row)&foundMissing != 0 {
			strips = make([]found, len(a.strips))
			for s := range strips {
				strips[s] = a.source.find(pixelsOf(row, a.strips[s].in, a.in))
			}
		}
		a.found = append(a.found, strips)
	}
}

// foundIn returns what some rows have in strip s.
func (a *nodataApplier) foundIn(s int, rows Rows) (all found) {
	for _, strips := range a.found[rows.Lo-a.first : rows.Hi-a.first] {
		if strips == nil {
			all |= foundValid
		} else {
			all |= strips[s]
		}
	}
	return all
}

// census counts the missing samples of a strip in some rows.
type census struct {
	rows    Rows
	columns []int32 // for each sample of a row
	left    []int   // for each sample, those of its band in the columns before it
}

// count lets a census move down to other rows of strip s.
func (a *nodataApplier) count(c *census, s int, rows Rows) {
	in, step := a.strips[s].in, a.in.Channels/a.from.Type.Bytes()
	if rows.Lo >= c.rows.Hi {
		n := in.Len() * step
		c.rows, c.columns, c.left = Rows{rows.Lo, rows.Lo}, append(c.columns[:0], make([]int32, n)...), append(c.left[:0], make([]int, n+step)...)
	}
	add := func(from, to int, by int32) {
		for y := from; y < to; y++ {
			if a.foundIn(s, Rows{y, y + 1})&foundMissing != 0 {
				a.source.count(c.columns, pixelsOf(a.src[y-a.first], in, a.in), by)
			}
		}
	}
	add(c.rows.Lo, rows.Lo, -1)
	add(c.rows.Hi, rows.Hi, 1)
	c.rows = rows
	for i, n := range c.columns {
		c.left[i+step] = c.left[i] + int(n)
	}
}

// mend replaces the samples of strip s in row y that are near missing ones.
func (a *nodataApplier) mend(dst []byte, s, y int) {
	strip, t := &a.strips[s], a.from.Type
	for x := strip.out.Lo + len(strip.spans); x < strip.out.Hi; x++ {
		strip.spans = append(strip.spans, [2]Rows{a.columns.near(x).shifted(-strip.in.Lo), a.columns.covered(x).shifted(-strip.in.Lo)})
	}
	a.count(&a.near, s, a.rows.near(y))
	if a.average != nil {
		a.count(&a.covered, s, a.rows.covered(y))
	}
	from, to := a.in.Channels/t.Bytes(), a.out.Channels/a.to.Type.Bytes()
	bands, results := a.from.Bands(a.in), a.to.Bands(a.out)
	own := pixelsOf(a.src[a.rows.covered(y).Lo-a.first], strip.in, a.in)
	var sums []float32
	for x, span := range strip.spans {
		before, after, covered := a.near.left[span[0].Lo*from:], a.near.left[span[0].Hi*from:], span[1]
		mixed := a.mixes && !slices.Equal(before[:bands], after[:bands])
		for c := range results {
			missing := 0
			if a.average != nil {
				missing = a.covered.left[covered.Hi*from+c] - a.covered.left[covered.Lo*from+c]
			}
			v := math.NaN()
			switch {
			case missing > 0 && missing == covered.Len()*a.covered.rows.Len():
			case !mixed && (a.mixes || before[c] == after[c]):
				continue
			case a.average != nil:
				if sums == nil {
					sums = a.averaged(strip, y)
				}
				if i := 2 * (x*bands + c); float64(sums[i+1]) > a.least {
					v = a.result(t.At(own, covered.Lo*from+c), float64(sums[i])/float64(sums[i+1]))
				}
			}
			a.target.put(dst, x*to+c, v)
		}
	}
}

// averaged returns row y of a strip's second layer.
func (a *nodataApplier) averaged(strip *gapStrip, y int) []float32 {
	if strip.means == nil {
		stage, in, first := a.second(a.layered, strip.out)
		strip.shape, strip.first = stage.Out, first
		strip.means = NewPipeline(stage, func(y int, dst [][]byte) error {
			for i, row := range dst {
				a.source.weigh(typed[float32](row), pixelsOf(a.src[y-a.first+i], in, a.in), a.light)
			}
			return nil
		})
	}
	if n := strip.shape.RowBytes(); a.sums == nil || cap(a.sums[0]) < n {
		a.sums = [][]byte{aligned(n)}
	} else {
		a.sums[0] = a.sums[0][:n]
	}
	return typed[float32](run(strip.means, Rows{y, y + 1}, a.sums, strip.shape)[0][(strip.out.Lo-strip.first)*strip.shape.Channels:])
}

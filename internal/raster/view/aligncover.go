package view

import (
	"image"
	"math"
	"sort"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/raster/resample"
	"halorun/internal/raster/source"
)

// cover says which pixels of an image those of a grid need.
type cover struct {
	nearest    nearest
	plan       *resample.Plan  // nil if samples are picked; the caller sets its bands
	needs      footprint       // one of these two
	all        image.Rectangle // of the grid
	inside     image.Rectangle // its part that needs the image
	twin       *cover          // of the copy that Placing.Turn gives; may be nil
	ends       bool            // as in Alignment
	unfiltered bool            // the image has classes, so the filter does not apply
}

func (p Placing) cover(in source.Info, filter string) *cover {
	x, y := p.axes(in.Width, in.Height)
	c := &cover{nearest: nearest{x, y}, all: image.Rect(0, 0, p.Width, p.Height)}
	c.needs = &c.nearest
	switch weights := map[string]resample.Filter{FilterLinear: resample.WarpLinear, FilterArea: resample.Area}[filter]; {
	case weights == 0, x.whole && y.whole:
	case in.HasClasses():
		c.unfiltered = true
	default:
		c.plan = &resample.Plan{Filter: weights, X: x.Axis, Y: y.Axis, Type: in.Type}
		c.needs = c.plan
	}
	c.inside = c.needs.Touching(c.all, image.Rect(0, 0, in.Width, in.Height))
	if p.Turn != 0 {
		c.twin = p.turned(p.Turn).cover(in, filter)
	}
	return c
}

// copies returns a cover for each place where the image lies on the grid: one, or two if longitudes
// wrap. Where the two overlap, the last one counts.
func (c *cover) copies() []*cover {
	if c.twin == nil {
		return []*cover{c}
	}
	return []*cover{c.twin, c}
}

// gaps returns the parts of an area that lie outside the image.
func (c *cover) gaps(area image.Rectangle) []image.Rectangle {
	gaps := []image.Rectangle{area}
	for _, own := range c.copies() {
		gaps = source.Without(gaps, own.inside)
	}
	return gaps
}

// isPartial reports whether the image leaves out a part of the grid.
func (c *cover) isPartial() bool { return c.ends || len(c.gaps(c.all)) > 0 }

// sampler returns the Sampler for c.inside.
func (c *cover) sampler(cells *Cells) Sampler {
	left := c.inside.Min.X
	all := sync.OnceValue(func() []int { return c.nearest.x.picks(left, c.inside.Max.X) })
	columns := func(lo, hi int) []int { return all()[lo-left : hi-left] }
	return Sampler{Cells: cells, Plan: c.plan, Columns: columns, Rows: c.nearest.y.picks}
}

// isIdentity reports whether the grid is that of the image.
func (c *cover) isIdentity() bool {
	x, y := &c.nearest.x, &c.nearest.y
	return x.shifts() && y.shifts() && x.at(0) == 0 && y.at(0) == 0 && image.Pt(x.End, y.End) == c.all.Max
}

// notices returns what may surprise about an image on the grid of another.
func (c *cover) notices(gridName string) (notices notice.List) {
	switch {
	case c.inside.Empty():
		notices.Addf("it does not overlap %s, so all its samples are missing", gridName)
	case c.unfiltered:
		notices.Addf("it has labels or a palette, so its samples are picked instead of filtered")
	}
	return notices
}

// gridAxis places the columns or the rows of a grid on those of an image.
type gridAxis struct {
	resample.Axis
	// whole says that Start is an integer and Step is 1 or -1, within the tolerance.
	whole bool
	// exact returns where a point of the grid lies. It rounds as gdalwarp does, which decides ties.
	exact func(float64) float64
	// gdalwarp interpolates along a row, from the first centre on. slope is 0 where it does not.
	first, slope float64
}

// axes returns the axes for an image of a size.
func (p Placing) axes(width, height int) (x, y gridAxis) {
	const fewColumns = 5
	back, _ := p.Image.Inverse()
	across, down := p.steps()
	x = newGridAxis(p.Width, width, across[0], func(v float64) float64 {
		column, _ := back.At(p.Grid.At(v, 0.5))
		return column
	})
	y = newGridAxis(p.Height, height, down[1], func(v float64) float64 {
		_, row := back.At(p.Grid.At(0.5, v))
		return row
	})
	if p.Width > fewColumns {
		x.first = x.exact(0.5)
		x.slope = (x.exact(float64(p.Width)-0.5) - x.first) / float64(p.Width-1)
	}
	return x, y
}

func newGridAxis(length, size int, step float64, exact func(float64) float64) gridAxis {
	a := gridAxis{Start: exact(0), Step: step, End: size, exact: exact}
	a.whole = math.Abs(a.Start-math.Round(a.Start))+float64(math.Abs(math.Abs(step)-1)*float64(length)) <= tolerance
	return a
}

// shifts reports whether the pixels of the grid are those of the image, in their order.
func (a *gridAxis) shifts() bool { return a.whole && a.Step > 0 }

// at returns the pixel of the image under the centre of pixel i. Outside the image that is -1 or its size.
func (a *gridAxis) at(i int) int {
	const tie = 1e-10 // decides for the later pixel
	v, size := -1., float64(a.End)
	if a.slope != 0 {
		v = a.first + float64(a.slope*float64(i))
	}
	if v < 0 || v+tie >= size {
		v = a.exact(float64(i) + 0.5)
	}
	if !(v >= 0) {
		return -1
	}
	return int(min(v+tie, size))
}

// picks returns the pixel of the image under each pixel of the grid from lo to hi-1.
func (a *gridAxis) picks(lo, hi int) []int {
	all := make([]int, hi-lo)
	for i := range all {
		all[i] = a.at(lo + i)
	}
	return all
}

// touching returns which of the pixels from lo to hi-1 show those of the image from first to end-1.
func (a *gridAxis) touching(lo, hi, first, end int) (int, int) {
	search := func(is func(at int) bool) int {
		return lo + sort.Search(hi-lo, func(i int) bool { return is(a.at(lo + i)) })
	}
	if a.Step > 0 {
		return search(func(at int) bool { return at >= first }), search(func(at int) bool { return at >= end })
	}
	return search(func(at int) bool { return at < end }), search(func(at int) bool { return at < first })
}

// under returns the pixels of the image from the first to the last that the pixels from lo to hi-1 show.
func (a *gridAxis) under(lo, hi int) (first, end int) {
	p, q := a.at(lo), a.at(hi-1)
	return min(p, q), max(p, q) + 1
}

// chunks returns the size of the image's cells on the grid, and how far the first one reaches out of the grid. Where
// they are not regular, or too large for a cache, it returns usualChunk.
func (a *gridAxis) chunks(cell, origin, most int) (size, before int) {
	length, edge := float64(cell)/math.Abs(a.Step), (-float64(origin)-a.Start)/a.Step
	size = int(math.Round(min(length, source.MaxSide)))
	if size < 1 || size > max(most, cell) || math.Abs(length-float64(size)) > tolerance || !(math.Abs(edge) < 1<<52) {
		return usualChunk, 0
	}
	first := int(math.Ceil(edge - 0.5)) // the pixel whose centre follows the edge
	return size, (size - first%size) % size
}

// usualChunk is the side of the areas in which a grid is read if nothing else suits the image.
const usualChunk = 256

// footprint says which pixels of an image those of a grid need. A resample.Plan is one.
type footprint interface {
	// Touching returns the part of an area of the grid that needs some of a rectangle of the image.
	Touching(area, from image.Rectangle) image.Rectangle
	// Under returns the rectangle of the image that an area of the grid needs. It may be empty.
	Under(area image.Rectangle) image.Rectangle
}

// nearest is the footprint of FilterNearest.
type nearest struct{ x, y gridAxis }

func (n *nearest) Touching(area, from image.Rectangle) (part image.Rectangle) {
	part.Min.X, part.Max.X = n.x.touching(area.Min.X, area.Max.X, from.Min.X, from.Max.X)
	part.Min.Y, part.Max.Y = n.y.touching(area.Min.Y, area.Max.Y, from.Min.Y, from.Max.Y)
	if part.Empty() {
		return image.Rectangle{}
	}
	return part
}

func (n *nearest) Under(area image.Rectangle) (from image.Rectangle) {
	if area = n.Touching(area, image.Rect(0, 0, n.x.End, n.y.End)); !area.Empty() {
		from.Min.X, from.Max.X = n.x.under(area.Min.X, area.Max.X)
		from.Min.Y, from.Max.Y = n.y.under(area.Min.Y, area.Max.Y)
	}
	return from
}

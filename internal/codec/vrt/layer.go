package vrt

import (
	"cmp"
	"image"
	"math"
	"slices"
	"sort"
)

// Layer is a file at a place in the Dataset.
type Layer struct {
	placement
	Index int // in Dataset.Layers
	// Area has all pixels that the layer gives. It has no others if the size of the File is known.
	Area  image.Rectangle
	Picks []Pick // at most one for each band, in their order
	// Resampling is "" if the layer shows the nearest pixels.
	Resampling string
}

type placement struct {
	File       *File
	from, to   [2]interval // SrcRect and DstRect, along x and y
	resampling string      // as the source names it, in lower case; "": nearest
}

type interval struct{ at, size float64 }

func (d *Dataset) newLayer(p placement) (*Layer, error) {
	l := &Layer{placement: p, Index: len(d.Layers)}
	x, y := d.plannedAxes(l)
	l.Area = image.Rect(x.Lo, y.Lo, x.Hi, y.Hi)
	if l.resampling == "" || l.Area.Empty() || d.LinesUp(l) {
		return l, nil
	}
	l.Resampling = l.resampling
	if !slices.Contains([]string{Bilinear, Cubic, Average, Averaged}, l.Resampling) {
		return nil, unsupported("%.20s resampling of the source %.200s; supported: nearest, bilinear, cubic, average", l.Resampling, l.File.Name)
	}
	if max(x.Step(), y.Step()) > mostStep {
		return nil, unsupported("%s resampling shrinks the source %.200s more than %d times", l.Resampling, l.File.Name, mostStep)
	}
	return l, nil
}

// Values of Layer.Resampling.
const (
	Bilinear, Cubic, Average = "bilinear", "cubic", "average"
	// Averaged is also what a SimpleSource with average means. It takes the plain mean of the pixels that
	// Axis.Covers names, with missing samples other than NaN.
	Averaged = "AveragedSource"
)

// mostStep bounds the memory for the weights of one pixel.
const mostStep = 1 << 18

// NeedsMask reports whether a pick of the layer depends on the mask of its band.
func (l *Layer) NeedsMask(p Pick) bool {
	return p.Mask || p.UseMask || l.Resampling != ""
}

// MixesNodata reports whether a layer may average the nodata value of a band with valid samples.
func (d *Dataset) MixesNodata(l *Layer) bool {
	if l.Resampling != Averaged {
		return false
	}
	x, y := d.plannedAxes(l)
	hasValue := func(p Pick) bool { v, ok := d.Band(p.To).Nodata.Value(); return ok && v == v }
	return max(x.Step(), y.Step()) > 1 && slices.ContainsFunc(l.Picks, hasValue)
}

// stripes is the most parts into which the rows are divided to find layers.
const stripes = 128

func (d *Dataset) stripe(y int) int { return y / (d.Height/stripes + 1) }

func (d *Dataset) index() {
	d.stripes = make([][]*Layer, stripes)
	for _, l := range d.Layers {
		for i := d.stripe(l.Area.Min.Y); !l.Area.Empty() && i <= d.stripe(l.Area.Max.Y-1); i++ {
			d.stripes[i] = append(d.stripes[i], l)
		}
	}
}

// Under returns the layers that touch an area of the image, the uppermost first.
func (d *Dataset) Under(area image.Rectangle) (found []*Layer) {
	for _, stripe := range d.stripes[d.stripe(area.Min.Y) : d.stripe(area.Max.Y-1)+1] {
		for _, l := range stripe {
			if l.Area.Overlaps(area) {
				found = append(found, l)
			}
		}
	}
	slices.SortFunc(found, func(a, b *Layer) int { return b.Index - a.Index })
	return slices.Compact(found)
}

// Axis says which columns or rows of a file a layer shows.
type Axis struct {
	Lo, Hi int // the layer gives the columns or rows from Lo to Hi-1

	shown interval // of the file; it may reach out of the file by less than a step
	size  int      // of the file
	first int      // the first whole pixel that GDAL requests from the file
	asked int      // how many pixels GDAL requests

	from, to interval // SrcRect and DstRect
	image    int      // the size of the image along this axis
}

// Axes returns the axes of a layer whose file has the given size.
func (d *Dataset) Axes(l *Layer, width, height int) (x, y Axis) {
	return newAxis(l.from[0], l.to[0], width, d.Width), newAxis(l.from[1], l.to[1], height, d.Height)
}

// plannedAxes returns the axes for the size that the VRT gives the file, or else for an endless file.
func (d *Dataset) plannedAxes(l *Layer) (x, y Axis) {
	return d.Axes(l, cmp.Or(l.File.Width, math.MaxInt32), cmp.Or(l.File.Height, math.MaxInt32))
}

// slack is the part of a pixel that GDAL takes for an error of rounding.
const slack = 1e-3

// newAxis maps an interval of a file to one of the image. The layer gives every pixel that it touches.
func newAxis(from, to interval, fileSize, imageSize int) Axis {
	step := from.size / to.size
	lo, hi := max(to.at, 0), min(to.at+to.size, float64(imageSize))
	if !(lo < hi && step > 0 && step < math.MaxInt32) {
		return Axis{}
	}
	s := interval{float64((lo-to.at)*step) + from.at, float64((hi - lo) * step)}
	clipped := hi-lo < float64(imageSize) || s.at < 0
	if s.at < 0 {
		s = interval{0, s.size + s.at}
	}
	if s.at-math.Floor(s.at) > 1-slack {
		s.at = math.Ceil(s.at)
	}
	if s.size <= 0 || s.at >= float64(fileSize) {
		return Axis{}
	}
	a := Axis{Hi: imageSize, size: fileSize, first: int(s.at), asked: min(max(1, int(s.size+0.5)), fileSize-int(s.at))}
	a.from, a.to, a.image = from, to, imageSize
	if s.at+s.size > float64(fileSize) {
		s.size, clipped = float64(fileSize)-s.at, true
	}
	if clipped {
		place := func(v float64) float64 { return float64((v-from.at)/from.size*to.size) + to.at }
		back := func(v float64) float64 { return float64(v / to.size * from.size) }
		lo, hi = place(s.at), place(s.at+s.size)
		first, end := math.Floor(max(lo, 0)+slack), math.Ceil(hi-slack)
		s = interval{s.at - back(lo-first), s.size + back(lo-first) + back(end-hi)}
		if end = min(end, float64(imageSize)); !(first < end) {
			return Axis{}
		}
		a.Lo, a.Hi = int(first), int(end)
	}
	a.shown = interval{snapped(s.at), snapped(s.size)}
	return a
}

func snapped(v float64) float64 {
	if whole := math.Floor(v + 0.5); math.Abs(v-whole) < slack {
		return whole
	}
	return v
}

// Step returns how many pixels of the file lie under one of the image.
func (a Axis) Step() float64 { return a.shown.size / float64(a.Hi-a.Lo) }

// Start returns where in the file column or row Lo of the image begins.
func (a Axis) Start() float64 { return a.shown.at }

// First returns the first column or row of the file that a resampling may use.
func (a Axis) First(resampling string) int {
	radius := map[string]int{Bilinear: 1, Cubic: 2}[resampling]
	return max(0, a.first-radius*max(1, int(a.Step()+0.5)))
}

// Stretched returns the axis that GDAL reads before it averages. It stretches the shown interval of
// the file, whose ends may be fractions, over the whole pixels that GDAL requests.
func (a Axis) Stretched() Axis {
	a.Lo, a.Hi = a.first, a.first+a.asked
	return a
}

// Covers returns the columns or rows of the file, lo to hi-1, whose centres lie in column or row i
// of the image. If the image's pixels are smaller than the file's, it returns the one in which i
// begins. GDAL's order of arithmetic decides the ties.
func (a Axis) Covers(i int) (lo, hi float64) {
	inFile := func(v float64) float64 { return float64((v-a.to.at)/a.to.size*a.from.size) + a.from.at }
	at := float64(float64(i) / float64(a.image) * float64(a.image))
	if lo, hi = inFile(at), inFile(at+1); hi < lo+1 {
		return math.Floor(lo), math.Floor(lo) + 1
	}
	lo = math.Floor(lo + 0.5)
	return lo, max(lo+1, math.Floor(hi+0.5))
}

// Whole reports whether the pixels of the file are those of the image.
func (a Axis) Whole() bool { return a.Step() == 1 && a.shown.at == math.Floor(a.shown.at) }

// LinesUp reports whether the pixels of a layer's file are those of the image.
func (d *Dataset) LinesUp(l *Layer) bool {
	x, y := d.plannedAxes(l)
	return x.Whole() && y.Whole()
}

// tie decides for the later pixel where the centre of a pixel lies on the border between two.
const tie = 1e-10

func (a Axis) pixel(v float64) int { return int(min(max(v, 0), float64(a.size-1))) }

// At returns the row of the file that row i of the image shows.
func (a Axis) At(i int) int {
	return a.pixel(float64((float64(i-a.Lo)+0.5)*a.Step()) + a.shown.at + tie)
}

// Rows returns At for the rows from lo to hi-1.
func (a Axis) Rows(lo, hi int) []int {
	rows := make([]int, hi-lo)
	for i := range rows {
		rows[i] = a.At(lo + i)
	}
	return rows
}

// Columns returns the source's column for each column from lo to hi-1. GDAL finds these by adding
// steps, whose errors decide some ties.
func (a Axis) Columns(lo, hi int) []int {
	step := a.Step()
	if step == 1 {
		return a.Rows(lo, hi)
	}
	columns := make([]int, 0, hi-lo)
	for i, v := a.Lo, float64(0.5*step)+a.shown.at+tie; i < hi; i, v = i+1, v+step {
		if i >= lo {
			columns = append(columns, a.pixel(v))
		}
	}
	return columns
}

// Count returns how many rows of the image show the rows from lo to hi-1 of the file.
func (a Axis) Count(lo, hi int) int {
	before := func(row int) int { return sort.Search(a.Hi-a.Lo, func(i int) bool { return a.At(a.Lo+i) >= row }) }
	return before(hi) - before(lo)
}

// In returns the axis for a reduced copy of the file.
func (a Axis) In(size int) Axis {
	by := float64(a.size) / float64(size)
	a.shown, a.size = interval{a.shown.at / by, a.shown.size / by}, size
	a.first = min(size-1, int(float64(a.first)/by+0.5))
	return a
}

// Reduction returns by how much a layer shrinks its file, as GDAL sees it. It is 0 if the layer does not.
func (d *Dataset) Reduction(l *Layer) float64 {
	x, y := d.plannedAxes(l)
	across, down := float64(x.asked)/float64(x.Hi-x.Lo), float64(y.asked)/float64(y.Hi-y.Lo)
	switch {
	case !(across > 1 || down > 1), l.Resampling == Averaged:
		return 0
	case y.Hi-y.Lo == 1:
		return across
	}
	return min(across, down)
}

// Level returns which of the sizes of a file GDAL reads for a Reduction. The first one is the full size.
func Level(sizes [][2]int, reduction float64, resampling string) (level int) {
	const margin = 0.1       // GDAL 3.6 has none, and allows 1.2 for any resampling
	coarser, best := 1.2, 1. // than the image, at most
	if resampling != "" {
		coarser = 1
	}
	for i, s := range sizes {
		if by := min(float64(sizes[0][0])/float64(s[0]), float64(sizes[0][1])/float64(s[1])); by > best && by < float64(reduction*coarser)+margin {
			level, best = i, by
		}
	}
	return level
}

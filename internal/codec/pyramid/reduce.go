package pyramid

import (
	"math"

	"halorun/kernels/dtype"
)

// Filter says how a pixel is made from those that it covers in the level above.
type Filter string

// The filters.
const (
	Average Filter = "average" // by area; missing samples do not count, and colours count by their alpha
	Nearest Filter = "nearest" // the pixel under its centre
	Mode    Filter = "mode"    // the most frequent sample that is not missing
)

// Samples describes the pixels of all levels.
type Samples struct {
	Type     dtype.Type
	Channels int  // with alpha
	Alpha    bool // the last channel; colours are not multiplied by it, and Nodata does not apply to it
	Nodata   dtype.Nodata
}

// PixelBytes returns the size of a pixel.
func (s Samples) PixelBytes() int { return s.Channels * s.Type.Bytes() }

// Reducer makes the rows of a level from those of the level above. It is for one goroutine.
type Reducer struct {
	Samples
	across, down, deep axis
	row                rowFilter
}

// rowFilter computes a row. src has down.n rows of each of deep.n planes.
type rowFilter func(dst []byte, src [][]byte, down, deep cover)

// mostSources is the most rows that a rowFilter gets.
const mostSources = 3 * 3

// Grain returns the number of pixels at whose multiples a row of results may be split without
// changing them. With alpha or nodata, bytes are averaged in runs of that length, and the content
// of a run chooses between two methods that round differently.
func (s Samples) Grain() int {
	if s.hasByteAverager() && (s.Alpha || s.Nodata != "") {
		return partPixels(s.Channels)
	}
	return 1
}

// SourceColumns returns the columns of a level from which some of the next one are made. grain is that of the samples.
func (l Layout) SourceColumns(from int, columns Span, grain int) Span {
	width := l.Levels[from].Width
	if grain > 1 { // the choice of the arithmetic always looks one pixel further
		return Span{Lo: 2 * columns.Lo, Hi: min(2*columns.Hi+1, width)}
	}
	return l.Rounding.Sources(columns, width)
}

// ReducerOf returns the Reducer for some columns of the level after the given one. They begin and end at multiples of
// the Grain or with the level. Its source rows have their SourceColumns.
func (l Layout) ReducerOf(s Samples, f Filter, from int, columns Span) *Reducer {
	across := newAxis(l.Rounding, l.Levels[from].Width)
	across.first, across.from, across.to = columns.Lo, l.SourceColumns(from, columns, s.Grain()).Len(), columns.Len()
	r := newReducer(s, f, across, newAxis(l.Rounding, l.Levels[from].Height))
	if l.Depth(from+1) < l.Depth(from) {
		r.deep = newAxis(Down, l.Depth(from))
	}
	return r
}

// NewReducer returns the Reducer for the level after an image of the given size.
func NewReducer(s Samples, f Filter, r Rounding, from Size) *Reducer {
	return newReducer(s, f, newAxis(r, from.Width), newAxis(r, from.Height))
}

func newReducer(s Samples, f Filter, across, down axis) *Reducer {
	red := &Reducer{Samples: s, across: across, down: down}
	switch {
	case f == Nearest:
		red.row = red.nearest
	case f == Average && s.Type.Computes():
		red.row = newAverager(s, red.across).row
	default:
		red.row = boxFilters[s.Type](s, f, red.across)
	}
	if v, ok := s.Nodata.In(s.Type); ok && s.Type == dtype.Float32 && f != Nearest && isRoundedLimit(v) {
		red.row = withLimitMissing(red.row, float32(v))
	}
	return red
}

// Row computes row y. src has the whole rows that Rounding.Sources gives for it.
func (r *Reducer) Row(dst []byte, y int, src [][]byte) { r.RowOfPlane(dst, 0, y, src) }

// RowOfPlane computes row y of plane z of a volume. src has the rows of each of its
// Layout.SourcePlanes.
func (r *Reducer) RowOfPlane(dst []byte, z, y int, src [][]byte) {
	deep := onePlane
	if r.deep.to < r.deep.from {
		deep = r.deep.cover(z)
	}
	r.row(dst[:r.across.to*r.PixelBytes()], src, r.down.cover(y), deep)
}

// axis is the width, the height or the depth of two levels, or a part of it.
type axis struct {
	from, to   int  // lengths in the larger and in the smaller level
	first, all int  // of the smaller level: where the part begins, and the whole side
	stretched  bool // a pixel covers parts of three
}

func newAxis(r Rounding, from int) axis {
	to := r.Half(from)
	return axis{from: from, to: to, all: to, stretched: from > 2*to}
}

// cover describes the n planes, rows or columns that pixel i of the smaller level covers, from
// index 2·i on. weights are proportional to the covered share of each. They are whole numbers, so
// that sums of integers are exact.
type cover struct {
	n       int
	weights [3]float64
}

// onePlane is the cover of a plane that is made from one.
var onePlane = cover{1, [3]float64{1}}

func (a axis) cover(i int) cover {
	if a.stretched {
		return cover{3, [3]float64{float64(a.all - a.first - i), float64(a.all), float64(a.first + i + 1)}}
	}
	return cover{a.count(i), [3]float64{1, 1}}
}

// count returns how many pixels of the larger level pixel i covers.
func (a axis) count(i int) int {
	if a.stretched {
		return 3
	}
	return min(2, a.from-2*i)
}

// nearest takes the middle of three sources along each axis. Of two sources it takes the first, as
// GDAL's overviews do.
func (r *Reducer) nearest(dst []byte, src [][]byte, down, deep cover) {
	n, row := r.PixelBytes(), src[deep.n/3*down.n+down.n/3]
	if r.across.stretched {
		row = row[n:]
	}
	switch n {
	case 1:
		everyOther[uint8](dst, row)
	case 2:
		everyOther[[2]byte](dst, row)
	case 3:
		everyOther[[3]byte](dst, row)
	case 4:
		everyOther[[4]byte](dst, row)
	case 8:
		everyOther[[8]byte](dst, row)
	default:
		for x := 0; x < len(dst); x += n {
			copy(dst[x:x+n], row[2*x:])
		}
	}
}

func everyOther[Pixel any](dst, src []byte) {
	to, from := dtype.View[Pixel](dst), dtype.View[Pixel](src)
	for x := range to {
		to[x] = from[2*x]
	}
}

// gap holds the values that are written for missing samples, and for averages that equal nodata.
type gap[T sample] struct {
	has   bool // there is a nodata value
	value T    // what is written where nothing counts; without nodata it is 0, or NaN
	other T    // what is written for an average that equals nodata
}

func gapOf[T sample](s Samples) (g gap[T]) {
	v, has := s.Nodata.In(s.Type)
	switch {
	case !has && s.Type.IsFloat():
		v = math.NaN()
	case !has:
		return g
	}
	stored := make([]byte, 8)
	s.Type.Set(stored, 0, v)
	g.has, g.value = has, dtype.View[T](stored)[0]
	switch {
	case s.Type.Computes():
		g.other = T(s.Nodata.Other(s.Type))
	case s.Type == dtype.Float64 && v == 0:
		g.other = T(math.Float64frombits(1 << 52))
	case s.Type == dtype.Float64:
		g.other = T(math.Nextafter(v, 0))
	case v == s.Type.White():
		g.other = g.value - 1
	default:
		g.other = g.value + 1
	}
	return g
}

func (g gap[T]) is(v T) bool { return g.has && v == g.value || v != v }

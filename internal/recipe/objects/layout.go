// Package objects measures labelled objects, and writes their table as CSV.
//
//	spans, rows of INPUT ──► Lane ──► Pages ──► Write  ──► lines in the order of labels
//	                         each     each      one
//	                         thread   process   process
//
// A Lane keeps only the objects that reach its present row. It formats an object that it has seen whole, and
// encodes the sums of any other. Objects end in any order, so both go to the page of their label. Write
// sorts one page at a time, and adds up the parts of objects. All sums are exact, so the table does not depend
// on how rows are divided.
package objects

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/kernels/dtype"
)

// Layout describes a labelled picture and the columns of its table.
type Layout struct {
	Width, Height int
	// Bands, Type and Nodata describe the samples that are measured. Bands is 0 if there are none.
	Bands  int
	Type   dtype.Type
	Nodata dtype.Nodata

	world *world // nil if the picture has no scale
}

// world converts pixels to physical units or to map coordinates.
type world struct {
	columns [3]string
	x, y    [3]float64 // factors of centroid_x, centroid_y and 1
	area    float64    // of a pixel
}

// Locate adds the columns for map coordinates or physical units, if the metadata of INPUT have them. place says
// how the labelled picture lies on INPUT. If INPUT is a reduced copy, downsample is the size of its pixels in those
// of the full picture, from whose first pixel physical positions count. Otherwise it is zero.
func (l *Layout) Locate(m metadata.Metadata, place metadata.Placement, downsample [2]float64) {
	if g := m.Georeferencing(); g != nil && g.Transform != nil {
		t := g.Transform
		l.world = newWorld([3]string{"map_x", "map_y", "map_area"}, place, [2]float64{}, [3]float64{t[1], t[2], t[0]}, [3]float64{t[4], t[5], t[3]})
	} else if s := m.PhysicalSize(); s != nil {
		if unit := unitName(s.Unit); unit != "" {
			names := [3]string{"centroid_x_" + unit, "centroid_y_" + unit, "area_" + unit + "2"}
			centre := [2]float64{0.5 / cmp.Or(downsample[0], 1), 0.5 / cmp.Or(downsample[1], 1)}
			l.world = newWorld(names, place, centre, [3]float64{s.X, 0, 0}, [3]float64{0, s.Y, 0})
		}
	}
}

// newWorld combines a placement with the factors x and y. These apply to points of INPUT, measured from origin.
func newWorld(columns [3]string, p metadata.Placement, origin [2]float64, x, y [3]float64) *world {
	left, top := dot([3]float64(p[:3]), 0.5, 0.5)-origin[0], dot([3]float64(p[3:]), 0.5, 0.5)-origin[1]
	placed := func(f [3]float64) [3]float64 {
		linear := [3]float64{f[0], f[1], 0}
		return [3]float64{dot(linear, p[0], p[3]), dot(linear, p[1], p[4]), dot(f, left, top)}
	}
	w := &world{columns: columns, x: placed(x), y: placed(y)}
	w.area = math.Abs(dot([3]float64{w.x[0], -w.x[1], 0}, w.y[1], w.y[0]))
	return w
}

// dot returns f[0]·x + f[1]·y + f[2]. The conversions prevent fused operations, which differ between hosts.
func dot(f [3]float64, x, y float64) float64 { return float64(f[0]*x) + float64(f[1]*y) + f[2] }

// unitName returns a unit in ASCII letters, or "" if it is not a unit of length or unfit for a header.
func unitName(unit string) string {
	unit = strings.NewReplacer("µ", "u", "\u00c5", "angstrom", "\u212b", "angstrom").Replace(unit)
	isOther := func(c rune) bool { return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') }
	if len(unit) > 20 || strings.ContainsFunc(unit, isOther) || strings.HasPrefix(unit, "pixel") {
		return ""
	}
	return unit
}

// Columns returns the names of the columns.
func (l *Layout) Columns() []string {
	names := []string{"label", "area", "x", "y", "width", "height", "centroid_x", "centroid_y"}
	for b := 1; b <= l.Bands; b++ {
		names = append(names, fmt.Sprint("mean_", b), fmt.Sprint("min_", b), fmt.Sprint("max_", b))
	}
	if l.world != nil {
		names = append(names, l.world.columns[:]...)
	}
	return names
}

// Memory returns about how many bytes a process needs for some lanes and Write, apart from the room of its Pages.
func (l *Layout) Memory(lanes int) int64 {
	// A row meets an object at every fourth pixel only in pictures of noise.
	lane := 2*pieceBytes + int64(min(l.Width, l.Width*l.Height/16)/4*l.objectBytes())
	return int64(lanes)*lane + 4*pieceBytes
}

// objectBytes returns about how much memory an object takes. Its line is shorter.
func (l *Layout) objectBytes() int { return 160 + 80*l.Bands }

// pageRows returns the number of labels in a page.
func (l *Layout) pageRows() uint32 { return uint32(max(1, pieceBytes/l.objectBytes())) }

// appendLine appends the line of a complete object.
func (l *Layout) appendLine(b []byte, o *object) []byte {
	b = strconv.AppendUint(b, uint64(o.label), 10)
	for _, v := range [...]uint64{o.area, uint64(o.left), uint64(o.top), uint64(o.right - o.left), uint64(o.bottom - o.top)} {
		b = strconv.AppendUint(append(b, ','), v, 10)
	}
	area := float64(o.area)
	x, y := o.x.float()/area, o.y.float()/area
	b = appendNumber(appendNumber(b, x), y)
	for i := range o.bands {
		b = o.bands[i].appendFields(b, l.Type)
	}
	if w := l.world; w != nil {
		b = appendNumber(appendNumber(appendNumber(b, dot(w.x, x, y)), dot(w.y, x, y)), area*w.area)
	}
	return append(b, '\n')
}

// appendNumber appends a comma and the shortest text without exponent that gives v again. NaN has no text.
func appendNumber(b []byte, v float64) []byte {
	switch b = append(b, ','); {
	case math.Abs(v) < 1<<53 && v == math.Trunc(v):
		return strconv.AppendInt(b, int64(v), 10)
	case math.IsNaN(v):
		return b
	case math.IsInf(v, 1):
		return append(b, "inf"...)
	case math.IsInf(v, -1):
		return append(b, "-inf"...)
	}
	return strconv.AppendFloat(b, v, 'f', -1, 64)
}

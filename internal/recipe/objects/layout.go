// Package objects measures labelled objects, and writes the lines of their table.
//
//	labels, rows of INPUT ──► Thread ──► Pages ──► Write  ──► lines in the order of labels
//	                          each     each      one
//	                          thread   process   process
//
// A Thread collects a few thousand objects, and passes those that have left its present row to the Pages, as a run that
// is sorted by label. It formats an object that it knows to be complete, and encodes the sums of any other. Write
// merges the runs, and adds up the parts of objects. All sums are exact, so the table does not depend on how rows
// are divided.
//
// No sum gives a median. So for medians the runs also carry the pixels of objects, in small records. The merge brings
// those of an object together, in a scratch file if they are many, and Write finds the middle in a few passes over them.
package objects

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"unicode"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/table"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/slabs"
)

// Layout describes a labelled image or volume, and the columns of its table.
type Layout struct {
	Width, Height int // of a plane
	// Slabs numbers the rows of a volume. It is zero for an image. A volume is never Connected, and has no Frame.
	Slabs slabs.Layout
	// Bands, Type and Nodata describe the samples that are measured. Bands is 0 if there are none.
	Bands  int
	Type   dtype.Type
	Nodata dtype.Nodata
	Alpha  bool     // follows the bands, and hides their samples where it is 0
	Names  []string // of the bands; nil or "" for their numbers
	Sums   bool     // adds the count, the sum and the standard deviation of each band

	Extras
	Scratch scratch.Maker // for Write, with Median

	// Labels is the partner that numbers the objects. It is zero if a decision does.
	Labels kernels.Partner
	// Properties has a row for each label, from 1. It may be nil. Only Write needs it.
	Properties *table.Properties
	// Zones is nil unless features limit the pixels that are measured; see Thread.Within.
	Zones *source.Zones
	// Connected says that no object has rows between its pieces.
	Connected bool
	// Frame, unless nil, asks for outlines, and says where they lie.
	Frame *table.Frame
	// Patient, unless nil, takes a centroid to the coordinates of a scan.
	Patient *metadata.Matrix

	world *world // nil if the image has no scale
}

// Extras is a set of columns that a table has only on request.
type Extras uint8

// The members of Extras.
const (
	Median    Extras = 1 << iota // of each band; the Layout must not be Connected
	Shape                        // what second moments give
	Histogram                    // of the only band
	IDs                          // of features
)

func (e Extras) has(member Extras) bool { return e&member != 0 }

// world converts pixels to physical units or to map coordinates.
type world struct {
	columns [3]string
	x, y    [3]float64 // factors of centroid_x, centroid_y and 1
	area    float64    // of a pixel
	unit    string     // of physical lengths; "" on a map

	alongZ []string   // the names of further columns; nil unless a volume has a scale along z
	z      [2]float64 // factors of centroid_z and 1
	shear  float64    // see metadata.Affine.Shear
}

// Locate adds the columns for map coordinates or physical units, if INPUT has them. place says
// how the labelled image lies on INPUT. If INPUT is a reduced copy, level says how it lies on
// the full image, from whose first pixel physical positions count. Otherwise it is zero.
func (l *Layout) Locate(m metadata.Image, place, level metadata.Placement) {
	if t := m.Transform(); t != nil {
		l.world = newWorld([3]string{"map_x", "map_y", "map_area"}, place, [2]float64{}, [3]float64(t[:3]), [3]float64(t[3:]))
	} else if s := m.PhysicalSize(); s != nil {
		if unit := UnitName(s.Unit); unit != "" {
			names := [3]string{"centroid_x_" + unit, "centroid_y_" + unit, "area_" + unit + "2"}
			centre := [2]float64{(0.5 - level[2]) / cmp.Or(level[0], 1), (0.5 - level[5]) / cmp.Or(level[4], 1)}
			l.world = newWorld(names, place, centre, [3]float64{s.X, 0, 0}, [3]float64{0, s.Y, 0})
			l.world.unit = unit
		}
	}
}

// LocateZ follows Locate for a volume, and adds its columns in physical units if the planes of INPUT have a known distance.
// Position z of the labels lies at scale·z + shift of INPUT, both from the first plane's edge.
func (l *Layout) LocateZ(m metadata.Image, z metadata.Axis, scale, shift float64) {
	s := m.PhysicalSize()
	if l.world == nil || s == nil || z.StepIn(s.Unit) == 0 {
		return
	}
	step, unit := z.StepIn(s.Unit), UnitName(s.Unit)
	first := float64(step * (0.5 - 0.5/cmp.Or(z.Downsample, 1))) // from the centre of the first plane at full size
	placed := metadata.Axis{Step: step, Origin: first}.Placed(scale, shift)
	l.world.alongZ, l.world.z = []string{"centroid_z_" + unit, "volume_" + unit + "3"}, [2]float64{placed.Step, placed.Origin}
	l.world.shear = m.Place.Shear()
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

// UnitName returns a unit in ASCII letters, or "" if it is not a unit of length or unfit for a header.
func UnitName(unit string) string {
	unit = strings.NewReplacer("µ", "u", "\u00c5", "angstrom", "\u212b", "angstrom").Replace(unit)
	isOther := func(c rune) bool { return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') }
	if len(unit) > 20 || strings.ContainsFunc(unit, isOther) || strings.HasPrefix(unit, "pixel") {
		return ""
	}
	return unit
}

// The groups of columns, which stay together in the table of several images.
const (
	shapeGroup = iota
	bandsGroup
	worldGroup
	sumsGroup
	medianGroup  = 400 // after the properties and table.Added
	momentsGroup = 401
	patientGroup = 402
)

// Columns returns the columns.
func (l *Layout) Columns() (all []table.Column) {
	add := func(group int, t table.Type, names ...string) {
		for _, name := range names {
			all = append(all, table.Column{Name: name, Type: t, Group: group})
		}
	}
	label, sum, bands := table.Int64, table.Float64, l.BandNames()
	if l.Labels.Type == dtype.Uint64 {
		label = table.Uint64
	}
	count := table.Int64
	if l.Zones.Precision() > 0 {
		count = table.Float64
	}
	if l.Type.Bytes() <= 2 { // the sums of wider integers may exceed 64 bits
		sum = count
	}
	add(shapeGroup, label, "label")
	add(shapeGroup, count, "area")
	add(shapeGroup, table.Int64, "x", "y", "width", "height")
	add(shapeGroup, table.Float64, "centroid_x", "centroid_y")
	for _, b := range bands {
		add(bandsGroup, table.Float64, "mean_"+b)
		add(bandsGroup, cellType(l.Type), "min_"+b, "max_"+b)
	}
	if l.world != nil {
		add(worldGroup, table.Float64, l.world.columns[:]...)
	}
	for i := 0; l.Sums && i < len(bands); i++ {
		add(sumsGroup, count, l.countName(bands[i]))
		add(sumsGroup, sum, "sum_"+bands[i])
		add(sumsGroup, table.Float64, "std_"+bands[i])
	}
	if l.Frame != nil {
		add(sumsGroup, table.Outline, "")
	}
	if l.Slabs.IsVolume() { // these also follow the columns that a stack adds
		add(table.Z.Group, table.Int64, table.Z.Name, "depth")
		add(table.Z.Group, table.Float64, "centroid_z")
	}
	if l.world != nil {
		add(table.Z.Group, table.Float64, l.world.alongZ...)
	}
	all = append(all, l.Properties.Columns()...)
	for i := 0; l.has(Median) && i < len(bands); i++ {
		add(medianGroup, table.Float64, "median_"+bands[i])
	}
	if l.has(Shape) {
		add(momentsGroup, table.Float64, "axis_major_length", "axis_minor_length")
	}
	if l.has(Shape) && !l.Slabs.IsVolume() {
		add(momentsGroup, table.Float64, "eccentricity", "orientation")
	}
	if _, oblong := l.voxel(); l.has(Shape) && oblong {
		add(momentsGroup, table.Float64, "axis_major_length_"+l.world.unit, "axis_minor_length_"+l.world.unit)
		if !l.Slabs.IsVolume() {
			add(momentsGroup, table.Float64, "eccentricity_real", "orientation_real")
		}
	}
	if l.Patient != nil {
		add(patientGroup, table.Float64, "patient_x", "patient_y", "patient_z")
	}
	if l.has(Histogram) {
		all = append(all, table.Histogram)
	}
	return all
}

// countName names the column that counts a band's valid samples. Beside a histogram, count_1 counts
// the value 1.
func (l *Layout) countName(band string) string {
	if _, err := strconv.ParseFloat(band, 64); err == nil && l.has(Histogram) {
		return "count"
	}
	return "count_" + band
}

// cellType returns the type of a column with samples.
func cellType(t dtype.Type) table.Type {
	switch {
	case t.IsFloat():
		return table.Float64
	case t == dtype.Uint64:
		return table.Uint64
	}
	return table.Int64
}

// BandNames returns a name for each band that is unique in upper and lower case. A band without a name gets its
// number, and bands of one name get their numbers after it.
func (l *Layout) BandNames() []string {
	names, uses := make([]string, l.Bands), make(map[string]int)
	for i := range names {
		if i < len(l.Names) {
			names[i] = plainName(l.Names[i])
		}
		if names[i] == "" {
			names[i] = strconv.Itoa(i + 1)
		}
		uses[strings.ToLower(names[i])]++
	}
	for i, name := range names {
		for uses[strings.ToLower(name)] > 1 && name != strconv.Itoa(i+1) {
			name += "_" + strconv.Itoa(i+1)
			uses[strings.ToLower(name)]++
		}
		names[i] = name
	}
	return names
}

// plainName returns the name of a band as UTF-8 in one line.
func plainName(name string) string {
	return strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, name))
}

// Memory returns about how many bytes a process needs for some threads and Write, apart from the room of its Pages.
func (l *Layout) Memory(threads int) int64 {
	// A row meets an object at every fourth pixel only in images of noise.
	thread := threadBytes + int64(min(l.Width, l.Width*l.Height/16)/4*l.objectBytes())
	write := int64(mostRuns * pieceBytes)
	if l.has(Median) { // subtotals get full, and batches have pixels and buckets
		thread += 2 * subtotalBytes
		write += mostBatches * int64(2*fullBatchBytes+l.Bands*24<<bucketBits)
	}
	return int64(threads)*thread + write
}

// objectBytes returns about how much memory an object takes.
func (l *Layout) objectBytes() int {
	if l.Sums && l.overflows() {
		return 160 + 200*l.Bands
	}
	return 160 + 80*l.Bands
}

package polygons

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"image"
	"iter"
	"math"
	"math/bits"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// stripRows is the height of the strips by which edges are found. So a box costs only the edges near it.
const stripRows = 32

// Drawing has polygons in the pixels of a grid. It is safe for concurrent use.
type Drawing struct {
	Corrections []string // as in source.Info

	set    *Set
	bounds image.Rectangle
	strips [][]path // in the order of the file, with points after all polygons
	covers []cover  // by strip
	paths  int
	inside int // corners within the bounds

	weightBits int // as in source.Zones
}

// path has consecutive edges of a ring.
type path struct {
	corners []Point
	*extent // the paths of a polygon share it
}

// extent has the number of a polygon's feature, and its least and greatest x in pixels.
type extent struct {
	label       uint32
	left, right float64
	hasCorner   bool // within the bounds
}

// Span has the columns from Lo to Hi-1 of a row.
type Span struct {
	Y, Lo, Hi int
	label     uint32
	weight    uint64 // as in source.Span
}

// Draw puts the polygons of the wanted planes on a grid. If that is a map, they must have its CRS.
func (s *Set) Draw(on view.Grid, wanted func(Plane) bool) (*Drawing, error) {
	inPixels := on.Image.FromSlideCorner(cmp.Or(on.OnFull, metadata.Identity))
	toPixels, ok := cmp.Or(on.Image.Transform(), &inPixels).Inverse()
	if !ok {
		return nil, fmt.Errorf("the pixels of %s have no area on the map; correct its geotransform with gdal_edit", on.Name)
	}
	shifts := []float64{0}
	if unit := on.Image.Ground.Degrees; unit > 0 { // longitudes wrap
		shifts = append(shifts, 360/unit, -360/unit)
	}
	d := &Drawing{set: s, bounds: image.Rect(0, 0, on.Width, on.Height), strips: make([][]path, on.Height/stripRows+1)}
	if s.weighted { // finer weights would show the rounding of floats
		d.weightBits = min(40, 62-bits.Len(uint(on.Width*on.Height)))
	}
	if on.Image.HasSlideBounds() {
		d.Corrections = []string{metadata.SlideBounds}
	}
	for _, p := range s.polygons {
		for _, shift := range shifts {
			if wanted(p.plane) {
				d.add(p, toPixels, shift)
			}
		}
	}
	for _, p := range s.points {
		for _, shift := range shifts {
			if s.eachFeature && wanted(p.plane) {
				d.addPoint(p, toPixels, shift)
			}
		}
	}
	d.covers = make([]cover, len(d.strips))
	if d.paths > mostPaths {
		return nil, fmt.Errorf("the polygons have too many long edges for the %d rows of %s; "+remedy, on.Height, on.Name)
	}
	return d, nil
}

const mostPaths = mostBytes / 64

// add adds a polygon, unless it lies beside the grid.
func (d *Drawing) add(p polygon, toPixels metadata.Placement, shift float64) {
	const far = 1e18 // nearer coordinates fit into an int
	low, high := Point{far, far}, Point{-far, -far}
	for _, ring := range p.rings {
		for _, c := range ring {
			x, y := toPixels.At(c[0]+shift, c[1])
			low, high = Point{min(low[0], x), min(low[1], y)}, Point{max(high[0], x), max(high[1], y)}
		}
	}
	touches := func(low, high Point) bool {
		return min(high[0], high[1]) > 0 && low[0] < float64(d.bounds.Dx()) && low[1] < float64(d.bounds.Dy())
	}
	if !touches(low, high) || max(high[0]-low[0], high[1]-low[1]) > far {
		return
	}
	own := &extent{label: p.label, left: low[0], right: high[0]}
	for _, ring := range p.rings {
		corners := slices.Concat(ring, ring[:1])
		for i, c := range corners {
			corners[i][0], corners[i][1] = toPixels.At(c[0]+shift, c[1])
			if d.set.weighted {
				corners[i][1] = snapped(corners[i][1])
			}
			if touches(corners[i], corners[i]) {
				d.inside++
				own.hasCorner = true
			}
		}
		if !d.set.weighted && !isClockwise(ring) { // GDAL turns all rings clockwise, which decides about level edges
			slices.Reverse(corners)
		}
		d.index(path{corners, own})
	}
}

// isClockwise takes y as pointing up.
func isClockwise(ring []Point) bool {
	area := 0.
	for i, before := range ring {
		c := ring[(i+1)%len(ring)]
		area += float64((c[0] - before[0]) * (c[1] - ring[0][1] + before[1] - ring[0][1]))
	}
	return area >= 0
}

// index adds each edge of a ring to the strips that it crosses.
func (d *Drawing) index(ring path) {
	c := ring.corners
	for i := 1; i < len(c) && d.paths <= mostPaths; i++ {
		a, b := within(c[i-1][1], -stripRows, d.bounds.Dy()+stripRows), within(c[i][1], -stripRows, d.bounds.Dy()+stripRows)
		for n := max(0, min(a, b)/stripRows); n <= max(a, b)/stripRows && n < len(d.strips); n++ {
			if strip := d.strips[n]; strip != nil {
				if last := &strip[len(strip)-1]; &last.corners[len(last.corners)-1] == &c[i-1] {
					last.corners = last.corners[:len(last.corners)+1]
					continue
				}
			}
			d.strips[n] = append(d.strips[n], path{c[i-1 : i+1], ring.extent})
			d.paths++
		}
	}
}

// within rounds down to a number from lo to hi.
func within(v float64, lo, hi int) int { return min(max(int(math.Floor(v)), lo), hi) }

// Spans yields the spans that polygons cover in an area, strip by strip, and each row in the order of
// the features. The caller must not keep them.
func (d *Drawing) Spans(area image.Rectangle) iter.Seq[[]Span] {
	return func(yield func([]Span) bool) {
		var s scan
		for n := area.Min.Y / stripRows; n*stripRows < area.Max.Y; n++ {
			if !yield(s.strip(d, n, area)) {
				return
			}
		}
	}
}

// scan finds the spans in a part of a strip.
type scan struct {
	image.Rectangle
	crossings [stripRows][]int  // of the present polygon, for each row
	steps     [stripRows][]step // with weights, of all features
	spans     []Span
}

// strip returns the spans that the paths of strip n cover in an area. They are valid until the next
// call.
func (s *scan) strip(d *Drawing, n int, area image.Rectangle) []Span {
	s.Rectangle, s.spans = area.Intersect(image.Rect(0, n*stripRows, area.Max.X, (n+1)*stripRows)), s.spans[:0]
	paths := d.strips[n]
	if d.set.weighted {
		for _, p := range paths {
			s.cut(p)
		}
		s.weigh(math.Ldexp(1, d.weightBits))
		return s.spans
	}
	for i, p := range paths {
		if p.right < float64(area.Min.X) || p.left > float64(area.Max.X) {
			continue
		}
		s.cross(p)
		if i+1 == len(paths) || paths[i+1].extent != p.extent {
			s.fill(p.label)
		}
	}
	return s.spans
}

func (s *scan) column(x float64) int { return within(x+0.5, s.Min.X, s.Max.X) }

func (s *scan) add(span Span) {
	if span.Lo < span.Hi {
		s.spans = append(s.spans, span)
	}
}

// cross notes where edges cross the centres of rows.
func (s *scan) cross(p path) {
	for i, b := range p.corners[1:] {
		a := p.corners[i]
		if a[1] > b[1] {
			a, b = b, a
		}
		for y := within(math.Ceil(a[1]-0.5), s.Min.Y, s.Max.Y); y < s.Max.Y; y++ {
			centre, row := float64(y)+0.5, &s.crossings[y-s.Min.Y]
			if centre >= b[1] {
				if centre == a[1] { // a level edge holds its centres if it runs to the left
					s.add(Span{y, s.column(b[0]), s.column(a[0]), p.label, 0})
				}
				break
			}
			*row = append(*row, s.column((centre-a[1])*(b[0]-a[0])/(b[1]-a[1])+a[0]))
		}
	}
}

// fill turns the crossings of a polygon into spans, by the even-odd rule.
func (s *scan) fill(label uint32) {
	for y, row := range s.crossings[:s.Dy()] {
		if len(row) > 2 {
			slices.Sort(row)
		}
		for i := 1; i < len(row); i += 2 {
			s.add(Span{s.Min.Y + y, min(row[i-1], row[i]), max(row[i-1], row[i]), label, 0})
		}
		s.crossings[y] = row[:0]
	}
}

// Source returns the numbers of the features as one band of uint32. It is all 0 if its Zones have
// the spans.
// After Set.Valued it has their values instead, which may be float32.
func (d *Drawing) Source(o source.Request) (source.Source, error) {
	t, kind := dtype.Uint32, metadata.Labels
	if d.set.floats {
		t, kind = dtype.Float32, metadata.Colours
	}
	h := source.NewHeader(d.bounds.Dx(), d.bounds.Dy(), samples.Layout{Type: t, Bits: 32, Bands: 1, Colours: 1})
	h.Kind, h.Properties = kind, d.set.Properties
	h.Corrections, h.Zones = d.Corrections, d.zones()
	h.Deliver = func(*samples.Step) (source.Source, error) {
		s := h.Decoder(source.Chunks{}, d.read)
		s.Cost.Memory = source.Need{Full: d.set.Memory(), Least: d.set.Memory()}
		return s.Converted(), nil
	}
	return h.Open(o)
}

func (d *Drawing) read(b source.Box) error {
	rows := b.Rows()
	for _, row := range rows {
		clear(row)
	}
	if d.set.eachFeature {
		return nil
	}
	for spans := range d.Spans(b.Rectangle) {
		for _, s := range spans {
			sample := d.set.sampleOf(s.label)
			for part := rows[s.Y-b.Min.Y][4*(s.Lo-b.Min.X) : 4*(s.Hi-b.Min.X)]; len(part) >= 4; part = part[4:] {
				binary.LittleEndian.PutUint32(part, sample)
			}
		}
	}
	return nil
}

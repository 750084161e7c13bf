package raster

import (
	"image"
	"iter"
	"slices"
	"sort"
	"strconv"

	"halorun/internal/codec/samples"
	"halorun/internal/codec/vrt"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/resample"
	"halorun/kernels/dtype"
)

// mosaic paints areas of a VRT from its sources. It is safe for concurrent use.
//
//	file ─► cells, in the spill buffer until all their pixels are used ─► brushes ─► planes ─► step
//
// A layer with resampling weighs the cells' pixels before its brushes get them. A cell that an area covers whole is
// decoded straight into its plane, and a plane that needs no step is the caller's rows.
type mosaic struct {
	*vrt.Dataset
	stored  samples.Layout
	step    *samples.Step
	options Options
	grid    chunkrows.Grid
	spill   *spill
	planes  []plane  // of stored, then that of the mask
	layers  []*layer // by index; nil if none of its bands is read
}

// plane holds bands of the mosaic, interleaved.
type plane struct {
	kind dtype.Type
	fill []byte // a pixel where no source has data; nil if the plane is not read
}

// layer is the part of a vrt.Layer that is read.
type layer struct {
	*vrt.Layer
	picks  []vrt.Pick
	hides  bool // all that lies under its Area
	source *source

	// The source sets these when it is first opened.
	x, y    vrt.Axis
	plan    *resample.Plan // nil if it shows the nearest pixels
	brushes [][]vrt.Brush  // by plane
}

func newMosaic(d *vrt.Dataset, stored samples.Layout, step *samples.Step, o Options) *mosaic {
	m := &mosaic{Dataset: d, stored: stored, step: step, options: o, layers: make([]*layer, len(d.Layers))}
	read := m.makePlanes()
	var aligned bool
	m.grid, aligned = vrtGrid(d, step.PixelBytes())
	if o.nest == nil {
		m.options.nest = &nest{spill: newSpill(o.budget(), d.Width, aligned)}
	}
	m.spill = m.options.nest.spill
	type identity struct {
		file       *vrt.File
		reduction  float64 // which chooses the level
		resampling string
	}
	sources := map[identity]*source{}
	for i, whole := range d.Layers {
		l := &layer{Layer: whole, picks: slices.DeleteFunc(slices.Clone(whole.Picks), func(p vrt.Pick) bool { return !read[p.To] })}
		if len(l.picks) == 0 || l.Area.Empty() {
			continue
		}
		l.hides = l.Hides(l.picks, len(read))
		id := identity{l.File, d.Reduction(whole), l.Resampling}
		if sources[id] == nil {
			sources[id] = &source{File: l.File, mosaic: m, reduction: id.reduction, resampling: id.resampling}
			sources[id].key = m.options.nest.key + "/" + strconv.Itoa(i)
		}
		l.source, m.layers[i] = sources[id], l
		l.source.layers = append(l.source.layers, l)
	}
	return m
}

// makePlanes sets m.planes, and returns the bands that are read, from 0.
func (m *mosaic) makePlanes() map[int]bool {
	read, n := map[int]bool{}, len(m.Bands)
	for _, b := range append([]int{m.stored.Alpha}, m.step.Picked...) {
		if b > 0 {
			read[b-1] = true
		}
	}
	if m.step.UsesMask() {
		read[n] = true
	}
	last, _ := m.channel(n)
	m.planes = make([]plane, last+1)
	for b := range read {
		i, c := m.channel(b)
		if m.planes[i].fill == nil {
			m.planes[i] = plane{c.Type, make([]byte, c.Of*c.Type.Bytes())}
		}
		c.Type.Set(m.planes[i].fill, c.At, vrt.Rounded(m.Band(b).Fill, m.Band(b).Type)*m.gain(b))
		setLongInteger(m.planes[i].fill, c, string(m.Band(b).Nodata))
	}
	return read
}

// setLongInteger sets a sample to the number in a text if both are integers of 64 bits, which a float64 would round.
func setLongInteger(pixel []byte, c vrt.Channel, text string) {
	if v, err := strconv.ParseInt(text, 10, 64); err == nil && c.Type == dtype.Int64 {
		dtype.View[int64](pixel)[c.At] = v
	}
	if v, err := strconv.ParseUint(text, 10, 64); err == nil && c.Type == dtype.Uint64 {
		dtype.View[uint64](pixel)[c.At] = v
	}
}

// channel returns where a band or the mask lies.
func (m *mosaic) channel(band int) (plane int, c vrt.Channel) {
	switch n := len(m.Bands); {
	case band == n && m.stored.Planar:
		return n, vrt.Channel{Of: 1}
	case band == n:
		return 1, vrt.Channel{Of: 1}
	case m.stored.Planar:
		return band, vrt.Channel{Type: m.Type, Of: 1}
	default:
		return 0, vrt.Channel{Type: m.Type, At: band, Of: n}
	}
}

// gain returns the factor that keeps alpha of 8 bits opaque beside bands of another type.
func (m *mosaic) gain(band int) float64 {
	if band+1 == m.stored.Alpha && m.Bands[band].Type == dtype.Uint8 {
		return m.Type.White() / 255
	}
	return 1
}

// partBytes is about the most memory of the planes of one call of read, and of a cell that can have any size.
const partBytes = 3 << 20

// work returns the memory of a call of read: planes, a cell, and that cell's compressed bytes.
func (m *mosaic) work() int64 {
	cell := int64(partBytes)
	for _, f := range m.Files {
		block := float64(f.BlockWidth) * float64(f.BlockHeight) * float64(min(len(m.Bands), 4)*m.Type.Bytes())
		cell = max(cell, int64(min(block, 8*partBytes))) // larger chunks are decoded row by row
	}
	if slices.ContainsFunc(m.Layers, func(l *vrt.Layer) bool { return l.Resampling != "" }) {
		return 2*partBytes + 3*cell // also a row of cells, and what is weighted from it
	}
	return partBytes + 2*cell
}

// read implements chunks.read.
func (m *mosaic) read(x, y int, dst [][]byte) error {
	size, planeBytes := m.step.PixelBytes(), 0
	area := image.Rect(x, y, x+len(dst[0])/size, y+len(dst))
	rows := make([][][]byte, len(m.planes))
	if m.step.Copies() {
		rows[m.step.Planes()[0]] = dst
		return m.paint(area, rows)
	}
	for _, p := range m.planes {
		planeBytes += len(p.fill)
	}
	width := max(1, partBytes/planeBytes/min(m.grid.Height, len(dst)))
	if width > m.grid.Width {
		width -= width % m.grid.Width
	}
	held := cellBuffer(min(width, area.Dx()) * min(m.grid.Height, len(dst)) * planeBytes)
	defer recycleCell(held)
	row := make([][]byte, len(m.planes))
	for part := range cellsOf(area, image.Pt(width, m.grid.Height)) {
		part, free := part.Intersect(area), held
		for i, p := range m.planes {
			if n := part.Dx() * len(p.fill); n > 0 {
				rows[i], free = slices.Collect(slices.Chunk(free[:n*part.Dy()], n)), free[n*part.Dy():]
			}
		}
		if err := m.paint(part, rows); err != nil {
			return err
		}
		for k, to := range within(dst, part.Sub(area.Min), size) {
			for i := range rows {
				if rows[i] != nil {
					row[i] = rows[i][k]
				}
			}
			m.step.Row(to, row[:len(row)-1], 0, row[len(row)-1])
		}
	}
	return nil
}

// covered implements chunks.stored. It opens no source, so gaps within one count as covered.
func (m *mosaic) covered() (areas []image.Rectangle, known bool) {
	for _, l := range m.layers {
		if l != nil {
			areas = append(areas, l.Area)
		}
	}
	return areas, true
}

// cellsOf yields the cells of a grid that touch an area, row by row.
func cellsOf(area image.Rectangle, size image.Point) iter.Seq[image.Rectangle] {
	return func(yield func(image.Rectangle) bool) {
		for y := area.Min.Y - area.Min.Y%size.Y; y < area.Max.Y; y += size.Y {
			for x := area.Min.X - area.Min.X%size.X; x < area.Max.X; x += size.X {
				if !yield(image.Rect(x, y, x+size.X, y+size.Y)) {
					return
				}
			}
		}
	}
}

// within returns an area of rows whose pixels have the given size.
func within(rows [][]byte, area image.Rectangle, size int) [][]byte {
	part := make([][]byte, area.Dy())
	for i := range part {
		part[i] = rows[area.Min.Y+i][area.Min.X*size : area.Max.X*size]
	}
	return part
}

// visible returns the layers that show in an area, from the top, and the parts that none of them hides.
func (m *mosaic) visible(area image.Rectangle) (visible []*layer, gaps []image.Rectangle) {
	const mostGaps = 64 // beyond which it is faster to paint what is hidden
	gaps = []image.Rectangle{area}
	for _, under := range m.Under(area) {
		if l := m.layers[under.Index]; l != nil && slices.ContainsFunc(gaps, l.Area.Overlaps) {
			visible = append(visible, l)
			if l.hides && len(gaps) < mostGaps {
				gaps = without(gaps, l.Area)
			}
		}
	}
	return visible, gaps
}

// paint fills the rows of an area, by plane. Planes without rows are left out.
func (m *mosaic) paint(area image.Rectangle, rows [][][]byte) error {
	visible, gaps := m.visible(area)
	for i, p := range m.planes {
		for k := 0; rows[i] != nil && k < len(gaps); k++ {
			fillRows(within(rows[i], gaps[k].Sub(area.Min), len(p.fill)), p.fill)
		}
	}
	for _, l := range slices.Backward(visible) {
		if err := m.paintLayer(l, area, rows); err != nil {
			return blame(l.File, err)
		}
	}
	return nil
}

// without returns the parts of some areas that lie outside another.
func without(areas []image.Rectangle, hole image.Rectangle) (rest []image.Rectangle) {
	for _, a := range areas {
		in := a.Intersect(hole)
		if in.Empty() {
			rest = append(rest, a)
			continue
		}
		rest = append(rest, image.Rect(a.Min.X, a.Min.Y, in.Min.X, a.Max.Y), image.Rect(in.Max.X, a.Min.Y, a.Max.X, a.Max.Y),
			image.Rect(in.Min.X, a.Min.Y, in.Max.X, in.Min.Y), image.Rect(in.Min.X, in.Max.Y, in.Max.X, a.Max.Y))
	}
	return slices.DeleteFunc(rest, image.Rectangle.Empty)
}

func fillRows(rows [][]byte, pixel []byte) {
	samples.Repeat(rows[0], pixel)
	for _, row := range rows[1:] {
		copy(row, rows[0])
	}
}

// cellPart is some columns and rows of one cell, and their place in an area of the mosaic.
type cellPart struct {
	xs, ys []int
	to     image.Rectangle
}

func (p cellPart) from() image.Rectangle {
	return image.Rect(p.xs[0], p.ys[0], p.xs[len(p.xs)-1]+1, p.ys[len(p.ys)-1]+1)
}

// shown returns the part of an area that the layer gives. The source must be prepared.
func (l *layer) shown(area image.Rectangle) image.Rectangle {
	return area.Intersect(image.Rect(l.x.Lo, l.y.Lo, l.x.Hi, l.y.Hi))
}

// parts yields what an area shows of each cell, if the layer has no plan.
func (l *layer) parts(area image.Rectangle) iter.Seq[cellPart] {
	return func(yield func(cellPart) bool) {
		shown := l.shown(area)
		if shown.Empty() {
			return
		}
		xs, ys := l.x.Columns(shown.Min.X, shown.Max.X), l.y.Rows(shown.Min.Y, shown.Max.Y)
		// inCell returns how many of some columns or rows lie in the cell of the first.
		inCell := func(of []int, size int) int { return sort.SearchInts(of, (of[0]/size+1)*size) }
		for y, height := 0, 0; y < len(ys); y += height {
			height = inCell(ys[y:], l.source.cell.Y)
			for x, width := 0, 0; x < len(xs); x += width {
				width = inCell(xs[x:], l.source.cell.X)
				if !yield(cellPart{xs[x : x+width], ys[y : y+height], image.Rect(x, y, x+width, y+height).Add(shown.Min.Sub(area.Min))}) {
					return
				}
			}
		}
	}
}

// paintLayer paints a layer cell by cell.
func (m *mosaic) paintLayer(l *layer, area image.Rectangle, rows [][][]byte) error {
	if err := l.source.prepare(); err != nil {
		return err
	}
	if l.plan != nil {
		return m.paintResampled(l, area, rows)
	}
	for part := range l.parts(area) {
		if err := m.paintCell(l, part, rows); err != nil {
			return err
		}
	}
	return nil
}

// paintCell paints a part of one cell on the rows.
func (m *mosaic) paintCell(l *layer, part cellPart, rows [][][]byte) error {
	s, xs, ys, from, to := l.source, part.xs, part.ys, part.from(), part.to
	cell, inRow := s.cellAround(from), consecutive(xs)
	if i := l.onlyCopies(); i >= 0 && rows[i] != nil && inRow && consecutive(ys) && cell == from && len(s.layers) == 1 {
		return s.decode(from, within(rows[i], to, s.pixelBytes))
	}
	src, done, err := m.spill.take(s, cell, from, len(xs)*len(ys))
	if err != nil {
		return err
	}
	defer done()
	var gathered []byte
	if !inRow {
		gathered = cellBuffer(len(xs) * s.pixelBytes)
		defer recycleCell(gathered)
	}
	for k, y := range ys {
		row := src[y-from.Min.Y]
		if !inRow {
			vrt.Gather(gathered, row, xs, xs[0], s.pixelBytes)
			row = gathered
		}
		m.paintRow(l, rows, to, k, row)
	}
	return nil
}

// paintRow paints pixels of a layer on row k of an area of the rows.
func (m *mosaic) paintRow(l *layer, rows [][][]byte, to image.Rectangle, k int, pixels []byte) {
	for i, brushes := range l.brushes {
		for b, size := 0, len(m.planes[i].fill); b < len(brushes) && rows[i] != nil; b++ {
			brushes[b].Paint(rows[i][to.Min.Y+k][to.Min.X*size:to.Max.X*size], pixels)
		}
	}
}

// consecutive reports whether each number is 1 more than that before it.
func consecutive(numbers []int) bool {
	for i, n := range numbers {
		if n != numbers[0]+i {
			return false
		}
	}
	return true
}

// onlyCopies returns the plane that gets the layer's pixels as they are, or -1 if the layer does more.
func (l *layer) onlyCopies() int {
	plane := -1
	for i, brushes := range l.brushes {
		if len(brushes) > 0 {
			if plane >= 0 || !brushes[0].Copies() {
				return -1
			}
			plane = i
		}
	}
	return plane
}

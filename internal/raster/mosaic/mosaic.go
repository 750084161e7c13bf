package mosaic

import (
	"image"
	"slices"
	"strconv"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// mosaic is the source of a VRT.
type mosaic struct {
	*vrt.Dataset
	Parent  // that it shares with the VRTs around it
	formats Formats
	file    source.File
	request source.Request
	header  *source.Header
	stored  samples.Layout
	step    *samples.Step
	chunks  source.Chunks
	planes  []plane  // of stored, then that of the mask
	layers  []*layer // by index; nil if none of its bands is read
}

// plane holds bands of the mosaic, interleaved.
type plane struct {
	kind dtype.Type
	fill []byte // a pixel where no member has data; nil if the plane is not read
}

// layer is the part of a vrt.Layer that is read.
type layer struct {
	*vrt.Layer
	picks  []vrt.Pick
	hides  bool // all that lies under its Area
	member *member

	// The member sets these when it is first opened.
	x, y    vrt.Axis
	sampler view.Sampler
	brushes [][]vrt.Brush // by plane
}

// prepare chooses the layers that are read, and the chunks.
func (m *mosaic) prepare(parent *Parent) {
	d, read := m.Dataset, m.makePlanes()
	grid, aligned := m.chooseGrid()
	if parent != nil {
		m.Parent = *parent
	} else {
		m.pool = newPool(m.request.Budget(), d.Width, aligned)
	}
	c := source.Chunks{Grid: grid, Packed: true, Caches: true, Prefetches: m.takesPrefetch(), Work: m.work(), Keeps: 2 * m.pool.memory, Occupied: m.covered}
	m.chunks, m.layers = c.WithMemory(&m.header.Info), make([]*layer, len(d.Layers))
	type identity struct {
		file       *vrt.File
		reduction  float64 // which chooses the level
		resampling string
	}
	sources := map[identity]*member{}
	for i, whole := range d.Layers {
		l := &layer{Layer: whole, picks: slices.DeleteFunc(slices.Clone(whole.Picks), func(p vrt.Pick) bool { return !read[p.To] })}
		if len(l.picks) == 0 || l.Area.Empty() {
			continue
		}
		chunk := l.Area.Dx()
		if f := l.File; f.BlockWidth > 0 && f.BlockWidth < f.Width {
			chunk = min(chunk, f.BlockWidth*max(1, chunk/f.Width))
		}
		m.chunks.Widest = max(m.chunks.Widest, chunk)
		l.hides = l.Hides(l.picks, len(read))
		id := identity{l.File, d.Reduction(whole), l.Resampling}
		if sources[id] == nil {
			sources[id] = &member{File: l.File, mosaic: m, reduction: id.reduction, resampling: id.resampling}
			sources[id].Key = m.key + "/" + strconv.Itoa(i)
		}
		l.member, m.layers[i] = sources[id], l
		l.member.layers = append(l.member.layers, l)
	}
}

func (m *mosaic) Describe() *source.Header { return m.header }
func (m *mosaic) Chunks() source.Chunks    { return m.chunks }
func (m *mosaic) Tally() source.Tally      { return m.pool.Tally() }

func (m *mosaic) Close() {
	if m.depth == 0 {
		m.pool.close()
	}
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

// work returns the memory of a call of Read: planes, a cell, and that cell's compressed bytes.
func (m *mosaic) work() int64 {
	cell := int64(view.PartBytes)
	for _, f := range m.Files {
		block := float64(f.BlockWidth) * float64(f.BlockHeight) * float64(min(len(m.Bands), 4)*m.Type.Bytes())
		cell = max(cell, int64(min(block, 8*view.PartBytes))) // larger chunks are decoded row by row
	}
	if slices.ContainsFunc(m.Layers, func(l *vrt.Layer) bool { return l.Resampling != "" }) {
		return 2*view.PartBytes + 3*cell // also a row of cells, and what is weighted from it
	}
	return view.PartBytes + 2*cell
}

func (m *mosaic) Read(b source.Box) error {
	canvas := make([]source.Box, len(m.planes))
	if m.step.Copies() {
		canvas[m.step.Planes()[0]] = b
		return m.paint(b.Rectangle, canvas)
	}
	planeBytes := 0
	for _, p := range m.planes {
		planeBytes += len(p.fill)
	}
	parts, height := m.chunks.Grid, min(m.chunks.Height, b.Dy())
	parts.Width = max(1, view.PartBytes/planeBytes/height)
	if parts.Width > m.chunks.Width {
		parts.Width -= parts.Width % m.chunks.Width
	}
	held := source.Borrow(min(parts.Width, b.Dx()) * height * planeBytes)
	defer source.Recycle(held)
	row := make([][]byte, len(m.planes))
	return b.Assemble(parts, func(part source.Box) error {
		free := held
		for i, p := range m.planes {
			if p.fill != nil {
				canvas[i], free = source.BoxIn(free, part.Rectangle, len(p.fill)), free[part.Dx()*part.Dy()*len(p.fill):]
			}
		}
		if err := m.paint(part.Rectangle, canvas); err != nil {
			return err
		}
		for y, to := range part.Rows() {
			for i, plane := range canvas {
				if !plane.Empty() {
					row[i] = plane.Rows()[y]
				}
			}
			m.step.Row(to, row[:len(row)-1], 0, row[len(row)-1])
		}
		return nil
	})
}

// covered implements Chunks.Occupied. It opens no member, so empty space within a member counts as
// covered.
func (m *mosaic) covered() (areas []image.Rectangle, known bool) {
	for _, l := range m.layers {
		if l != nil {
			areas = append(areas, l.Area)
		}
	}
	return areas, true
}

// visible returns the layers that show in an area, from the top, and the parts that none of them hides.
func (m *mosaic) visible(area image.Rectangle) (visible []*layer, gaps []image.Rectangle) {
	const mostGaps = 64 // beyond which it is faster to paint what is hidden
	gaps = []image.Rectangle{area}
	for _, under := range m.Under(area) {
		if l := m.layers[under.Index]; l != nil && slices.ContainsFunc(gaps, l.Area.Overlaps) {
			visible = append(visible, l)
			if l.hides && len(gaps) < mostGaps {
				gaps = source.Without(gaps, l.Area)
			}
		}
	}
	return visible, gaps
}

// paint fills an area. The canvas has its box for each plane, or an empty one for a plane that is left out.
func (m *mosaic) paint(area image.Rectangle, canvas []source.Box) error {
	visible, gaps := m.visible(area)
	for i, p := range m.planes {
		for k := 0; !canvas[i].Empty() && k < len(gaps); k++ {
			canvas[i].Part(gaps[k]).Fill(p.fill)
		}
	}
	for _, l := range slices.Backward(visible) {
		if err := l.paint(area, canvas); err != nil {
			return Blame(l.File, err)
		}
	}
	return nil
}

// shown returns the part of an area that the layer gives. Its member must be prepared.
func (l *layer) shown(area image.Rectangle) image.Rectangle {
	return area.Intersect(image.Rect(l.x.Lo, l.y.Lo, l.x.Hi, l.y.Hi))
}

// paint paints the layer's part of an area onto the canvas, which has a box for each plane.
func (l *layer) paint(area image.Rectangle, canvas []source.Box) error {
	if err := l.member.prepare(); err != nil {
		return err
	}
	area = l.shown(area)
	if l.sampler.Plan != nil {
		area = l.sampler.Plan.Inside(area)
	}
	if area.Empty() {
		return nil
	}
	if i := l.onlyCopies(); i >= 0 && !canvas[i].Empty() {
		return l.sampler.Read(canvas[i].Part(area))
	}
	return l.sampler.Lend(area, func(pixels source.Box) {
		for i, brushes := range l.brushes {
			if len(brushes) == 0 || canvas[i].Empty() {
				continue
			}
			for y, row := range canvas[i].Part(pixels.Rectangle).Rows() {
				for b := range brushes {
					brushes[b].Paint(row, pixels.Rows()[y])
				}
			}
		}
	})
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

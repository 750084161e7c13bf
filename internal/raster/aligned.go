package raster

import (
	"image"
	"math"
	"runtime"
	"slices"
	"sync"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/resample"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// aligned paints areas of a grid from an image. It is safe for concurrent use.
//
//	image ─► cells, in the spill buffer until the grid has used them up ─► picked or weighted ─► rows of the grid
type aligned struct {
	cellGrid
	*cover
	from    *Reader
	spill   *spill
	info    Info         // of the result
	outside []byte       // a pixel outside the image
	opaque  []byte       // a pixel with the alpha that cells get; nil if they get none
	columns func() []int // of the image, for all those of the grid
	reads   int
	stays   bool // cells may wait long for their uses

	mu   sync.Mutex
	next int // the first row of a stream that was never decoded
}

// smallImage is the most bytes of an image that is kept in cells, so that its stream can be read in any order. It does
// not depend on the budget, since all processes must agree.
const smallImage = 32 << 20

// newAligned returns the view, each of whose pixels will be read so many times. addsAlpha says that it may get alpha for the
// pixels outside the image. The caller must set its spill buffer.
func newAligned(r *Reader, c *cover, reads int, addsAlpha bool) *aligned {
	v := &aligned{cover: c, from: r, info: r.info, reads: reads}
	v.info.Width, v.info.Height, v.info.Full = c.all.Dx(), c.all.Dy(), [2]int{}
	v.markOutside(addsAlpha)
	v.chooseCells()
	v.columns = sync.OnceValue(func() []int {
		columns := make([]int, c.all.Dx())
		for i := range columns {
			columns[i] = v.nearest.x.at(i)
		}
		return columns
	})
	return v
}

// markOutside decides what the pixels outside the image are.
func (v *aligned) markOutside(addsAlpha bool) {
	in, t := &v.info, v.info.Type
	switch _, marks := in.Nodata.In(t); {
	case v.inside == v.all, marks, in.Alpha:
	case t.IsFloat():
		in.Nodata = t.Spare()
	case addsAlpha:
		in.Alpha, in.Channels = true, in.Channels+1
		v.opaque = make([]byte, in.PixelBytes())
		t.Set(v.opaque, in.Channels-1, t.White())
	}
	v.outside = make([]byte, in.PixelBytes())
	value, marks := in.Nodata.In(t)
	for i := 0; marks && i < in.Colours(); i++ {
		t.Set(v.outside, i, value)
	}
	if v.plan == nil {
		return
	}
	band := resample.Band{Nodata: in.Nodata}
	if v.from.info.Alpha {
		band.Mask = in.Channels
	}
	v.plan.Bands = slices.Repeat([]resample.Band{band}, in.Channels)
	if in.Alpha {
		v.plan.Bands[in.Channels-1].Nodata = ""
	}
}

func (v *aligned) chooseCells() {
	const blockRows = 16 // of a JPEG, at most
	r, n := v.from, &v.nearest
	v.divide(r, v.info.PixelBytes(), usualChunk)
	if v.inOrder {
		v.cell.Y = min(v.cell.Y, usualChunk)
		if v.cell.Y > blockRows {
			v.cell.Y -= v.cell.Y % blockRows
		}
	} else if b := r.access.chunks; b != nil {
		v.origin = image.Pt(b.Left, b.Top)
	}
	v.inOrder = !r.Direct()
	v.stays = v.reads > 1 || v.inOrder && (v.bytes() <= smallImage || n.y.Step < 0)
	isCheap := r.access.place != nil && !storage.IsRemote(r.file.Object)
	v.anyArea = v.anyArea && (isCheap || n.x.whole && n.y.whole && !v.stays)
}

// bytes returns the size of all cells.
func (v *aligned) bytes() int64 { return int64(v.size.X) * int64(v.size.Y) * int64(v.pixelBytes) }

// changesNothing reports whether the image itself is as good as the view.
func (v *aligned) changesNothing() bool {
	return v.isIdentity() && (v.anyArea && v.from.Reading().Parts || v.inOrder && !v.stays)
}

// waiting returns about how many bytes of cells wait for further uses.
func (v *aligned) waiting() int64 {
	const cellRows = 3 // of a goroutine: those around its place, and the one in which its rows began
	switch {
	case v.anyArea:
		return 0
	case v.stays:
		return v.bytes()
	}
	return min(v.bytes(), int64(cellRows*runtime.GOMAXPROCS(0)*v.cell.Y)*int64(v.size.X*v.pixelBytes))
}

// newSpill returns a spill buffer for so many views like this one, which are read side by side.
func (v *aligned) newSpill(b budget, views int) *spill {
	const most = 1 << 30 // of which cells get a quarter
	if b.scratch != nil {
		b.memory = min(b.memory, most)
	}
	s := newSpill(b, v.all.Dx(), false)
	s.patience *= int64(views)
	s.spare = min(int64(views)*v.waiting(), s.memory/8*3)
	if v.stays {
		s.patience = math.MaxInt64
	}
	return s
}

// grid returns the chunks in which the view is best read.
func (v *aligned) grid() (g chunkrows.Grid) {
	const mostColumns, mostRows = 4096, 1024
	if v.anyArea && v.isIdentity() {
		return g
	}
	g.Width, g.Left = v.nearest.x.chunks(v.cell.X, v.origin.X, mostColumns)
	g.Height, g.Top = v.nearest.y.chunks(v.cell.Y, v.origin.Y, mostRows)
	return g
}

// attach makes the view the source of a header's samples, which are read in the given chunks.
func (v *aligned) attach(h *header, grid chunkrows.Grid) {
	r := v.from
	b := &chunks{Grid: grid, read: v.read, keeps: min(v.waiting(), v.spill.memory/2), packed: r.access.place == nil}
	b.work = int64(v.cell.X) * int64(v.cell.Y) * int64(v.pixelBytes)
	if v.plan != nil || v.opaque != nil {
		b.work += max(b.work, partBytes)
	}
	if own := r.access.chunks; own != nil {
		b.work, b.keeps, b.packed = b.work+own.work, b.keeps+own.keeps, own.packed
	}
	switch {
	case v.inOrder && !v.stays:
		b.Grid, b.inOrder = chunkrows.Grid{}, true
		b.prefetch = func(image.Rectangle, *storage.Prefetch) {} // decode has a stream of requests
	case !v.inOrder && r.prefetcher() != nil:
		b.prefetch = v.prefetch
	}
	h.access, h.need = access{}, need{}
	h.setChunks(b)
	h.takes.memory += b.keeps
}

// uses implements cellSource.
func (v *aligned) uses(cell image.Rectangle) int {
	part := v.needs.Touching(v.all, cell)
	return part.Dx() * part.Dy() * v.reads
}

// decode implements cellSource.
func (v *aligned) decode(area image.Rectangle, dst [][]byte) error {
	r, rows := v.from, dst
	size := r.info.PixelBytes()
	if v.opaque != nil {
		held := cellBuffer(area.Dx() * area.Dy() * size)
		defer recycleCell(held)
		rows = rowbuf.In(held, area.Dy(), area.Dx()*size)
	}
	if v.inOrder {
		r.streamed.Do(r.prefetchStream)
	}
	if err := r.readPart(area.Min.X, area.Min.Y, rows); err != nil {
		return err
	}
	r.finish(rows)
	if v.opaque != nil {
		fillRows(dst, v.opaque)
		for i, row := range dst {
			rowbuf.Spread(row, rows[i], size, v.pixelBytes)
		}
	}
	return nil
}

// prefetch implements chunks.prefetch.
func (v *aligned) prefetch(area image.Rectangle, ahead *storage.Prefetch) {
	for piece := range v.pieces(v.needs.Under(area)) {
		if cell := v.cellAround(piece); !v.needs.Touching(area, piece).Empty() && !v.spill.has(v, cell) {
			v.from.Prefetch(cell, ahead)
		}
	}
}

// read implements chunks.read.
func (v *aligned) read(x, y int, dst [][]byte) error {
	area := image.Rect(x, y, x+len(dst[0])/v.pixelBytes, y+len(dst))
	for _, gap := range without([]image.Rectangle{area}, v.inside) {
		fillRows(within(dst, gap.Sub(area.Min), v.pixelBytes), v.outside)
	}
	inside := area.Intersect(v.inside)
	if inside.Empty() {
		return nil
	}
	dst = within(dst, inside.Sub(area.Min), v.pixelBytes)
	under := v.needs.Under(inside)
	if err := v.reach(under.Max.Y); err != nil {
		return err
	}
	if v.plan != nil {
		return v.weigh(inside, dst)
	}
	for piece := range v.pieces(under) {
		if part := v.needs.Touching(inside, piece); !part.Empty() {
			if err := v.pick(part, within(dst, part.Sub(inside.Min), v.pixelBytes)); err != nil {
				return err
			}
		}
	}
	return nil
}

// reach puts the cells above a row into the spill buffer, if they stay and the image is a stream.
func (v *aligned) reach(row int) error {
	if !v.inOrder || !v.stays {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for ; v.next < row; v.next += v.cell.Y {
		cell := v.cellAround(image.Rect(0, v.next, 1, v.next+1))
		if v.uses(cell) == 0 {
			continue
		}
		_, done, err := v.spill.take(v, cell, cell, 0)
		if err != nil {
			return err
		}
		done()
	}
	return nil
}

// pick fills the rows of an area whose pixels lie on one cell.
func (v *aligned) pick(area image.Rectangle, dst [][]byte) error {
	x, y, from := &v.nearest.x, &v.nearest.y, v.nearest.Under(area)
	cell := v.cellAround(from)
	if x.shifts() && y.shifts() && cell == from && (v.anyArea || !v.stays) {
		return v.decode(from, dst)
	}
	src, done, err := v.spill.take(v, cell, from, area.Dx()*area.Dy())
	if err != nil {
		return err
	}
	defer done()
	last := -1
	for i, row := range dst {
		at := y.at(area.Min.Y+i) - from.Min.Y
		switch {
		case x.shifts():
			copy(row, src[at])
		case at == last:
			copy(row, dst[i-1])
		default:
			vrt.Gather(row, src[at], v.columns()[area.Min.X:area.Max.X], from.Min.X, v.pixelBytes)
		}
		last = at
	}
	return nil
}

// weigh fills the rows of an area within v.inside, a few columns at a time.
func (v *aligned) weigh(area image.Rectangle, dst [][]byte) error {
	width := v.columnsFor(v.plan)
	for x := area.Min.X; x < area.Max.X; x += width {
		part := image.Rect(x, area.Min.Y, min(x+width, area.Max.X), area.Max.Y)
		if err := v.spill.resample(v, v.plan, part, within(dst, part.Sub(area.Min), v.pixelBytes)); err != nil {
			return err
		}
	}
	return nil
}

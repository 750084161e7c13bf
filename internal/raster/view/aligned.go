package view

import (
	"image"
	"math"
	"runtime"
	"slices"
	"sync"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/resample"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// aligned is the view of a plane on another grid. It decodes the plane in cells, which are areas of
// about one chunk, and the spill buffer keeps each cell until the grid has used it.
//
// A stream is a plane that can only be decoded from top to bottom. A map whose longitudes wrap may
// lie on the grid twice; these are its copies.
type aligned struct {
	source.View
	*Cells
	*cover
	samplers []Sampler // for each of its copies
	outside  []byte    // a pixel outside the plane
	opaque   []byte    // a pixel with the alpha that cells get; nil if they get none
	streamed sync.Once

	mu   sync.Mutex
	next int // the first row of a stream that was never decoded
}

// smallImage is the most bytes of an image that is kept in cells, so that its stream can be read in any order. It does
// not depend on the budget, since all processes must agree.
const smallImage = 32 << 20

// newAligned returns the view, each of whose pixels will be read so many times. addsAlpha says that it may get alpha for the
// pixels outside the plane. The caller must set its spill buffer, and then its chunks.
func newAligned(from source.Source, c *cover, reads int, addsAlpha bool) *aligned {
	v := &aligned{View: source.ViewOf(from), cover: c}
	h := v.Header
	h.Width, h.Height = c.all.Dx(), c.all.Dy()
	h.Full, h.Levels = [2]int{}, nil
	v.markOutside(addsAlpha)
	v.Cells = &Cells{Decode: v.decode, Shared: reads > 1}
	v.Uses = func(cell image.Rectangle) (n int) {
		for _, own := range c.copies() {
			part := own.needs.Touching(c.all, cell)
			n += part.Dx() * part.Dy() * reads
		}
		return n
	}
	for _, own := range c.copies() {
		v.samplers = append(v.samplers, own.sampler(v.Cells))
	}
	v.chooseCells()
	return v
}

// markOutside decides what the pixels outside the image are.
func (v *aligned) markOutside(addsAlpha bool) {
	in, t := v.Header, v.Header.Type
	switch _, marks := in.Nodata.In(t); {
	case !v.isPartial(), marks, in.Alpha:
	case t.IsFloat():
		in.Nodata = t.Spare()
	case addsAlpha:
		in.Alpha, in.Channels = true, in.Channels+1
		v.opaque = make([]byte, in.PixelBytes())
		t.Set(v.opaque, in.Channels-1, t.White())
	}
	v.outside = missingPixel(&in.Info)
	band := resample.Band{Nodata: in.Nodata}
	if v.Source.Describe().Alpha {
		band.Mask = in.Channels
	}
	bands := slices.Repeat([]resample.Band{band}, in.Channels)
	if in.Alpha {
		bands[in.Channels-1].Nodata = ""
	}
	for _, own := range v.copies() {
		if own.plan != nil {
			own.plan.Bands = bands
		}
	}
}

func (v *aligned) chooseCells() {
	const blockRows = 16 // of a JPEG, at most
	stored, n := v.Source.Chunks(), &v.nearest
	v.Divide(v.Source, v.Header.PixelBytes(), usualChunk)
	if v.InOrder {
		v.Height = min(v.Height, usualChunk)
		if v.Height > blockRows {
			v.Height -= v.Height % blockRows
		}
	}
	v.InOrder = stored.FromTop
	// A stream that is small, or lies upside down on the grid, is kept for reading in any order.
	v.Shared = v.Shared || v.InOrder && (v.bytes() <= smallImage || n.y.Step < 0)
	isCheap := stored.InFile != nil && !storage.IsRemote(v.Header.File.Object)
	// Areas are decoded directly, without keeping cells, if the samples lie uncompressed in a local
	// file, or if each pixel is needed only once.
	v.AnyArea = v.AnyArea && (isCheap || n.x.whole && n.y.whole && !v.Shared)
}

// bytes returns the size of all cells.
func (v *aligned) bytes() int64 { return int64(v.Size.X) * int64(v.Size.Y) * int64(v.PixelBytes) }

// changesNothing reports whether the image itself is as good as the view.
func (v *aligned) changesNothing() bool {
	return !v.ends && v.isIdentity() && (v.AnyArea && v.Source.Chunks().CheapColumns() || v.InOrder && !v.Shared)
}

// waiting returns about how many bytes of cells wait for further uses.
func (v *aligned) waiting() int64 {
	const cellRows = 3 // of a goroutine: those around its place, and the one in which its rows began
	switch {
	case v.AnyArea:
		return 0
	case v.Shared:
		return v.bytes()
	}
	return min(v.bytes(), int64(cellRows*runtime.GOMAXPROCS(0)*v.Height)*int64(v.Size.X*v.PixelBytes))
}

// newSpill returns a spill buffer for so many views like this one, which are read side by side.
func (v *aligned) newSpill(b source.Budget, views int) *Spill {
	const most = 1 << 30 // of which cells get a quarter
	if b.Scratch != nil {
		b.Memory = min(b.Memory, most)
	}
	b.Memory /= 4
	s := NewSpill(b, v.all.Dx())
	s.patience *= int64(views)
	s.spare = min(int64(views)*v.waiting(), s.memory/4*3)
	if v.Shared {
		s.patience = math.MaxInt64
	}
	return s
}

// grid returns the chunks in which the view is best read.
func (v *aligned) grid() (g chunkrows.Grid) {
	const mostColumns, mostRows = 4096, 1024
	if v.AnyArea && v.isIdentity() {
		return g
	}
	g.Width, g.Left = v.nearest.x.chunks(v.Width, v.Left, mostColumns)
	g.Height, g.Top = v.nearest.y.chunks(v.Height, v.Top, mostRows)
	return g
}

// setChunks completes the view, which is read in the chunks of a grid.
func (v *aligned) setChunks(grid chunkrows.Grid) {
	stored := v.Source.Chunks()
	c := source.Chunks{Grid: grid, Keeps: min(v.waiting(), v.Spill.memory) + stored.Keeps, Prefetches: stored.Prefetches && !v.InOrder}
	c.Widest = int(float64(max(v.Width, stored.Widest)) / math.Abs(v.nearest.x.Step))
	c.Packed = stored.Packed || stored.WholeRows && stored.InFile == nil
	c.Work = int64(v.Width) * int64(v.Height) * int64(v.PixelBytes)
	if v.plan != nil || v.opaque != nil {
		c.Work += max(c.Work, PartBytes)
	}
	c.Work += stored.Work
	if v.InOrder && !v.Shared {
		c.Grid, c.FromTop = chunkrows.Grid{}, true
		c.Prefetches = true // so that only decode requests the file
	}
	v.Cost = c.WithMemory(&v.Header.Info)
	v.Cost.Memory.Full += c.Keeps
}

// decode implements Cells.Decode.
func (v *aligned) decode(b source.Box) error {
	if v.InOrder {
		v.streamed.Do(func() { source.PrefetchAll(v.Source) })
	}
	if v.opaque == nil {
		return v.Source.Read(b)
	}
	stored, done := source.BorrowBox(b.Rectangle, v.Source.Describe().PixelBytes())
	defer done()
	err := v.Source.Read(stored)
	b.Fill(v.opaque)
	for i, row := range b.Rows() {
		rowbuf.Spread(row, stored.Rows()[i], stored.PixelBytes, b.PixelBytes)
	}
	return err
}

func (v *aligned) Prefetch(area image.Rectangle, ahead *storage.Prefetch) {
	for i, own := range v.copies() {
		if v.InOrder || !area.Overlaps(own.inside) {
			continue
		}
		for _, cell := range v.samplers[i].Missing(area.Intersect(own.inside)) {
			v.Source.Prefetch(cell, ahead)
		}
	}
}

func (v *aligned) Read(b source.Box) error {
	for _, gap := range v.gaps(b.Rectangle) {
		b.Part(gap).Fill(v.outside)
	}
	for i, own := range v.copies() {
		inside := b.Intersect(own.inside)
		if inside.Empty() {
			continue
		}
		if err := v.reach(own.needs.Under(inside).Max.Y); err != nil {
			return err
		}
		if err := v.samplers[i].Read(b.Part(inside)); err != nil {
			return err
		}
	}
	return nil
}

// reach puts the cells above a row into the spill buffer, if they are shared and the image is a stream.
func (v *aligned) reach(row int) error {
	if !v.InOrder || !v.Shared {
		return nil
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	for ; v.next < row; v.next += v.Height {
		cell := v.around(image.Rect(0, v.next, 1, v.next+1))
		if v.Uses(cell) == 0 {
			continue
		}
		_, done, err := v.take(cell, 0)
		if err != nil {
			return err
		}
		done()
	}
	return nil
}

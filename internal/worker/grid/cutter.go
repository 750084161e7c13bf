package grid

import (
	"context"
	"iter"

	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// Source calls use for each of some planes in turn, with a reader for some of its rows, from top to bottom. A volume is
// asked once for each row of blocks that is not skipped, with its halo.
type Source func(planes, rows kernels.Rows, use func(z int, read kernels.Reader) error) error

// FromRows returns the Source of an image, whose rows are read only once.
func FromRows(read kernels.Reader) Source {
	return func(_, _ kernels.Rows, use func(int, kernels.Reader) error) error { return use(0, read) }
}

// cutter cuts its input into blocks with halos.
type cutter struct {
	op     *kernels.Grid
	store  *store
	source Source
	read   kernels.Reader // of the present plane
	chunk  []byte         // the rows of one read, unless they go straight into a block
	rows   int            // of one read, at most
	shared spill.Region   // the latest rows, which the next row of blocks may share; row y is at y % kept
	kept   int
	next   int // the row after them
	spare  []byte
}

// target is where a block is written.
type target struct {
	spill.Region
	offset int
}

// chunkBytes is how much a cutter reads at a time, so that the rows stay in the cache. Of wide rows it reads up to
// wideBytes, since each block's part of them may take a system call.
const (
	chunkBytes = 512 << 10
	wideBytes  = 2 << 20
	wideRows   = 128
)

func newCutter(op *kernels.Grid, s *store, source Source) (*cutter, error) {
	size := op.In.RowBytes()
	rows := min(max(1, chunkBytes/size, min(wideRows, wideBytes/size)), op.In.Height)
	c := &cutter{op: op, store: s, source: source, rows: rows, kept: 2*op.Code.Halo + op.Code.Pad}
	var err error
	if c.kept > 0 && op.Down() > 1 && !c.isDeep() {
		c.shared, err = s.alloc(min(c.kept, op.In.Height) * size)
	}
	return c, err
}

// isDeep reports whether blocks have an axis z or t.
func (c *cutter) isDeep() bool { return c.op.Code.AlongZ() || c.op.Code.Frames > 0 }

func (c *cutter) close() { c.store.drop(c.shared) }

// cut reads the input of a row of blocks, and fills those blocks whose target has a region.
func (c *cutter) cut(ctx context.Context, row int, to []target) error {
	planes, rows := c.op.Reach(row)
	if c.isDeep() && c.op.SkipsRow(row) {
		return nil
	}
	depth := max(c.op.Layout().Depth, c.op.Code.Frames)
	slab, inside := Needs(c.op, c.op.Slab(row), c.op.Rows(row))
	err := c.source(slab, inside, func(z int, read kernels.Reader) error {
		c.read = read
		if c.isDeep() { // a halo of all planes would be too much to share
			c.next = 0
		}
		return c.cutPlane(ctx, rows, inside, indexIn(planes, z, depth)*rows.Len(), to)
	})
	if err != nil {
		return err
	}
	return c.mirror(to, planes, depth, 0, rows.Len())
}

// Needs returns the planes and rows of the input from which some rows of blocks are made.
func Needs(op *kernels.Grid, planes, rows kernels.Rows) (_, _ kernels.Rows) {
	code := op.Code
	return slabs.Needs(planes, code.PadZ, code.HaloZ, op.Layout().Depth), slabs.Needs(rows, code.Pad, code.Halo, op.In.Height)
}

// columnsOf returns the columns of a block with its padding and its halo.
func columnsOf(op *kernels.Grid, block int) kernels.Rows {
	return slabs.Around(op.Columns(block%op.Across()), op.Code.Pad, op.Code.Halo)
}

// indexIn returns where all has a row or plane of the input. Those before all occur only mirrored,
// in the padding.
func indexIn(all kernels.Rows, at, side int) int {
	if at < all.Lo {
		at = 2*(side-1) - at
	}
	return at - all.Lo
}

// cutPlane makes the rows all, which begin at row top of the blocks, from the rows inside a plane.
func (c *cutter) cutPlane(ctx context.Context, all, inside kernels.Rows, top int, to []target) error {
	for y := inside.Lo; y < inside.Hi; {
		n := min(c.rows, inside.Hi-y)
		if c.isDirect(to[0]) {
			n = inside.Hi - y // a frame can then be decoded into its block
		}
		if y < c.next {
			n = min(n, c.next-y)
		}
		if y < all.Lo { // their order is reversed
			n = 1
		}

		at := top + indexIn(all, y, c.op.In.Height)
		chunk := c.room(to[0], at, n)
		if err := c.get(ctx, y, chunk, inside.Hi); err != nil {
			return err
		}
		for i, t := range to {
			if err := c.put(t, i, at, chunk); err != nil {
				return err
			}
		}
		y += n
	}
	return c.mirror(to, all, c.op.In.Height, top, 1)
}

// isDirect reports whether the first block has just the image's columns, so that rows are read into it.
func (c *cutter) isDirect(first target) bool {
	return first.Memory != nil && columnsOf(c.op, 0) == kernels.Rows{Hi: c.op.In.Width}
}

// room returns memory for n rows of the image, which become the rows from y on of the blocks.
func (c *cutter) room(first target, y, n int) [][]byte {
	size := c.op.In.RowBytes()
	if c.isDirect(first) {
		return rowbuf.In(first.Memory[first.offset+y*size:], n, size)
	}
	c.chunk = rowbuf.Resized(c.chunk, c.rows*size)
	return rowbuf.In(c.chunk, n, size)
}

// mirror fills those rows or planes of all that lie outside a side of the input. They begin at row top of the blocks, and
// each has n rows.
func (c *cutter) mirror(to []target, all kernels.Rows, side, top, n int) error {
	for _, outside := range [...]kernels.Rows{{Lo: all.Lo, Hi: 0}, {Lo: side, Hi: all.Hi}} {
		for at := outside.Lo; at < outside.Hi; at++ {
			from := c.op.Border().At(at, side)
			for i, t := range to {
				if err := c.repeat(t, i, top+(at-all.Lo)*n, top+indexIn(all, from, side)*n, n); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// get fills dst with the rows from y on, which are either all new or all shared. end is where the row of blocks ends.
func (c *cutter) get(ctx context.Context, y int, dst [][]byte, end int) error {
	size := c.op.In.RowBytes()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if y < c.next {
		for i := range dst {
			row, err := c.shared.Read(int64((y+i)%c.kept*size), size, &dst[i])
			if err != nil {
				return err
			}
			copy(dst[i], row)
		}
		return nil
	}
	if err := c.read(y, dst); err != nil {
		return err
	}
	c.next = y + len(dst)
	for i := max(0, end-c.kept-y); i < len(dst) && c.shared.Size > 0; i++ {
		if err := c.shared.Write(int64((y+i)%c.kept*size), dst[i]); err != nil {
			return err
		}
	}
	return nil
}

// lineBytes returns the size of a row of block i.
func (c *cutter) lineBytes(i int) int {
	return columnsOf(c.op, i).Len() * c.op.In.Channels
}

// put copies rows of the image to block i, from its row y on.
func (c *cutter) put(t target, i, y int, rows [][]byte) error {
	if t.Size == 0 {
		return nil
	}
	size := c.lineBytes(i)
	at := int64(t.offset + y*size)
	lines := t.Draft(at, len(rows)*size, &c.spare)
	for k, row := range rows {
		c.copyColumns(lines[k*size:][:size], row, i)
	}
	return t.Write(at, lines)
}

// repeat copies n rows of block i to its row y.
func (c *cutter) repeat(t target, i, y, from, n int) error {
	if t.Size == 0 {
		return nil
	}
	size := c.lineBytes(i)
	lines, err := t.Read(int64(t.offset+from*size), n*size, &c.spare)
	if err != nil {
		return err
	}
	return t.Write(int64(t.offset+y*size), lines)
}

// copyColumns copies the columns of block i, with its halo, from a row of the image.
func (c *cutter) copyColumns(dst, src []byte, i int) {
	all, size := columnsOf(c.op, i), c.op.In.Channels
	inside := all.Clamp(c.op.In.Width)
	copy(dst[(inside.Lo-all.Lo)*size:], src[inside.Lo*size:inside.Hi*size])
	for _, outside := range [...]kernels.Rows{{Lo: all.Lo, Hi: inside.Lo}, {Lo: inside.Hi, Hi: all.Hi}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(dst[(x-all.Lo)*size:][:size], src[c.op.Border().At(x, c.op.In.Width)*size:])
		}
	}
}

// blockOf describes a block. Its Samples have the pixels of the op's input, with all partners.
func blockOf(op *kernels.Grid, block int, samples []byte) worker.Block {
	a, in := op.Area(block), op.InPixel
	planes, rows := op.Reach(block / op.Across())
	height, width := planes.Len()*rows.Len(), columnsOf(op, block).Len()
	b := worker.Block{
		Height: height, Width: width, Bands: op.InBytes() / in.Type.Bytes(), Type: in.Type, Samples: samples[:height*width*op.In.Channels],
		Core: [3]int{a.Columns.Len(), a.Rows.Len(), op.Slab(block / op.Across()).Len()},
		X:    a.Columns.Lo, Y: a.Rows.Lo, ImageWidth: op.In.Width, ImageHeight: op.In.Height, Nodata: in.Nodata,
	}
	if op.Code.AlongZ() {
		b.Depth, b.Z, b.Planes = planes.Len(), planes.Lo+op.Code.HaloZ, op.Planes
	}
	if op.Code.Zoom != "" {
		_, rows := op.Result().Reach(block / op.Across())
		b.Zoomed = [2]int{rows.Len(), columnsOf(op.Result(), block).Len()}
	}
	return b
}

// CornerOf returns the coordinates at which a block begins.
func CornerOf(op *kernels.Grid, block int) worker.Corner {
	a := op.Area(block)
	return worker.Corner{a.Columns.Lo, a.Rows.Lo, op.Slab(block / op.Across()).Lo}[:len(worker.Axes(op.Code))]
}

// innerRows yields the rows of a block that are not in its halo or padding.
func innerRows(op *kernels.Grid, b worker.Block) iter.Seq[int] {
	return func(yield func(int) bool) {
		height := b.Height / max(1, b.Depth)
		for z := range b.Core[2] {
			for y := range b.Core[1] {
				if !yield((z+op.Code.HaloZ)*height + y + op.Code.Halo) {
					return
				}
			}
		}
	}
}

// One returns a block as the code gets it.
func One(ctx context.Context, op *kernels.Grid, block int, source Source) (worker.Block, error) {
	samples, to := make([]byte, op.BlockBytes()), make([]target, op.Across())
	to[block%len(to)].Region = spill.InMemory(samples)
	c, err := newCutter(op, &store{Limit: 1 << 62}, source)
	if err == nil {
		err = c.cut(ctx, block/op.Across(), to)
	}
	var spare []byte
	if op.Repacks() {
		spare = make([]byte, len(samples))
	}
	return asGiven(op, blockOf(op, block, samples), spare), err
}

package grid

import (
	"context"

	"halorun/internal/worker"
	"halorun/kernels"
)

// cutter reads a picture from top to bottom, and cuts it into blocks with halos.
type cutter struct {
	op    *kernels.Grid
	read  kernels.Reader
	chunk int      // rows of one read
	ring  [][]byte // the latest rows, which the next row of blocks may share; row y is at y % len(ring)
	next  int      // the row after them
}

// chunkBytes is how much a cutter reads at a time, so that the rows stay in the cache.
const chunkBytes = 512 << 10

func newCutter(op *kernels.Grid, read kernels.Reader) *cutter {
	size := op.In.RowBytes()
	c := &cutter{op: op, read: read, chunk: max(1, chunkBytes/size)}
	c.ring = make([][]byte, min(2*op.Code.Halo+c.chunk, op.In.Height))
	all := make([]byte, len(c.ring)*size)
	for i := range c.ring {
		c.ring[i] = all[i*size : (i+1)*size]
	}
	return c
}

// cut fills the blocks of the given rows. Without blocks, it only reads their input.
func (c *cutter) cut(ctx context.Context, rows kernels.Rows, blocks [][]byte) error {
	all := rows.Grow(c.op.Code.Halo)
	inside := all.Clamp(c.op.In.Height)
	for y := inside.Lo; y < inside.Hi; y++ {
		at := y % len(c.ring)
		if y >= c.next {
			n := min(c.chunk, inside.Hi-y, len(c.ring)-at)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err := c.read(y, c.ring[at:at+n]); err != nil {
				return err
			}
			c.next = y + n
		}
		for i, b := range blocks {
			c.copyColumns(c.line(b, i, y-all.Lo), c.ring[at], i)
		}
	}
	for _, outside := range []kernels.Rows{{Lo: all.Lo, Hi: inside.Lo}, {Lo: inside.Hi, Hi: all.Hi}} {
		for y := outside.Lo; y < outside.Hi; y++ {
			for i, b := range blocks {
				copy(c.line(b, i, y-all.Lo), c.line(b, i, c.op.Border().At(y, c.op.In.Height)-all.Lo))
			}
		}
	}
	return nil
}

// line returns row y of b, which is block i of its row.
func (c *cutter) line(b []byte, i, y int) []byte {
	size := c.op.Columns(i).Grow(c.op.Code.Halo).Len() * c.op.In.Channels
	return b[y*size : (y+1)*size]
}

// copyColumns copies the columns of block i, with its halo, from a row of the picture.
func (c *cutter) copyColumns(dst, src []byte, i int) {
	all, size := c.op.Columns(i).Grow(c.op.Code.Halo), c.op.In.Channels
	inside := all.Clamp(c.op.In.Width)
	copy(dst[(inside.Lo-all.Lo)*size:], src[inside.Lo*size:inside.Hi*size])
	for _, outside := range [...]kernels.Rows{{Lo: all.Lo, Hi: inside.Lo}, {Lo: inside.Hi, Hi: all.Hi}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(dst[(x-all.Lo)*size:][:size], src[c.op.Border().At(x, c.op.In.Width)*size:])
		}
	}
}

// blockOf describes block i of the given rows. Its Samples have the pixels of those rows, with all partners.
func blockOf(op *kernels.Grid, rows kernels.Rows, i int, samples []byte) worker.Block {
	columns, in := op.Columns(i), op.InPixel
	height, width := rows.Grow(op.Code.Halo).Len(), columns.Grow(op.Code.Halo).Len()
	return worker.Block{
		Height: height, Width: width, Bands: op.InBytes() / in.Type.Bytes(), Type: in.Type, Samples: samples[:height*width*op.In.Channels],
		Info: worker.Info{X: columns.Lo, Y: rows.Lo, PictureWidth: op.In.Width, PictureHeight: op.In.Height, Nodata: in.Nodata},
	}
}

// First returns the block in the top left corner, as the code gets it.
func First(ctx context.Context, op *kernels.Grid, read kernels.Reader) (worker.Block, error) {
	samples := make([]byte, op.BlockBytes())
	err := newCutter(op, read).cut(ctx, op.Rows(0), [][]byte{samples})
	var spare []byte
	if op.Repacks() {
		spare = make([]byte, len(samples))
	}
	return asGiven(op, blockOf(op, op.Rows(0), 0, samples), spare), err
}

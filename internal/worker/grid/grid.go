// Package grid turns rows into the blocks of python and exec, and their results into rows again.
//
//	rows ──► a row of blocks, with halos ──► worker, block by block ──► rows
//
// A result replaces its block, so the memory is that of one row of blocks.
//
// A row of blocks belongs to the Grid, not to its reader. If a new plan interrupts the reader, the calls go on,
// and the next reader gets their results. So no block is computed twice.
package grid

import (
	"context"
	"sync"
	"sync/atomic"

	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Call computes a block into result, as worker.Pool.Call does. It adds the facts of the picture's file to b.Info.
type Call func(ctx context.Context, code kernels.UserCode, b worker.Block, result []byte) (worker.Result, error)

// Grid computes the blocks of one op for one picture. It has one reader at a time.
type Grid struct {
	// OwnNodata is as for AsStored. It may be set before the first reader.
	OwnNodata []dtype.Nodata

	op   *kernels.Grid
	life context.Context // of the calls
	call Call
	note func(notice string)

	mu      sync.Mutex
	wanted  func(kernels.Rows) int // as in Keep
	overlap bool                   // the same
	rows    map[int]*row           // that have begun, by their number
	free    [][]byte               // memory for blocks
}

// row is a row of blocks.
type row struct {
	kernels.Rows
	blocks  [][]byte     // their results, as far as they are computed
	ended   chan error   // gets nil for each computed block, and is closed after the last one or an error
	err     error        // that a reader has taken from ended
	done    atomic.Int64 // computed blocks
	left    atomic.Int64 // rows that a reader still wants
	dropped atomic.Bool
}

// New returns a Grid whose calls end with life. note gets the notices about each block.
func New(life context.Context, op *kernels.Grid, call Call, note func(string)) *Grid {
	return &Grid{op: op, life: life, call: call, note: note, wanted: kernels.Rows.Len, rows: make(map[int]*row)}
}

// Reader returns a reader for the result, which must be read from top to bottom. It reads all input that
// kernels.Grid.InRows names, once, even for blocks that it has already. It calls advanced after each block.
func (g *Grid) Reader(ctx context.Context, in kernels.Reader, advanced func()) kernels.Reader {
	source := newCutter(g.op, in)
	var r, next *row
	advance := func(number int) (err error) {
		if r != nil {
			g.release(r)
		}
		if r, next = next, nil; r == nil {
			if r, err = g.load(ctx, source, number); err != nil {
				return err
			}
			g.start(r)
		}
		if g.overlap && g.wanted(g.op.Rows(number+1)) > 0 {
			next, err = g.load(ctx, source, number+1)
		}
		if err == nil {
			err = r.wait(ctx, advanced)
		}
		if err == nil && next != nil {
			g.start(next)
		}
		return err
	}
	return func(y int, dst [][]byte) error {
		for _, line := range dst {
			if r == nil || y >= r.Hi {
				if err := advance(y / g.op.Height); err != nil {
					return err
				}
			}
			g.join(r, y, line)
			y++
			r.left.Add(-1)
		}
		return nil
	}
}

// load reads the input of a row of blocks.
func (g *Grid) load(ctx context.Context, source *cutter, number int) (*row, error) {
	g.mu.Lock()
	r := g.rows[number]
	g.mu.Unlock()
	if r != nil {
		return r, source.cut(ctx, r.Rows, nil)
	}
	r = &row{Rows: g.op.Rows(number), ended: make(chan error, g.op.Across())}
	for range g.op.Across() {
		r.blocks = append(r.blocks, g.allocate())
	}
	if err := source.cut(ctx, r.Rows, r.blocks); err != nil {
		g.recycle(r.blocks...)
		return nil, err
	}
	return r, nil
}

// start starts the calls of a row of blocks, unless an earlier reader has.
func (g *Grid) start(r *row) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if number := r.Lo / g.op.Height; g.rows[number] == nil {
		g.rows[number] = r
		r.left.Store(int64(g.wanted(r.Rows)))
		go g.compute(r)
	}
}

func (g *Grid) compute(r *row) {
	defer close(r.ended)
	for i := 0; i < len(r.blocks) && !r.dropped.Load(); i++ {
		result, err := g.computeBlock(blockOf(g.op, r.Rows, i, r.blocks[i]))
		if err != nil {
			r.ended <- err
			return
		}
		g.recycle(r.blocks[i])
		r.blocks[i] = result
		r.done.Add(1)
		r.ended <- nil
	}
}

// computeBlock returns the result of a block, in memory from allocate.
func (g *Grid) computeBlock(b worker.Block) ([]byte, error) {
	op, result := g.op, g.allocate()
	var spare []byte
	if op.Repacks() {
		spare = g.allocate()
		defer func() { g.recycle(spare) }()
	}
	given := asGiven(op, b, spare)
	AsStored(&given, g.OwnNodata)
	returned, err := g.call(g.life, op.Code, given, result[:b.Height*b.Width*op.Code.Bands*op.Code.Type.Bytes()])
	if err != nil {
		return nil, err
	}
	unify(given.Samples, given)
	if op.Code.Type == given.Type && op.Code.Bands == given.Bands {
		unify(result, given)
	}
	found := markBlock(op, b, result, returned)
	if found != 0 {
		for _, text := range found.notices(op) {
			g.note(text)
		}
	}
	if op.AddsAlpha {
		addAlpha(op, b, spare, result)
		result, spare = spare, result
	}
	hideWithPartners(op, b, result, returned)
	if op.PassesPartners {
		addPartners(op, b, spare, result)
		result, spare = spare, result
	}
	return result, nil
}

func (r *row) wait(ctx context.Context, advanced func()) error {
	for more := true; more && r.err == nil; advanced() {
		select {
		case r.err, more = <-r.ended:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return r.err
}

// join writes row y of the result, without the halos.
func (g *Grid) join(r *row, y int, dst []byte) {
	halo, size := g.op.Code.Halo, g.op.Out.Channels
	for i, b := range r.blocks {
		columns := g.op.Columns(i)
		at := (y-r.Lo+halo)*(columns.Len()+2*halo) + halo
		copy(dst[columns.Lo*size:columns.Hi*size], b[at*size:])
	}
}

// release forgets a row of blocks whose calls have ended.
func (g *Grid) release(r *row) {
	g.recycle(r.blocks...)
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.rows, r.Lo/g.op.Height)
}

// Keep prepares for the next reader, and drops the rows of blocks that it does not need. wanted returns how many of
// the given rows it will read. With overlap it holds two rows of blocks, so that calls go on while files are read
// and written. g may be nil.
func (g *Grid) Keep(wanted func(kernels.Rows) int, overlap bool) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.wanted, g.overlap = wanted, overlap
	for number, r := range g.rows {
		r.left.Store(int64(wanted(r.Rows)))
		if r.left.Load() > 0 {
			continue
		}
		delete(g.rows, number)
		r.dropped.Store(true)
		if int(r.done.Load()) == len(r.blocks) {
			g.free = append(g.free, r.blocks...)
		}
	}
}

// Ahead returns the computed part of the rows that a reader still wants, in rows. g may be nil.
func (g *Grid) Ahead() (rows int) {
	if g == nil {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.rows {
		rows += int(r.left.Load()*r.done.Load()) / g.op.Across()
	}
	return rows
}

func (g *Grid) allocate() []byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	if last := len(g.free) - 1; last >= 0 {
		b := g.free[last]
		g.free = g.free[:last]
		return b
	}
	return make([]byte, g.op.BlockBytes())
}

func (g *Grid) recycle(blocks ...[]byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.free = append(g.free, blocks...)
}

package kernels

import (
	"context"

	"golang.org/x/sync/errgroup"
)

// filter is an Op that computes all pixels in the same way, from those around them, whatever the size
// of the image is. Its Bind therefore also accepts a part of the image. beside returns how many
// columns on each side of a pixel the result depends on.
type filter interface {
	Op
	beside() int
}

// piece is a stage that computes only the area that an Excerpt needs. Its pixels pass through the
// areas source, in, out and result, in that order.
type piece struct {
	Stage
	source Area // of the image that the piece reads
	in     Area // of the stage's input, after Rearrange
	out    Area // of its result, from which a Global decides
	result Area // of out that the next piece may read
	// Rearrange counts pixels from these corners, if it knows only the piece.
	from, to struct{ row, column int }
	table    *pointwise // of levels; nil if they are not decided
}

// whole returns the area of the stage's whole result.
func (s Stage) whole() Area { return Area{Rows{0, s.Out.Height}, Rows{0, s.Out.Width}} }

func newPiece(s Stage, out Area) piece {
	steps := s.Steps
	if s.last() == Op(keep{}) {
		steps = steps[:len(steps)-1] // Compute keeps all rows
	}
	steps, in, have := narrowed(steps, s.In, out.Columns)
	p := piece{Steps: steps, In: s.In, Out: s.Out, out: out}
	p.In.Width, p.Out.Width = in.Len(), out.Columns.Len()
	switch {
	case p.Global() != nil: // it decides with all that it has
		p.out.Columns, p.Out.Width = have, have.Len()
	case have != out.Columns:
		p.cut(out.Columns, have)
	}
	p.in = Area{p.InRows(out.Rows), in}
	p.source = p.in
	if s.Rearrange != nil {
		p.rearrange(*s.Rearrange)
	}
	return p
}

// last returns the last op, or nil.
func (s Stage) last() Op {
	if len(s.Steps) == 0 {
		return nil
	}
	return s.Steps[len(s.Steps)-1].Op
}

// cut adds an op that keeps only some of the columns have.
func (p *piece) cut(columns, have Rows) {
	in := p.Out
	in.Width = have.Len()
	all := Rows{0, in.Height}
	p.Steps = append(p.Steps, Step{Op: crop{Area{all, Rows{columns.Lo - have.Lo, columns.Hi - have.Lo}}, in}, In: in, Out: p.Out})
}

// narrowed returns steps that compute the columns have of a result, which include out, from the
// columns in of an image of the given shape.
func narrowed(steps []Step, shape Shape, out Rows) (narrow []Step, in, have Rows) {
	if len(steps) == 0 {
		return nil, out, out
	}
	last := steps[len(steps)-1]
	reach, ok := besideOf(last.Op)
	if !ok { // the op counts columns from the image's edge
		return append(narrow, steps...), Rows{0, shape.Width}, Rows{0, last.Out.Width}
	}
	narrow, in, have = narrowed(steps[:len(steps)-1], shape, out.Grow(reach).Clamp(last.In.Width))
	return append(narrow, last.narrow(have)), in, have
}

// besideOf returns how many columns on each side of a pixel the op's result depends on. ok is false
// unless the op is a filter, or wraps only filters.
func besideOf(op Op) (reach int, ok bool) {
	switch op := op.(type) {
	case filter:
		return op.beside(), true
	case *layered:
		return besideAll(op.plain, op.averages)
	case *eachBand:
		return besideAll(op.grey)
	}
	return 0, false
}

// besideAll returns how many columns beside a pixel the stages read at most, which all have the
// same input. ok is false if an op is not a filter.
func besideAll(stages ...Stage) (reach int, ok bool) {
	for _, s := range stages {
		sum := 0
		for _, step := range s.Steps {
			n, ok := besideOf(step.Op)
			if !ok {
				return 0, false
			}
			sum += n
		}
		reach = max(reach, sum)
	}
	return reach, true
}

// narrow returns the step of a filter for some of its columns.
func (s Step) narrow(columns Rows) Step {
	width := columns.Len()
	s.In.Width, s.Out.Width = width, width
	if f, ok := s.Op.(fourier); ok {
		f.left += columns.Lo
		s.Op = f
	}
	if l, ok := s.Op.(*layered); ok {
		narrow := *l
		narrow.in.Width, narrow.out.Width = width, width
		narrow.plain, narrow.averages = l.plain.narrow(columns), l.averages.narrow(columns)
		s.Op = &narrow
	}
	return s
}

func (s Stage) narrow(columns Rows) Stage {
	s.In.Width, s.Out.Width = columns.Len(), columns.Len()
	steps := s.Steps
	s.Steps = nil
	for _, step := range steps {
		s.Steps = append(s.Steps, step.narrow(columns))
	}
	return s
}

// rearrange lets the piece read its input as the step does.
func (p *piece) rearrange(step Step) {
	p.Rearrange, p.source = &step, Area{}
	if t, ok := step.Op.(*turn); ok {
		p.source = t.source(p.in)
		small := newTurn(Shape{p.source.Columns.Len(), p.source.Rows.Len(), t.in.Channels}, t.transposes, t.mirrors, t.flips)
		p.Rearrange = &Step{Op: small, In: small.in, Out: small.out}
		p.from.row, p.from.column = p.source.Rows.Lo, p.source.Columns.Lo
		p.to.row, p.to.column = p.in.Rows.Lo, p.in.Columns.Lo
		return
	}
	for _, b := range step.Op.(Rearranged).Blocks(p.in.Rows) {
		if b.Out.Columns.Intersect(p.in.Columns).Len() > 0 {
			p.source = p.source.union(b.In)
		}
	}
}

// union returns the smallest area with both areas.
func (a Area) union(b Area) Area {
	if a.Empty() {
		return b
	}
	if b.Empty() {
		return a
	}
	return Area{
		Rows{min(a.Rows.Lo, b.Rows.Lo), max(a.Rows.Hi, b.Rows.Hi)},
		Rows{min(a.Columns.Lo, b.Columns.Lo), max(a.Columns.Hi, b.Columns.Hi)},
	}
}

// readerOf returns a reader for the rows of an area.
func readerOf(rows [][]byte, have Area, channels int) AreaReader {
	return func(a Area, dst [][]byte) error {
		from, to := (a.Columns.Lo-have.Columns.Lo)*channels, (a.Columns.Hi-have.Columns.Lo)*channels
		for i, row := range dst {
			copy(row, rows[a.Rows.Lo-have.Rows.Lo+i][from:to])
		}
		return nil
	}
}

// compute returns the rows of the area result.
func (p *piece) compute(ctx context.Context, read AreaReader, threads int) ([][]byte, error) {
	if p.Rearrange != nil {
		rows, err := p.rearranged(ctx, read, threads)
		if err != nil {
			return nil, err
		}
		read = readerOf(rows, p.in, p.In.Channels)
	}
	reader := func(y int, dst [][]byte) error { return read(Area{Rows{y, y + len(dst)}, p.in.Columns}, dst) }
	if g := p.Global(); g != nil && p.table == nil {
		return p.decide(ctx, g, reader, threads)
	}
	rows := makeRows(Shape{p.out.Columns.Len(), p.out.Rows.Len(), p.Out.Channels})
	err := inBands(ctx, p.out.Rows, tileRows(p.Stage), threads, func() func(Rows) error {
		pipeline := NewPipeline(p.Stage, reader)
		var before []byte
		return func(tile Rows) error {
			part := rows[tile.Lo-p.out.Rows.Lo : tile.Hi-p.out.Rows.Lo]
			err := pipeline.Run(tile, part)
			for i := 0; p.table != nil && i < len(part); i++ {
				before = append(before[:0], part[i]...) // vectors may overlap, so they cannot work in place
				p.table.row(part[i], before)
			}
			return err
		}
	})
	return rows, err
}

// decide returns the result rows of a piece that ends with a Global.
func (p *piece) decide(ctx context.Context, g Global, reader Reader, threads int) ([][]byte, error) {
	d, err := g.Decide(p.Out, []Rows{p.out.Rows}, Room{})
	if err != nil {
		return nil, err
	}
	height := tileRows(p.Stage)
	err = inBands(ctx, p.out.Rows, height, threads, func() func(Rows) error {
		pipeline := NewPipeline(p.Stage, reader)
		rows := makeRows(Shape{p.Out.Width, min(height, p.out.Rows.Len()), p.Out.Channels})
		return func(tile Rows) error {
			err := pipeline.Run(tile, rows[:tile.Len()])
			for y := tile.Lo; err == nil && y < tile.Hi; y++ {
				err = d.Put(y, rows[y-tile.Lo])
			}
			return err
		}
	})
	if err == nil {
		err = d.Resolve(Alone{})
	}
	if err != nil {
		return nil, err
	}
	if l, ok := d.(*levelsDecision); ok {
		p.table = &l.final
	}
	rows := makeRows(Shape{p.Out.Width, p.result.Rows.Len(), p.Out.Channels})
	for i, row := range rows {
		if err := d.Row(p.result.Rows.Lo+i, row); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// rearranged returns the rows of the piece's input.
func (p *piece) rearranged(ctx context.Context, read AreaReader, threads int) ([][]byte, error) {
	const height = 64 // of a tile
	op, in, out := p.Rearrange.Op.(Rearranged), p.Rearrange.In.Channels, p.In.Channels
	all := makeRows(Shape{p.in.Columns.Len(), p.in.Rows.Len(), out})
	return all, inBands(ctx, p.in.Rows, height, threads, func() func(Rows) error {
		var src, dst rowBuffer
		return func(tile Rows) error {
			for _, b := range op.Blocks(tile.shifted(-p.to.row)) {
				columns := b.Out.Columns.shifted(p.to.column)
				common := columns.Intersect(p.in.Columns)
				if common.Len() == 0 {
					continue
				}
				from := src.rows(b.In, in)
				if !b.In.Empty() {
					if err := read(Area{b.In.Rows.shifted(p.from.row), b.In.Columns.shifted(p.from.column)}, from); err != nil {
						return err
					}
				}
				to := dst.rows(b.Out, out)
				op.Fill(to, from, b)
				rows := all[b.Out.Rows.Lo+p.to.row-p.in.Rows.Lo:]
				for i, row := range to {
					copy(rows[i][(common.Lo-p.in.Columns.Lo)*out:], row[(common.Lo-columns.Lo)*out:(common.Hi-columns.Lo)*out])
				}
			}
			return nil
		}
	})
}

// rowBuffer has the memory for one area after the other.
type rowBuffer struct {
	bytes []byte
	parts [][]byte
}

// rows returns the rows of an area, whose content is undefined.
func (b *rowBuffer) rows(a Area, channels int) [][]byte {
	width := a.Columns.Len() * channels
	if n := a.Rows.Len() * width; n > len(b.bytes) {
		b.bytes = make([]byte, n)
	}
	b.parts = b.parts[:0]
	for i := range a.Rows.Len() {
		b.parts = append(b.parts, b.bytes[i*width:(i+1)*width])
	}
	return b.parts
}

// inBands calls the functions that begin returns for tiles of rows, in several threads. Each thread
// goes through its rows from top to bottom.
func inBands(ctx context.Context, rows Rows, height, threads int, begin func() func(Rows) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for t := range threads {
		lo, hi := rows.Lo+rows.Len()*t/threads, rows.Lo+rows.Len()*(t+1)/threads
		g.Go(func() error {
			do := begin()
			for y := lo; y < hi; y += height {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if err := do(Rows{y, min(y+height, hi)}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

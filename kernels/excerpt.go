package kernels

import "context"

// Excerpt computes an area of a result without most of the rest. The area has the same bytes as in
// the whole result.
//
//	read ─► piece of stage 0 ─► piece of stage 1 ─► … ─► area
//
// A Global needs the whole image, and so do the stages before it.
type Excerpt struct {
	pieces []piece
	area   Area
	tables []*pointwise // that levels used in the latest Compute
}

// NewExcerpt returns the Excerpt for an area of the result of all stages.
func NewExcerpt(stages []Stage, area Area) *Excerpt {
	return newExcerpt(stages, area, func(s Stage, _ Area) Area { return s.whole() })
}

// NewGuess returns an Excerpt that may differ from the whole result after a Global, but takes no longer
// than without one. Edges depend only on what is near, and levels on a smaller copy; see Follow.
func NewGuess(stages []Stage, area Area) *Excerpt {
	return newExcerpt(stages, area, func(s Stage, out Area) Area {
		const near = 64 // pixels; longer weak edges are rare
		switch s.last().(type) {
		case levels:
			return out
		case cannyOp:
			return Area{out.Rows.Grow(near).Clamp(s.Out.Height), out.Columns.Grow(near).Clamp(s.Out.Width)}
		}
		return s.whole()
	})
}

// newExcerpt works back from the last stage to find the area that each stage must compute. For a
// stage with a Global, decides returns the area that its decision sees if the area out is wanted.
func newExcerpt(stages []Stage, area Area, decides func(s Stage, out Area) Area) *Excerpt {
	e := &Excerpt{area: area}
	for i := len(stages) - 1; i >= 0; i-- {
		s, rows := stages[i], area.Rows
		if g, ok := s.last().(Global); ok && g != Global(keep{}) {
			area = decides(s, area)
		}
		p := newPiece(s, area)
		p.result = Area{rows, p.out.Columns}
		e.pieces = append([]piece{p}, e.pieces...)
		if area = p.source; area.Empty() { // such as the colour around a turned image
			break
		}
	}
	return e
}

// Follow makes a guess use the levels of small, which has computed the whole result of a smaller copy of
// the image.
func (e *Excerpt) Follow(small *Excerpt) {
	tables := small.tables
	for i := len(e.pieces) - 1; i >= 0 && len(tables) > 0; i-- {
		if _, ok := e.pieces[i].last().(levels); ok {
			e.pieces[i].table, tables = tables[len(tables)-1], tables[:len(tables)-1]
		}
	}
}

// Work estimates the time of Compute in the unit of Stage.Work.
func (e *Excerpt) Work() int64 {
	work := int64(0)
	for _, p := range e.pieces {
		work += p.Work() * int64(p.out.Rows.Len()) / int64(max(1, p.Out.Height))
		if p.Rearrange != nil {
			each := 4
			if o, ok := p.Rearrange.Op.(sampler); ok {
				each = o.samples()
			}
			work += int64(p.in.Rows.Len()) * int64(p.In.RowBytes()) * int64(each)
		}
	}
	return work
}

// Compute returns the rows of the area. read supplies areas of the input, also for several threads at
// a time.
func (e *Excerpt) Compute(ctx context.Context, read AreaReader, threads int) ([][]byte, error) {
	e.tables = nil
	var rows [][]byte
	for _, p := range e.pieces {
		var err error
		if rows, err = p.compute(ctx, read, threads); err != nil {
			return nil, err
		}
		if p.table != nil {
			e.tables = append(e.tables, p.table)
		}
		read = readerOf(rows, p.result, p.Out.Channels)
	}
	last := e.pieces[len(e.pieces)-1]
	for i, row := range rows {
		rows[i] = row[(e.area.Columns.Lo-last.result.Columns.Lo)*last.Out.Channels:][:e.area.Columns.Len()*last.Out.Channels]
	}
	return rows, nil
}

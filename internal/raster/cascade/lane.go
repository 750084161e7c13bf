package cascade

import (
	"context"
	"encoding/binary"
	"slices"

	"halorun/internal/codec/pyramid"
)

// A window is the part of a chunk row that is read from the scratch file at a time. It takes a call for each row. Within
// these limits, it has the size of the sheet's memory.
const leastWindowBytes, windowBytes = 2 << 20, 8 << 20

// Lane makes chunk rows, for one goroutine.
type Lane struct {
	c        *Cascade
	p        *Pyramid // of the plane that is on the sheet
	sheet    sheet
	chunkRow ChunkRow // of level 0, whose rows are being collected
	next     int      // the row that continues it, or -1
	reducers []*pyramid.Reducer
	page     []byte
	carried  []byte // rows that the next chunk row also needs
}

// turnTo makes the lane work on a plane.
func (l *Lane) turnTo(plane int) {
	if p := l.c.Of(plane); p != l.p {
		l.p, l.reducers = p, make([]*pyramid.Reducer, len(p.Levels))
	}
}

// NewLane returns a Lane that takes at most budget bytes of memory for a chunk row.
func (c *Cascade) NewLane(budget int64) *Lane {
	l := &Lane{c: c, sheet: sheet{budget: int(min(budget, c.ChunkRowBytes())), create: c.create}, next: -1}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lanes = append(c.lanes, l)
	return l
}

// Put takes rows of a plane's level 0, and makes the chunk rows that they complete. It reports whether there were any. The rows
// either continue those of the last call, or begin with the first that a chunk row Needs.
func (l *Lane) Put(ctx context.Context, plane, y int, rows [][]byte) (made bool, err error) {
	if y != l.next || plane != l.chunkRow.Plane {
		l.turnTo(plane)
		l.chunkRow = ChunkRow{plane, 0, (y + l.p.Overlap) / l.p.Chunk.Height}
		l.begin(l.chunkRow)
	}
	for _, row := range rows {
		if err := l.sheet.put(y, row); err != nil {
			return made, err
		}
		for y++; l.chunkRow.Row < l.p.ChunkRows(0) && y == l.p.Needs(l.chunkRow).Hi; made = true {
			if err := l.advance(ctx, y); err != nil {
				return made, err
			}
		}
	}
	l.next = y
	return made, nil
}

func (l *Lane) begin(b ChunkRow) { l.sheet.begin(l.p.Needs(b), l.p.rowBytes(b.Level)) }

// advance makes the chunk row of level 0, which ends before row end, and begins the next one.
func (l *Lane) advance(ctx context.Context, end int) error {
	b := l.chunkRow
	l.chunkRow.Row++
	both := pyramid.Span{Lo: min(end, l.p.Needs(l.chunkRow).Lo), Hi: end}
	rows, err := l.sheet.area(both, 0, l.p.rowBytes(0))
	if err != nil {
		return err
	}
	l.carried = l.carried[:0]
	for _, row := range rows {
		l.carried = append(l.carried, row...)
	}
	if err := l.Make(ctx, b); err != nil || l.chunkRow.Row == l.p.ChunkRows(0) {
		return err
	}
	l.begin(l.chunkRow)
	return l.sheet.put(both.Lo, l.carried)
}

// Make makes a chunk row of a reduced level if it is wanted and its fragments are here, and then the chunk rows that
// this completes. It must not be called between the rows of a chunk row of level 0.
func (l *Lane) Make(ctx context.Context, b ChunkRow) error {
	c := l.c
	t := c.claim(b)
	if t == nothing {
		return nil
	}
	l.turnTo(b.Plane)
	err := l.load(b)
	if err == nil && t == encode {
		err = l.encode(ctx, b)
	}
	products := slices.DeleteFunc(l.p.products(b), func(k Key) bool { return !c.wants(k.ChunkRow) })
	for i := 0; err == nil && i < len(products); i++ {
		err = c.Put(products[i], l.reduced(products[i]))
	}
	if err != nil {
		return err
	}
	c.mu.Lock()
	if b.Level > 0 {
		c.made = append(c.made, b)
	}
	if t == encode {
		c.fresh = append(c.fresh, b)
	}
	c.mu.Unlock()
	c.release(b)
	for i := 0; err == nil && i < len(products); i++ {
		err = l.Make(ctx, products[i].ChunkRow)
	}
	return err
}

// load copies the fragments of a chunk row to the sheet.
func (l *Lane) load(b ChunkRow) error {
	l.begin(b)
	var rims [][]byte
	for _, k := range l.p.Fragments(b) {
		rows := l.p.RowsOf(k)
		before, _ := l.p.rims(k)
		for page, err := range l.c.Pages(k) {
			switch {
			case err != nil:
			case before.Len() > 0:
				y, row := before.Lo/2-1, make([]byte, l.sheet.rowBytes)
				l.reducer(0).Row(row, y, append(rims, page))
				err, before, rims = l.sheet.put(y, row), pyramid.Span{}, nil
			case rows.Len() > 0:
				err = l.sheet.put(rows.Lo, page)
				rows.Lo += len(page) / l.sheet.rowBytes
			default:
				rims = append(rims, slices.Clone(page))
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// reducer returns the one that makes the next level from the given one.
func (l *Lane) reducer(from int) *pyramid.Reducer {
	p := l.p
	if l.reducers[from] == nil {
		l.reducers[from] = pyramid.NewReducer(p.Samples, p.Filter, p.Rounding, p.Levels[from])
	}
	return l.reducers[from]
}

// rim yields rows of the sheet, each as a page. It reports whether to go on.
func (l *Lane) rim(rows pyramid.Span, yield func([]byte, error) bool) bool {
	all, err := l.sheet.area(rows, 0, l.sheet.rowBytes)
	if err != nil {
		yield(nil, err)
	}
	return err == nil && !slices.ContainsFunc(all, func(row []byte) bool { return !yield(row, nil) })
}

// reduced yields a fragment of the chunk row on the sheet.
func (l *Lane) reduced(k Key) Pages {
	p, from := l.p, k.Level-1
	return func(yield func([]byte, error) bool) {
		rows, n := p.RowsOf(k), p.rowBytes(k.Level)
		before, after := p.rims(k)
		if !l.rim(before, yield) {
			return
		}
		for y := rows.Lo; y < rows.Hi; {
			count := min(max(1, pageBytes/n), rows.Hi-y)
			l.page = slices.Grow(l.page[:0], count*n)[:count*n]
			for dst := range slices.Chunk(l.page, n) {
				src, err := l.sheet.area(p.Rounding.Sources(pyramid.Span{Lo: y, Hi: y + 1}, p.Levels[from].Height), 0, l.sheet.rowBytes)
				if err != nil {
					yield(nil, err)
					return
				}
				l.reducer(from).Row(dst, y, src)
				y++
			}
			if !yield(l.page, nil) {
				return
			}
		}
		l.rim(after, yield)
	}
}

// encode keeps the chunks of the chunk row on the sheet. The item's first page has the sizes of their pieces.
func (l *Lane) encode(ctx context.Context, b ChunkRow) (err error) {
	p, it := l.p, new(item)
	defer func() {
		if err != nil {
			l.c.free(it)
		}
	}()
	rows, across, n := p.Rows(b.Level, b.Row), p.Across(b.Level), p.PixelBytes()
	sizes, chunk := make([]uint32, across*p.Pieces), make([][]byte, rows.Len())
	var window [][]byte
	var held pyramid.Span // columns of the window
	most := min(max(l.sheet.budget, leastWindowBytes), windowBytes)
	l.page = l.page[:0]
	for x := range across {
		columns := p.Columns(b.Level, x)
		if columns.Hi > held.Hi {
			last := min(x+max(1, most/int(p.ChunkBytes())), across) - 1
			held = pyramid.Span{Lo: columns.Lo, Hi: p.Columns(b.Level, last).Hi}
			if window, err = l.sheet.area(rows, held.Lo*n, held.Hi*n); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for i, row := range window {
			chunk[i] = row[(columns.Lo-held.Lo)*n : (columns.Hi-held.Lo)*n]
		}
		if l.page, err = p.Encode(l.page, sizes[x*p.Pieces:][:p.Pieces], pyramid.Chunk{Plane: b.Plane, Level: b.Level, Row: b.Row, Column: x}, chunk); err != nil {
			return err
		}
		if len(l.page) >= pageBytes || len(l.page) > 0 && x == across-1 {
			if err = l.c.grow(it, l.page); err != nil {
				return err
			}
			l.page = l.page[:0]
		}
	}
	first, _ := binary.Append(nil, binary.LittleEndian, sizes) // numbers have a fixed size
	if err = l.c.grow(it, first); err != nil {
		return err
	}
	last := len(it.pages) - 1
	it.pages = append([]int{it.pages[last]}, it.pages[:last]...)
	l.c.add(b.Chunks(), it)
	return nil
}

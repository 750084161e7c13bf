package cascade

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
)

// A window is the part of a chunk row that is read from the scratch file at a time. It takes a call for each row. Within
// these limits, it has the size of the sheet's memory.
const leastWindowBytes, windowBytes = 2 << 20, 8 << 20

// Lane makes chunk rows, for one goroutine.
type Lane struct {
	c        *Cascade
	p        *Pyramid // of the plane that is on the sheet
	sheet    sheet
	waiting  sheet        // the rows of the turn's later chunk rows, until the last plane of the slab comes
	chunkRow ChunkRow     // of level 0, whose rows are being collected
	plane    int          // of the latest rows
	section  int          // likewise
	next     int          // the row that continues them, or -1
	turn     pyramid.Span // the rows that the first plane of the slab has had
	reducers map[reduction]*pyramid.Reducer
	page     []byte
	row      []byte // of a reducer that makes more columns than a fragment has
	carried  []byte // rows that the next chunk row also needs
	rims     []byte
	toReduce rowset.Set // unless nil, the other columns of the next level are empty
}

// reduction is some columns of a reduced level.
type reduction struct {
	level   int
	columns pyramid.Span
}

// mostReducers limits those that a Lane keeps. A level takes one, or a few for each section.
const mostReducers = 48

// turnTo makes the lane work on a plane.
func (l *Lane) turnTo(plane int) {
	if p := l.c.Of(plane); p != l.p {
		l.p, l.reducers = p, make(map[reduction]*pyramid.Reducer)
	}
}

// NewLane returns a Lane that takes at most budget bytes of memory for the rows of chunk rows.
func (c *Cascade) NewLane(budget int64) *Lane {
	var own int64
	for _, p := range c.Forms {
		own = max(own, p.sheetBytes())
	}
	budget = min(budget, c.ChunkRowBytes())
	own = min(own, budget)
	l := &Lane{c: c, sheet: sheet{budget: int(own), create: c.create}, waiting: sheet{budget: int(budget - own), create: c.create}, next: -1}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lanes = append(c.lanes, l)
	return l
}

// Put takes rows of a plane's level 0, and makes the chunk rows that they complete. It reports whether there were any. The rows
// either continue those of the last call, or begin with the first that a chunk row Needs. The planes of a Slab must
// follow each other with the same rows: a turn. y counts through all sections, whose rows have their NeedsColumns.
func (l *Lane) Put(ctx context.Context, plane, y int, rows [][]byte) (made bool, err error) {
	height := l.c.Of(plane).Levels[0].Height
	section, y := y/height, y%height
	if y != l.next || plane != l.plane || section != l.section {
		if err := l.beginPlane(plane, section, y); err != nil {
			return false, err
		}
	}
	_, z := l.c.placeOf(plane)
	slab, given := l.p.Slab(0, l.p.SlabOf(z)), pyramid.Span{Lo: y, Hi: y + len(rows)}
	l.next = given.Hi
	if z == slab.Lo {
		l.turn.Hi = given.Hi
	} else if given.Hi > l.turn.Hi {
		return false, errOutOfTurn(plane, y)
	}
	put := func(to *sheet, wanted pyramid.Span) error {
		both := wanted.Intersect(given)
		if both.Len() == 0 {
			return nil
		}
		return to.put(z, both.Lo, rows[both.Lo-y:both.Hi-y]...)
	}
	if z < slab.Hi-1 {
		return false, cmp.Or(put(&l.sheet, l.sheet.rows), put(&l.waiting, l.waiting.rows))
	}
	for ; l.sheet.rows.Len() > 0; made = true {
		err = put(&l.sheet, l.sheet.rows)
		if err != nil || given.Hi < l.sheet.rows.Hi {
			return made, err
		}
		if err := l.advance(ctx); err != nil {
			return made, err
		}
	}
	return made, nil
}

func errOutOfTurn(plane, y int) error {
	return fmt.Errorf("row %d of plane %d came without that of the plane before it in its chunks", y, plane)
}

// beginPlane prepares for rows that do not continue the latest ones.
func (l *Lane) beginPlane(plane, section, y int) error {
	slab, before := l.c.Slab(plane), l.plane
	l.plane, l.section = plane, section
	i := slices.Index(slab, plane)
	if i > 0 {
		if slab[i-1] != before || l.turn != (pyramid.Span{Lo: y, Hi: l.next}) {
			return errOutOfTurn(plane, y)
		}
		l.waiting.rows.Hi = min(l.waiting.rows.Hi, l.turn.Hi)
		return nil
	}
	l.turnTo(plane)
	l.chunkRow, l.turn = l.c.ChunkRowOf(plane, section, (y+l.p.Overlap)/l.p.Chunk.Height), pyramid.Span{Lo: y, Hi: y}
	l.begin(l.chunkRow)
	later := pyramid.Span{Lo: l.following().Lo, Hi: l.p.Levels[0].Height}
	l.waiting.begin(l.sheet.first, later, l.sheet.columns, l.p.PixelBytes())
	return nil
}

func (l *Lane) begin(b ChunkRow) {
	l.sheet.begin(l.p.PlanesOf(b).Lo, l.p.Needs(b), l.p.NeedsColumns(b), l.p.PixelBytes())
	l.spare(b)
}

// following returns the rows that the chunk row after the present one needs. They are none at the end of a plane.
func (l *Lane) following() pyramid.Span {
	_, row := l.p.split(l.chunkRow)
	if row+1 < l.p.ChunkRows(0) {
		return l.p.Needs(l.p.InSection(0, row+1))
	}
	return pyramid.Span{Lo: l.p.Levels[0].Height, Hi: l.p.Levels[0].Height}
}

// advance makes the chunk row of level 0, and begins the next one.
func (l *Lane) advance(ctx context.Context) error {
	planes, next := l.p.PlanesOf(l.chunkRow), l.following()
	last, both := planes.Hi-1, next.Intersect(l.sheet.rows)
	rows, err := l.sheet.whole(one(last), both)
	if err != nil {
		return err
	}
	l.carried = l.carried[:0]
	for _, row := range rows {
		l.carried = append(l.carried, row...)
	}
	err = l.Make(ctx, l.chunkRow)
	if err != nil || next.Len() == 0 {
		l.sheet.rows = pyramid.Span{}
		return err
	}
	l.chunkRow.Row += l.p.Sections()
	l.begin(l.chunkRow)
	for z := planes.Lo; z < last && next.Hi <= l.turn.Hi; z++ {
		rows, err := l.waiting.whole(one(z), next)
		if err != nil {
			return err
		}
		if err := l.sheet.put(z, next.Lo, rows...); err != nil {
			return err
		}
	}
	return l.sheet.put(last, next.Lo, l.carried)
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
	l.rims = l.rims[:0]
	fragments := l.p.Fragments(b)
	if err := l.fillAround(b, fragments); err != nil {
		return err
	}
	for _, k := range fragments {
		parts := l.p.parts(k)
		for page, err := range l.c.Pages(k) {
			if err == nil {
				err = l.loadPage(k, &parts[0], page)
			}
			if err != nil {
				return err
			}
			if parts[0].rows.Len() == 0 {
				parts = parts[1:]
			}
		}
	}
	return nil
}

// fillAround fills the sheet of a chunk row with empty space, unless its fragments cover it.
func (l *Lane) fillAround(b ChunkRow, fragments []Key) error {
	if b.Level == 0 || l.p.empty == nil {
		return nil
	}
	left := l.sheet.rows.Len() * l.sheet.columns.Len()
	for _, k := range fragments {
		left -= l.p.RowsOf(k).Len() * l.p.columnsOf(k).Len()
	}
	if left == 0 {
		return nil
	}
	row := bytes.Repeat(l.p.empty.blank[b.Level], l.sheet.columns.Len())
	return l.sheet.put(0, l.sheet.rows.Lo, slices.Repeat([][]byte{row}, l.sheet.rows.Len())...)
}

// loadPage takes the first rows of a part, and leaves the others in it.
func (l *Lane) loadPage(k Key, p *part, page []byte) error {
	level, columns := k.Level, l.p.columnsOf(k)
	if !p.rim {
		y := p.rows.Lo
		p.rows.Lo += len(page) / (columns.Len() * l.p.PixelBytes())
		return l.sheet.putColumns(p.z, y, columns, page)
	}
	n, height := l.p.rowBytes(level-1), l.p.Levels[level-1].Height
	l.rims = append(l.rims, page...)
	p.rows.Lo += len(page) / n
	if p.rows.Len() > 0 || p.completes.Len() == 0 {
		return nil
	}
	rims, have := rowbuf.In(l.rims, len(l.rims)/n, n), l.p.Rounding.Sources(p.completes, height)
	l.rims, l.page = l.rims[:0], slices.Grow(l.page[:0], l.sheet.rowBytes)[:l.sheet.rowBytes]
	var src [][]byte
	for y := p.completes.Lo; y < p.completes.Hi; y++ {
		sources := l.p.Rounding.Sources(one(y), height)
		src = src[:0]
		for plane := range slices.Chunk(rims, have.Len()) {
			src = append(src, plane[sources.Lo-have.Lo:sources.Hi-have.Lo]...)
		}
		l.reducer(reduction{level, columns}).RowOfPlane(l.page, p.z, y, src)
		if err := l.sheet.put(p.z, y, l.page); err != nil {
			return err
		}
	}
	return nil
}

func (l *Lane) reducer(r reduction) *pyramid.Reducer {
	if l.reducers[r] == nil {
		if len(l.reducers) >= mostReducers {
			clear(l.reducers)
		}
		l.reducers[r] = l.p.ReducerOf(l.p.Samples, l.p.Filter, r.level-1, r.columns)
	}
	return l.reducers[r]
}

// reduced yields a fragment of the chunk row on the sheet.
func (l *Lane) reduced(k Key) Pages {
	return func(yield func([]byte, error) bool) {
		columns := l.p.columnsOf(k)
		for _, p := range l.p.parts(k) {
			n := columns.Len() * l.p.PixelBytes()
			if p.rim {
				n = l.sheet.rowBytes
			}
			for y := p.rows.Lo; y < p.rows.Hi; {
				count := min(max(1, pageBytes/n), p.rows.Hi-y)
				l.page = slices.Grow(l.page[:0], count*n)[:count*n]
				for dst := range slices.Chunk(l.page, n) {
					if err := l.liveRow(dst, reduction{k.Level, columns}, p, y); err != nil {
						yield(nil, err)
						return
					}
					y++
				}
				if !yield(l.page, nil) {
					return
				}
			}
		}
	}
}

// partRow makes a row of a part from the sheet.
func (l *Lane) partRow(dst []byte, wanted reduction, p part, y int) error {
	if p.rim {
		src, err := l.sheet.whole(one(p.from), one(y))
		if err == nil {
			copy(dst, src[0])
		}
		return err
	}
	level, size, grain := wanted.level, l.p.PixelBytes(), l.p.Samples.Grain()
	made := pyramid.Span{Lo: wanted.columns.Lo / grain * grain, Hi: min((wanted.columns.Hi+grain-1)/grain*grain, l.p.Levels[level].Width)}
	from, first := l.p.SourceColumns(level-1, made, grain), l.sheet.columns.Lo
	rows := l.p.Rounding.Sources(one(y), l.p.Levels[level-1].Height)
	src, err := l.sheet.area(l.p.SourcePlanes(level, one(p.z)), rows, (from.Lo-first)*size, (from.Hi-first)*size)
	if err != nil {
		return err
	}
	reducer := l.reducer(reduction{level, made})
	if made == wanted.columns {
		reducer.RowOfPlane(dst, p.z, y, src)
		return nil
	}
	l.row = slices.Grow(l.row[:0], made.Len()*size)[:made.Len()*size]
	reducer.RowOfPlane(l.row, p.z, y, src)
	copy(dst, l.row[(wanted.columns.Lo-made.Lo)*size:])
	return nil
}

// appendChunk is Container.Encode.
func (l *Lane) appendChunk(dst []byte, sizes []uint32, at pyramid.Chunk, rows [][]byte) ([]byte, error) {
	pixel := l.onlyPixel(at, rows)
	if pixel == nil {
		return l.p.Encode(dst, sizes, at, rows)
	}
	chunk, err := l.c.constants.encode(l.p, at, pixel)
	copy(sizes, chunk.sizes)
	return append(dst, chunk.bytes...), err
}

// encode keeps the chunks of the chunk row on the sheet. The item's first page has the sizes of their pieces.
func (l *Lane) encode(ctx context.Context, b ChunkRow) (err error) {
	p, it := l.p, new(item)
	defer func() {
		if err != nil {
			l.c.free(it)
		}
	}()
	planes, rows := p.PlanesOf(b), p.Rows(b.Level, p.chunk(b, 0).Row)
	across, n, first := p.chunks(b).Len(), p.PixelBytes(), l.sheet.columns.Lo
	sizes, chunk := make([]uint32, across*p.Pieces), make([][]byte, planes.Len()*rows.Len())
	var window [][]byte
	var held pyramid.Span // columns of the window
	most := min(max(l.sheet.budget, leastWindowBytes), windowBytes)
	l.page = l.page[:0]
	for x := range across {
		at := p.chunk(b, x)
		columns := p.Columns(b.Level, at.Column)
		if columns.Hi > held.Hi {
			last := at.Column + min(max(1, most/int(p.ChunkBytes())), across-x) - 1
			held = pyramid.Span{Lo: columns.Lo, Hi: p.Columns(b.Level, last).Hi}
			if window, err = l.sheet.area(planes, rows, (held.Lo-first)*n, (held.Hi-first)*n); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for i, row := range window {
			chunk[i] = row[(columns.Lo-held.Lo)*n : (columns.Hi-held.Lo)*n]
		}
		if l.page, err = l.appendChunk(l.page, sizes[x*p.Pieces:][:p.Pieces], at, chunk); err != nil {
			return err
		}
		if len(l.page) >= pageBytes || len(l.page) > 0 && x == across-1 {
			if err = l.c.grow(it, l.page); err != nil {
				return err
			}
			l.page = l.page[:0]
		}
	}
	table, _ := binary.Append(nil, binary.LittleEndian, sizes) // numbers have a fixed size
	if err = l.c.grow(it, table); err != nil {
		return err
	}
	last := len(it.pages) - 1
	it.pages = append([]int{it.pages[last]}, it.pages[:last]...)
	l.c.add(b.Chunks(), it)
	return nil
}

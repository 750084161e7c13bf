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

	work   work
	banded bool     // its memory is enough for a chunk row, and so for the chunks that are encoded band by band
	begun  [][]byte // these chunks
	depth  int      // the least level that it makes
	below  *Lane    // makes the chunk rows that a band completes, since the sheet is in use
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
func (c *Cascade) NewLane(budget int64) *Lane { return c.newLane(budget, 0) }

func (c *Cascade) newLane(budget int64, depth int) *Lane {
	l := &Lane{c: c, next: -1, depth: depth, banded: budget >= c.ChunkRowBytes()}
	var own int64
	for _, p := range c.Forms {
		rows := l.bandRows(&p)
		if rows > 0 {
			own = max(own, int64(keptRows+rows+1)*int64(p.rowBytes(min(depth, len(p.Levels)-1))))
		} else if depth == 0 {
			own = max(own, p.sheetBytes())
		}
	}
	budget = min(budget, c.ChunkRowBytes())
	own = min(own, budget)
	l.sheet, l.waiting = sheet{budget: int(own), create: c.create}, sheet{budget: int(budget - own), create: c.create}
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
	for err == nil && l.sheet.rows.Len() > 0 {
		err = put(&l.sheet, l.work.band)
		switch {
		case err != nil || given.Hi < l.sheet.rows.Hi:
			return made, err
		case l.atLastBand():
			made, err = true, l.advance(ctx)
		default:
			err = l.nextBand(ctx)
		}
	}
	return made, err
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
	err = l.finish(ctx)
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
	t := l.c.claim(b)
	if t == nothing {
		return nil
	}
	l.turnTo(b.Plane)
	l.begin(b)
	l.claim(t)
	if err := l.load(ctx, b); err != nil {
		return err
	}
	return l.finish(ctx)
}

// finish uses up the last band, and then makes the chunk rows that this completes.
func (l *Lane) finish(ctx context.Context) error {
	complete, err := l.useBand(ctx)
	c, b := l.c, l.work.ChunkRow
	if err != nil || l.work.task == nothing {
		return err
	}
	c.mu.Lock()
	if b.Level > 0 {
		c.made = append(c.made, b)
	}
	if l.work.task == encode {
		c.fresh = append(c.fresh, b)
	}
	c.mu.Unlock()
	c.release(b)
	for i := 0; err == nil && i < len(complete); i++ {
		err = l.Make(ctx, complete[i])
	}
	return err
}

// load copies the fragments of a chunk row to the sheet, and uses up all bands but the last.
func (l *Lane) load(ctx context.Context, b ChunkRow) error {
	l.rims = l.rims[:0]
	fragments := l.p.Fragments(b)
	if err := l.fillAround(b, fragments); err != nil {
		return err
	}
	for _, k := range fragments {
		parts := l.p.parts(k)
		for page, err := range l.c.Pages(k) {
			if err == nil {
				err = l.loadPage(ctx, k, &parts[0], page)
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
func (l *Lane) loadPage(ctx context.Context, k Key, p *part, page []byte) error {
	level, columns := k.Level, l.p.columnsOf(k)
	if !p.rim {
		return l.loadRows(ctx, p, columns, page)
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

// loadRows is loadPage for a part that is no rim.
func (l *Lane) loadRows(ctx context.Context, p *part, columns pyramid.Span, page []byte) (err error) {
	for size := columns.Len() * l.p.PixelBytes(); err == nil && len(page) > 0; {
		if p.rows.Lo == l.work.band.Hi {
			err = l.nextBand(ctx)
			continue
		}
		n := min(len(page)/size, l.work.band.Hi-p.rows.Lo)
		err = l.sheet.putColumns(p.z, p.rows.Lo, columns, page[:n*size])
		page, p.rows.Lo = page[n*size:], p.rows.Lo+n
	}
	return err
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

// reduce adds to a fragment what the rows on the sheet give.
func (l *Lane) reduce(f *product) error {
	columns, height := l.p.columnsOf(f.Key), l.p.Levels[f.Level-1].Height
	for ; len(f.parts) > 0; f.parts = f.parts[1:] {
		p, n := &f.parts[0], columns.Len()*l.p.PixelBytes()
		if p.rim {
			n = l.sheet.rowBytes
		}
		end := p.rows.Hi
		for !p.rim && end > p.rows.Lo && l.p.Rounding.Sources(one(end-1), height).Hi > l.work.band.Hi {
			end--
		}
		for p.rows.Lo < end {
			count := min(max(1, pageBytes/n), end-p.rows.Lo)
			l.page = slices.Grow(l.page[:0], count*n)[:count*n]
			for dst := range slices.Chunk(l.page, n) {
				if err := l.liveRow(dst, reduction{f.Level, columns}, *p, p.rows.Lo); err != nil {
					return err
				}
				p.rows.Lo++
			}
			if err := l.c.grow(f.item, l.page); err != nil {
				return err
			}
		}
		if p.rows.Len() > 0 {
			break
		}
	}
	return nil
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

// encode encodes the band on the sheet, and keeps the chunks after the last one. The item's first page has the sizes of
// their pieces.
func (l *Lane) encode(ctx context.Context) (err error) {
	p, b, it := l.p, l.work.ChunkRow, new(item)
	defer func() {
		if err != nil {
			l.c.free(it)
		}
	}()
	planes, rows := p.PlanesOf(b), l.chunkRows().Intersect(l.work.band)
	whole := rows == l.chunkRows()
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
		if whole {
			l.page, err = l.appendChunk(l.page, sizes[x*p.Pieces:][:p.Pieces], at, chunk)
		} else {
			l.page, err = l.appendBand(l.page, sizes[x*p.Pieces:][:p.Pieces], x, chunk)
		}
		if err != nil {
			return err
		}
		if len(l.page) >= pageBytes || len(l.page) > 0 && x == across-1 {
			if err = l.c.grow(it, l.page); err != nil {
				return err
			}
			l.page = l.page[:0]
		}
	}
	if !l.atLastBand() {
		return nil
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

package cascade

import (
	"context"
	"slices"

	"halorun/internal/codec/pyramid"
)

// work is the state of the chunk row that a Thread makes.
type work struct {
	ChunkRow
	claimed  bool // task and products are set
	task     task
	band     pyramid.Span // the rows on the sheet, without those that are left from the band before
	products []product    // that are not complete
}

// product is a fragment that is being made.
type product struct {
	Key
	*item
	parts []part // what it lacks
}

// keptRows stay on the sheet for the next band, since a row is reduced from up to three.
const keptRows = 2

// bandRows returns the height of the bands in which the thread makes chunk rows, or 0 if it makes them whole. Bands stay in
// the processor's cache. They need fragments that come row by row.
func (l *Thread) bandRows(p *Pyramid) int {
	b, ok := p.Container.(pyramid.Banded)
	if !ok || !l.banded || p.Depths != nil || p.Section > 0 || p.Disjoint || p.empty != nil {
		return 0
	}
	return b.BandRows()
}

func (l *Thread) begin(b ChunkRow) {
	l.abandon()
	l.work = work{ChunkRow: b}
	l.beginBand(l.p.Needs(b).Lo, 0)
	l.spare(b)
}

// abandon frees the fragments of a chunk row that was interrupted.
func (l *Thread) abandon() {
	for _, p := range l.work.products {
		l.c.free(p.item)
	}
	l.work.products = nil
}

// beginBand prepares the sheet for the band from row y on, and some rows above it. The last band also has the rows
// that only fragments need.
func (l *Thread) beginBand(y, above int) {
	w, rows := &l.work, l.bandRows(l.p)
	w.band = pyramid.Span{Lo: y, Hi: y + rows}
	if rows == 0 || w.band.Hi >= l.chunkRows().Hi {
		w.band.Hi = l.p.Needs(w.ChunkRow).Hi
	}
	l.sheet.begin(l.p.PlanesOf(w.ChunkRow).Lo, pyramid.Span{Lo: y - above, Hi: w.band.Hi}, l.p.NeedsColumns(w.ChunkRow), l.p.PixelBytes())
}

// chunkRows returns the rows of the chunks that the thread makes.
func (l *Thread) chunkRows() pyramid.Span {
	_, row := l.p.split(l.work.ChunkRow)
	return l.p.Rows(l.work.Level, row)
}

func (l *Thread) atLastBand() bool { return l.work.band.Hi >= l.chunkRows().Hi }

// nextBand uses up the band on the sheet, and begins the next one.
func (l *Thread) nextBand(ctx context.Context) error {
	complete, err := l.useBand(ctx)
	for i := 0; err == nil && i < len(complete); i++ { // at once, so that their other fragments are dropped early
		if l.below == nil {
			l.below = l.c.newThread(l.c.ChunkRowBytes(), l.depth+1)
		}
		err = l.below.Make(ctx, complete[i])
	}
	if err != nil {
		return err
	}
	y, z := l.work.band.Hi, l.sheet.first
	rows, err := l.sheet.whole(one(z), pyramid.Span{Lo: y - keptRows, Hi: y})
	if err != nil {
		return err
	}
	l.beginBand(y, keptRows)
	return l.sheet.put(z, y-keptRows, rows...)
}

// claim records the task that the thread has got for its chunk row, and begins the fragments that
// the next level still wants.
func (l *Thread) claim(t task) {
	w := &l.work
	w.claimed, w.task = true, t
	for _, k := range l.p.products(w.ChunkRow) {
		if t != nothing && t != onlyEncode && l.c.wants(k.ChunkRow) {
			w.products = append(w.products, product{k, new(item), l.p.parts(k)})
		}
	}
}

// useBand encodes and reduces the rows on the sheet. It returns the chunk rows for which it has completed a fragment.
func (l *Thread) useBand(ctx context.Context) (complete []ChunkRow, err error) {
	w := &l.work
	if !w.claimed { // not earlier, since the first rows also come to the thread that makes the chunk row above
		l.claim(l.c.claim(w.ChunkRow))
	}
	if w.task >= encode {
		err = l.encode(ctx)
	}
	for i := 0; err == nil && i < len(w.products); i++ {
		err = l.reduce(&w.products[i])
	}
	w.products = slices.DeleteFunc(w.products, func(p product) bool {
		if len(p.parts) == 0 {
			l.c.add(p.Key, p.item)
			complete = append(complete, p.ChunkRow)
		}
		return len(p.parts) == 0
	})
	return complete, err
}

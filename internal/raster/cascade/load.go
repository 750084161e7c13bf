package cascade

import (
	"context"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowbuf"
	"halorun/internal/samples"
)

// load copies the fragments of a chunk row to the sheet, and uses up all bands but the last.
func (l *Thread) load(ctx context.Context, b ChunkRow) error {
	l.rims = l.rims[:0]
	fragments := l.p.Fragments(b)
	if err := l.fillAround(b, fragments); err != nil {
		return err
	}
	for _, k := range fragments {
		parts := l.p.parts(k)
		parts[0].rows = moved(parts[0].rows, l.p.Margin(b.Level).Height) // with margins, there is only one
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
func (l *Thread) fillAround(b ChunkRow, fragments []Key) error {
	if b.Level == 0 || (l.p.empty == nil && l.p.Margins == nil) {
		return nil
	}
	left := l.sheet.rows.Len() * l.sheet.columns.Len()
	for _, k := range fragments {
		left -= l.p.RowsOf(k).Len() * l.p.columnsOf(k).Len()
	}
	if left == 0 {
		return nil
	}
	row := make([]byte, l.sheet.rowBytes)
	if nodata, marks := l.p.Samples.Nodata.In(l.p.Samples.Type); l.p.empty != nil {
		samples.Repeat(row, l.p.empty.blank[b.Level])
	} else if marks && !l.p.Samples.Alpha {
		samples.Repeat(row, l.p.Samples.Type.Sample(nodata))
	}
	return l.sheet.put(0, l.sheet.rows.Lo, slices.Repeat([][]byte{row}, l.sheet.rows.Len())...)
}

// loadPage puts a page, which has the next rows of part p, on the sheet and advances p.rows. Rims
// are collected in l.rims instead, and reduced onto the sheet when the last one has arrived.
func (l *Thread) loadPage(ctx context.Context, k Key, p *part, page []byte) error {
	level, columns := k.Level, l.p.columnsOf(k)
	if !p.rim {
		return l.loadRows(ctx, p, moved(columns, l.p.Margin(level).Width), page)
	}
	n, height := l.p.rowBytes(level-1), l.p.Levels[level-1].Height
	l.rims = append(l.rims, page...)
	p.rows.Lo += len(page) / n
	if p.rows.Len() > 0 || p.completes.Len() == 0 {
		return nil
	}
	rims, have := rowbuf.In(l.rims, len(l.rims)/n, n), l.p.Rounding.Sources(p.completes, height)
	l.rims, l.page = l.rims[:0], rowbuf.Resized(l.page, l.sheet.rowBytes)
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

// loadRows copies a page of a fragment into the sheet. The part must not be a rim.
func (l *Thread) loadRows(ctx context.Context, p *part, columns pyramid.Span, page []byte) (err error) {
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

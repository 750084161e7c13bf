package cascade

import (
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/rowbuf"
)

// reduction is some columns of a reduced level.
type reduction struct {
	level   int
	columns pyramid.Span
}

// mostReducers limits those that a Thread keeps. A level takes one, or a few for each section.
const mostReducers = 48

func (l *Thread) reducer(r reduction) *pyramid.Reducer {
	if l.reducers[r] == nil {
		if len(l.reducers) >= mostReducers {
			clear(l.reducers)
		}
		l.reducers[r] = l.p.ReducerOf(l.p.Samples, l.p.Filter, r.level-1, r.columns)
	}
	return l.reducers[r]
}

// reduce adds to a fragment what the rows on the sheet give.
func (l *Thread) reduce(f *product) error {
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
			l.page = rowbuf.Resized(l.page, count*n)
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
func (l *Thread) partRow(dst []byte, wanted reduction, p part, y int) error {
	if p.rim {
		src, err := l.sheet.whole(one(p.from), one(y))
		if err == nil {
			copy(dst, src[0])
		}
		return err
	}
	level, size, grain := wanted.level, l.p.PixelBytes(), l.p.Samples.Grain()
	made := pyramid.Span{Lo: wanted.columns.Lo / grain * grain, Hi: min((wanted.columns.Hi+grain-1)/grain*grain, l.p.Rounding.Half(l.p.Levels[level-1].Width))}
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
	l.row = rowbuf.Resized(l.row, made.Len()*size)
	reducer.RowOfPlane(l.row, p.z, y, src)
	copy(dst, l.row[(wanted.columns.Lo-made.Lo)*size:])
	return nil
}

package objects

import (
	"halorun/internal/rowbuf"
	"halorun/kernels"
)

// pieceBytes is how much a Lane collects before it passes that to the Pages.
const pieceBytes = 1 << 20

// Lane measures some rows of a picture. The rows of a connected object have no gaps, so an object has ended
// when a later row lacks it.
type Lane struct {
	pages   *Pages
	samples adder
	next    int    // the row after the latest one
	own     []byte // a row of INPUT without its partners

	open    []*object // those of the latest row
	byLabel map[uint32]*object
	free    pool
	// The spans of the present and of the previous row, and their objects.
	spans, above []kernels.Span
	of, ofAbove  []*object

	page   uint32
	piece  []byte            // for that page, which most objects belong to
	others map[uint32][]byte // pieces for other pages
	bytes  int               // of all pieces
}

// NewLane returns a Lane that adds to the pages.
func (p *Pages) NewLane() *Lane {
	return &Lane{pages: p, samples: p.layout.adder(), byLabel: make(map[uint32]*object), others: make(map[uint32][]byte)}
}

// Row measures row y, which is below all earlier ones. pixels is that row of INPUT, or nil if the Layout has no bands.
// Its partners are not measured.
func (l *Lane) Row(labels kernels.Labelled, y int, pixels []byte) (err error) {
	l.spans, l.above, l.of, l.ofAbove = l.above, l.spans, l.ofAbove[:0], l.of
	if l.spans, err = labels.Spans(y, l.spans[:0]); err != nil {
		return err
	}
	layout, skips := l.pages.layout, l.skipTo(y)
	size, a := layout.Bands*layout.Type.Bytes(), 0
	if step := len(pixels) / layout.Width; size > 0 && step > size {
		if l.own == nil {
			l.own = rowbuf.New(1, layout.Width*size)[0]
		}
		rowbuf.Pick(l.own, pixels, size, step)
		pixels = l.own
	}
	for _, s := range l.spans {
		for a < len(l.above) && l.above[a].Hi < s.Lo {
			a++
		}
		var o *object
		if a < len(l.above) && l.above[a].Label == s.Label { // spares most look-ups
			o = l.ofAbove[a]
		} else if o = l.byLabel[s.Label]; o == nil {
			o = l.free.get(s.Label, layout.Bands)
			o.partial, l.byLabel[s.Label], l.open = skips, o, append(l.open, o)
		}
		l.of = append(l.of, o)
		n := uint64(s.Hi - s.Lo)
		o.add(s.Lo, uint32(y), s.Hi, uint32(y+1), n, wide{0, n*uint64(s.Lo) + n*(n-1)/2}, wide{0, n * uint64(y)})
		if size > 0 {
			l.samples(o.bands, pixels[int(s.Lo)*size:int(s.Hi)*size])
		}
	}
	return l.endAbove(y)
}

// Finish passes all that is left to the Pages.
func (l *Lane) Finish() error {
	l.skipTo(l.pages.layout.Height)
	if err := l.endAbove(l.pages.layout.Height); err != nil {
		return err
	}
	return l.flush()
}

// skipTo reports whether other lanes have the rows right above y. The open objects may continue in those.
func (l *Lane) skipTo(y int) bool {
	skips := y != l.next
	for i := 0; skips && i < len(l.open); i++ {
		l.open[i].partial = true
	}
	l.next = y + 1
	return skips
}

// endAbove ends the objects that do not reach row y.
func (l *Lane) endAbove(y int) error {
	open, layout := l.open[:0], l.pages.layout
	rows := layout.pageRows()
	for _, o := range l.open {
		if int(o.bottom) > y {
			open = append(open, o)
			continue
		}
		if page := (o.label - 1) / rows; page != l.page {
			l.others[l.page] = l.piece
			l.page, l.piece = page, l.others[page]
		}
		l.bytes -= len(l.piece)
		if o.partial {
			l.piece = o.appendPart(l.piece)
		} else {
			l.piece = layout.appendLine(l.piece, o)
		}
		delete(l.byLabel, o.label)
		l.free.put(o)
		l.bytes += len(l.piece)
		if l.bytes >= pieceBytes {
			if err := l.flush(); err != nil {
				return err
			}
		}
	}
	l.open = open
	return nil
}

func (l *Lane) flush() error {
	l.others[l.page] = l.piece
	for page, piece := range l.others {
		if err := l.pages.put(page, piece); err != nil {
			return err
		}
	}
	clear(l.others)
	l.piece, l.bytes = l.piece[:0], 0
	return nil
}

package stitch

import (
	"cmp"
	"context"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/store"
	"halorun/kernels/label"
)

// panel has the labelled runs of some adjacent blocks of a strip, row by row. So a row of the picture takes few reads,
// and a wide strip need not fit into memory.
type panel struct {
	spans store.Region
	ends  []int // 0, and the end of each row's spans
}

// A panel ends with the block that gives it panelSpans, counting one more for each row of a block.
const panelSpans, spanBytes = 128 << 10, 3 * 4

type labeller struct {
	spans       []label.Span // of the next panel, block by block
	ends        []int        // 0, and the end of each row of each block
	sorted      []label.Span
	inner       []uint32 // the labels of a block's inner parts
	core, seams []byte
}

// label replaces the blocks of a strip by panels.
func (w *worker) label(number int) error {
	s := &w.strips[number]
	w.spans, w.ends = w.spans[:0], append(w.ends[:0], 0)
	for column := range s.blocks {
		err := context.Cause(w.ctx)
		if b := &s.blocks[column]; err == nil && b.core.Size() > 0 {
			err = w.labelBlock(b, w.grid.core(number*len(s.blocks)+column), s.rows)
		}
		if err == nil && (len(w.spans)+len(w.ends) >= panelSpans || column == len(s.blocks)-1) {
			err = w.endPanel(s)
		}
		if err != nil {
			return err
		}
	}
	s.blocks, s.rows = nil, nil
	return nil
}

// labelBlock adds the runs of a block to the next panel. latest has the greatest label so far in each row.
func (w *worker) labelBlock(b *block, core box, latest []uint32) error {
	packed, err := b.core.All(&w.core)
	answer, failed := b.seams.All(&w.seams)
	if err = cmp.Or(err, failed); err != nil {
		return err
	}
	v, spans, seams := varints{bytes: packed}, w.spans, dtype.View[uint32](answer)
	w.inner = w.inner[:0]
	for y, last := range latest {
		x := core.left
		for range v.next(core.right - core.left) {
			lo := x + v.next(core.right-x)
			x = lo + v.next(core.right-lo)
			code := v.next(2 * (len(w.inner) + len(seams)))
			labels := w.inner
			if code&1 == atSeam {
				labels = seams
			} else if code/2 == len(labels) {
				w.inner = append(labels, last+1)
				labels = w.inner
			}
			if v.damaged || x == lo || code/2 >= len(labels) || labels[code/2]-1 >= w.count {
				return errDamaged
			}
			last = max(last, labels[code/2])
			spans = append(spans, label.Span{Lo: uint32(lo), Hi: uint32(x), Label: labels[code/2]})
		}
		latest[y], w.ends = last, append(w.ends, len(spans))
	}
	w.spans = spans
	w.store.Release(&b.core)
	w.store.Release(&b.seams)
	return v.err()
}

func (w *worker) endPanel(s *strip) (err error) {
	if len(w.spans) > 0 {
		p, height := panel{ends: make([]int, 1, len(s.rows)+1)}, len(s.rows)
		w.sorted = w.sorted[:0]
		for y := range height {
			for i := y; i+1 < len(w.ends); i += height {
				w.sorted = append(w.sorted, w.spans[w.ends[i]:w.ends[i+1]]...)
			}
			p.ends = append(p.ends, len(w.sorted))
		}
		p.spans, err = w.store.Keep(store.Bytes(w.sorted))
		s.panels = append(s.panels, p)
	}
	w.spans, w.ends = w.spans[:0], w.ends[:1]
	return err
}

// reader is the memory of a goroutine in Row and Spans.
type reader struct{ buffer []byte }

// eachPanel passes the runs of row y to use, from left to right. Seams cut them.
func (l *Labels) eachPanel(y int, use func([]label.Span)) error {
	r := l.readers.Get().(*reader)
	defer l.readers.Put(r)
	for _, p := range l.strips[y/l.grid.BlockHeight].panels {
		ends := p.ends[y%l.grid.BlockHeight:]
		b, err := p.spans.Read(int64(ends[0])*spanBytes, (ends[1]-ends[0])*spanBytes, &r.buffer)
		if err != nil {
			return err
		}
		use(dtype.View[label.Span](b))
	}
	return nil
}

// Spans appends the runs of row y that have a label.
func (l *Labels) Spans(y int, dst []label.Span) ([]label.Span, error) {
	first := len(dst)
	err := l.eachPanel(y, func(spans []label.Span) {
		for _, s := range spans {
			if last := len(dst) - 1; last >= first && dst[last].Hi == s.Lo && dst[last].Label == s.Label {
				dst[last].Hi = s.Hi
			} else {
				dst = append(dst, s)
			}
		}
	})
	return dst, err
}

// Row writes the labels of row y as uint32.
func (l *Labels) Row(y int, dst []byte) error {
	row := dtype.View[uint32](dst)[:l.grid.Width]
	clear(row)
	return l.eachPanel(y, func(spans []label.Span) {
		for _, s := range spans {
			part := row[s.Lo:s.Hi]
			for x := range part {
				part[x] = s.Label
			}
		}
	})
}

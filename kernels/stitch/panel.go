package stitch

import (
	"cmp"
	"context"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/kernels/label"
)

// panel has the labelled runs of some adjacent blocks of a strip, row by row. So a row of the image takes few reads,
// and a wide strip need not fit into memory.
type panel struct {
	spans spill.Region
	ends  spill.Region // of int64: 0, and the end of each row's spans
}

// A panel ends with the block that gives it panelSpans, counting one more for each row of a block.
const panelSpans, spanBytes = 128 << 10, 3 * 4

// labeller has the buffers that a worker reuses to turn the cores of blocks into panels.
type labeller struct {
	spans               []label.Span // of the next panel, block by block
	ends                []int        // 0, and the end of each row of each block
	inner               []uint32     // the labels of a block's inner parts
	latest              []uint32     // the greatest label so far in each row of the strip
	sortedEnds          []int64
	core, seams, sorted []byte
}

// label replaces the blocks of a strip by panels.
func (w *worker) label(number int) error {
	s := &w.strips[number]
	rows, err := s.rows.All(&w.seams)
	if err != nil {
		return err
	}
	w.spans, w.ends, w.latest = w.spans[:0], append(w.ends[:0], 0), append(w.latest[:0], view[uint32](rows)...)
	w.store.Release(&s.rows)
	for column := range s.blocks {
		err := context.Cause(w.ctx)
		if b := &s.blocks[column]; err == nil && b.core.Size > 0 {
			err = w.labelBlock(b, w.grid.core(number*len(s.blocks)+column).face)
		}
		if err == nil && (len(w.spans)+len(w.ends) >= panelSpans || column == len(s.blocks)-1) {
			err = w.endPanel(s)
		}
		if err != nil {
			return err
		}
	}
	s.blocks = nil
	return nil
}

// labelBlock adds the runs of a block to the next panel.
func (w *worker) labelBlock(b *block, core box) error {
	packed, err := b.core.All(&w.core)
	answer, failed := b.seams.All(&w.seams)
	if err = cmp.Or(err, failed); err != nil {
		return err
	}
	words, seams := view[uint32](packed), view[uint32](answer)
	w.inner = w.inner[:0]
	for y := range w.latest {
		if words = w.labelRow(words, core, seams, &w.latest[y]); words == nil {
			return errDamaged
		}
	}
	w.store.Release(&b.core)
	w.store.Release(&b.seams)
	return nil
}

// labelRow adds the runs of the first row in words to the next panel. It returns the rest, or nil
// if they are damaged.
func (w *worker) labelRow(words []uint32, core box, seams []uint32, latest *uint32) []uint32 {
	if len(words) == 0 || int(words[0]) >= len(words) {
		return nil
	}
	const columns = 1<<columnBits - 1
	first, at, x, last := len(w.spans), 1, core.left, *latest
	w.spans = slices.Grow(w.spans, int(words[0]))[:first+int(words[0])]
	spans := w.spans[first:]
	for i := range spans {
		if at == len(words) {
			return nil
		}
		word := words[at]
		gap, length, code := word>>columnBits&columns, word&columns, word>>(2*columnBits)
		at++
		if word == 0 && at+3 <= len(words) {
			gap, length, code, at = words[at], words[at+1], words[at+2], at+3
		}
		labels, index := w.inner, int(code/2)
		if code&1 == atSeam {
			labels = seams
		} else if index == len(labels) {
			w.inner = append(labels, last+1)
			labels = w.inner
		}
		x += int(gap) + int(length)
		if length == 0 || x > core.right || index >= len(labels) || labels[index]-1 >= w.count {
			return nil
		}
		spans[i], last = label.Span{Lo: uint32(x) - length, Hi: uint32(x), Label: labels[index]}, max(last, labels[index])
	}
	*latest, w.ends = last, append(w.ends, len(w.spans))
	return words[at:]
}

// endPanel sorts the collected runs by row, and stores them as the strip's next panel.
func (w *worker) endPanel(s *strip) error {
	spans, ends, height := w.spans, w.ends, len(w.latest)
	w.spans, w.ends = spans[:0], ends[:1]
	if len(spans) == 0 {
		return nil
	}
	region, err := w.store.Allocate(int64(len(spans)) * spanBytes)
	if err != nil {
		return err
	}
	sorted := view[label.Span](region.Draft(0, int(region.Size), &w.sorted))[:0]
	w.sortedEnds = append(w.sortedEnds[:0], 0)
	for y := range height {
		for i := y; i+1 < len(ends); i += height {
			sorted = append(sorted, spans[ends[i]:ends[i+1]]...)
		}
		w.sortedEnds = append(w.sortedEnds, int64(len(sorted)))
	}
	index, err := w.store.Keep(rowbuf.Bytes(w.sortedEnds))
	s.panels = append(s.panels, panel{region, index})
	return cmp.Or(err, region.Write(0, rowbuf.Bytes(sorted)))
}

// reader is the memory of a goroutine in Row and Spans.
type reader struct{ buffer []byte }

// eachPanel passes the runs of row y to use, from left to right. Seams cut them.
func (l *Labels) eachPanel(y int, use func([]label.Span)) error {
	r := l.readers.Get().(*reader)
	defer l.readers.Put(r)
	strip, row := l.grid.stripAt(y)
	for _, p := range l.strips[strip].panels {
		b, err := p.ends.Read(8*int64(row), 2*8, &r.buffer)
		if err != nil {
			return err
		}
		ends := view[int64](b)
		b, err = p.spans.Read(ends[0]*spanBytes, int(ends[1]-ends[0])*spanBytes, &r.buffer)
		if err != nil {
			return err
		}
		use(view[label.Span](b))
	}
	return nil
}

// Spans appends the runs of row y that have a label. y is a number of the grid's Layout.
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
	row := view[uint32](dst)[:l.grid.Width]
	clear(row)
	return l.eachPanel(y, func(spans []label.Span) { paint(row, spans) })
}

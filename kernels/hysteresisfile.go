package kernels

import (
	"bytes"
	"slices"
	"sort"
	"sync"

	"halorun/kernels/internal/canny"
)

// hysteresisFile is a hysteresis whose bits are in a scratch file. Its rows are split into strips,
// and only one strip at a time is in memory. Each strip is settled as if the rows around it were on
// other ranks. If this changes a row next to another strip, that strip is settled again. The strips
// are processed downwards and then upwards, so that a line from top to bottom needs one pass
// instead of one for each strip.
//
//	row of the file │ candidates │ edges │, 64 pixels in each word; the adjacent rows of other ranks are included
type hysteresisFile struct {
	words   int
	own     runSet   // the rows on this rank
	file    *rowFile // these rows and the adjacent rows of other ranks
	strips  []strip
	work    *hysteresis
	buffer  []byte    // for a few rows of the file
	buffers sync.Pool // of *hysteresisRow
}

// strip is a set of rows that is in memory at the same time.
type strip struct {
	runSet
	dirty bool // there may be candidates that touch an edge
}

// hysteresisRow is a buffer for converting a row between labels and the file's format.
type hysteresisRow struct {
	words []uint64 // candidates, then edges
	bytes []byte
}

// chunkBytes is approximately the largest amount that is read or written at once.
const chunkBytes = 1 << 20

func newHysteresisFile(width int, runs []Rows, room Room) (*hysteresisFile, error) {
	h := &hysteresisFile{words: (width + 63) / 64, own: newRunSet(runs)}
	h.work = newHysteresis(width, nil)
	h.buffers.New = func() any {
		return &hysteresisRow{make([]uint64, 2*h.words), make([]byte, 16*h.words)}
	}
	var near []Rows
	for _, r := range h.own.runs {
		near = append(near, Rows{max(0, r.Lo-1), r.Hi + 1})
	}
	var err error
	if h.file, err = newRowFile(newRunSet(near), 16*h.words, room); err != nil {
		return nil, err
	}
	h.cut(int(room.Bytes / int64(h.work.stride()*(8+8)+h.work.stride()/8)))
	return h, nil
}

// cut divides the rows into strips. Each strip needs as much memory as the given number of rows,
// but has at least one row.
func (h *hysteresisFile) cut(rows int) {
	const around = 2 // extra rows for each run, and again for the whole strip
	var runs []Rows
	room := rows - around
	for _, run := range h.own.runs {
		for run.Len() > 0 {
			if room <= around && len(runs) > 0 {
				h.strips = append(h.strips, strip{newRunSet(runs), true})
				runs, room = nil, rows-around
			}
			part := Rows{run.Lo, min(run.Hi, run.Lo+max(1, room-around))}
			runs = append(runs, part)
			run.Lo = part.Hi
			room -= part.Len() + around
		}
	}
	if len(runs) > 0 {
		h.strips = append(h.strips, strip{newRunSet(runs), true})
	}
}

// Bytes implements Decision.
func (h *hysteresisFile) Bytes() int64 { return 0 }

// Close implements Decision.
func (h *hysteresisFile) Close() { h.file.file.Close() }

// Put implements Decision. The row consists of labels.
func (h *hysteresisFile) Put(y int, labels []byte) error {
	row := h.buffers.Get().(*hysteresisRow)
	defer h.buffers.Put(row)
	canny.PackLabels(row.words[:h.words], row.words[h.words:], labels)
	row.bytes = appendWords(row.bytes[:0], row.words)
	return h.file.write(y, 0, row.bytes)
}

// Local implements Decision.
func (h *hysteresisFile) Local(y int, dst []byte) error {
	row := h.buffers.Get().(*hysteresisRow)
	defer h.buffers.Put(row)
	err := h.file.read(y, 0, row.bytes)
	takeWords(row.words, row.bytes)
	canny.UnpackLabels(dst, row.words[:h.words], row.words[h.words:])
	return err
}

// Row implements Decision.
func (h *hysteresisFile) Row(y int, dst []byte) error {
	row := h.buffers.Get().(*hysteresisRow)
	defer h.buffers.Put(row)
	err := h.file.read(y, 8*h.words, row.bytes[:8*h.words])
	takeWords(row.words[:h.words], row.bytes)
	canny.UnpackBits(dst, row.words[:h.words])
	return err
}

// Resolve implements Decision.
func (h *hysteresisFile) Resolve(peers Peers) error {
	defer func() { h.work, h.buffer = nil, nil }() // Resolve is called only once
	if err := h.settle(); err != nil {
		return err
	}
	return agreeOnBorders(peers, h.packed, h.absorb, h.settle)
}

// settle settles dirty strips until none is left.
func (h *hysteresisFile) settle() error {
	for more := true; more; {
		more = false
		for i := range h.strips {
			if err := h.settleStrip(i, &more); err != nil {
				return err
			}
		}
		for i := len(h.strips) - 1; i >= 0; i-- {
			if err := h.settleStrip(i, &more); err != nil {
				return err
			}
		}
	}
	return nil
}

// settleStrip settles strip i if it is dirty. It sets more if this makes another strip dirty.
func (h *hysteresisFile) settleStrip(i int, more *bool) error {
	s := &h.strips[i]
	if !s.dirty {
		return nil
	}
	s.dirty = false
	w := h.work
	w.layOut(s.runSet)
	w.allocate()
	for i := range w.runs {
		if err := h.load(i); err != nil {
			return err
		}
	}
	var before [][]uint64 // edges of the rows next to other strips or ranks
	for _, run := range w.runs {
		for _, y := range [...]int{run.Lo, run.Hi - 1} {
			_, edge := w.row(y)
			before = append(before, slices.Clone(edge))
		}
	}
	w.settleAll()
	if !w.grown {
		return nil
	}
	for k, run := range w.runs {
		if err := h.store(run); err != nil {
			return err
		}
		for side, y := range [...]int{run.Lo, run.Hi - 1} {
			if _, edge := w.row(y); !slices.Equal(edge, before[2*k+side]) {
				beyond := y - 1 + 2*side
				*more = h.mark(beyond) || *more
			}
		}
	}
	return nil
}

// mark marks the strip with row y as dirty. It returns false if no strip has this row.
func (h *hysteresisFile) mark(y int) bool {
	i := sort.Search(len(h.strips), func(i int) bool { return h.strips[i].runs[len(h.strips[i].runs)-1].Hi > y })
	if i == len(h.strips) || !h.strips[i].has(y) {
		return false
	}
	h.strips[i].dirty = true
	return true
}

// load reads run i of the current strip, and the edges of the adjacent rows.
func (h *hysteresisFile) load(i int) error {
	run := h.work.runs[i]
	return h.pieces(Rows{max(0, run.Lo-1), run.Hi + 1}, func(rows Rows, bytes []byte) error {
		if err := h.file.read(rows.Lo, 0, bytes); err != nil {
			return err
		}
		for y := rows.Lo; y < rows.Hi; y++ {
			at := h.work.within(i, y)
			if run.Lo <= y && y < run.Hi {
				takeWords(h.work.weak[at:at+h.words], bytes)
			}
			takeWords(h.work.edge[at:at+h.words], bytes[8*h.words:])
			bytes = bytes[16*h.words:]
		}
		return nil
	})
}

// store writes a run of the current strip.
func (h *hysteresisFile) store(run Rows) error {
	return h.pieces(run, func(rows Rows, bytes []byte) error {
		out := bytes[:0]
		for y := rows.Lo; y < rows.Hi; y++ {
			weak, edge := h.work.row(y)
			out = appendWords(appendWords(out, weak), edge)
		}
		return h.file.write(rows.Lo, 0, out)
	})
}

// pieces calls do for a few rows at a time, with a buffer for them.
func (h *hysteresisFile) pieces(rows Rows, do func(Rows, []byte) error) error {
	size := 16 * h.words
	if h.buffer == nil {
		h.buffer = make([]byte, min(max(1, chunkBytes/size), h.file.count)*size)
	}
	for rows.Len() > 0 {
		part := Rows{rows.Lo, min(rows.Hi, rows.Lo+len(h.buffer)/size)}
		if err := do(part, h.buffer[:part.Len()*size]); err != nil {
			return err
		}
		rows.Lo = part.Hi
	}
	return nil
}

// packed returns the edges of row y as bytes.
func (h *hysteresisFile) packed(y int) ([]byte, error) {
	b := make([]byte, 8*h.words)
	return b, h.file.read(y, 8*h.words, b)
}

// absorb stores the edges of row y of another rank. It reports whether there are new ones.
func (h *hysteresisFile) absorb(y int, row []byte) (news bool, err error) {
	known, err := h.packed(y)
	if err != nil || bytes.Equal(known, row) {
		return false, err
	}
	for _, near := range [...]int{y - 1, y + 1} {
		h.mark(near)
	}
	return true, h.file.write(y, 8*h.words, row)
}

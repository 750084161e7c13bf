package objects

import (
	"container/heap"
	"io"

	"halorun/internal/table"
)

// linesBytes is about how much Write writes at a time.
const linesBytes = 1 << 20

// readers is a heap, by the keys of their records.
type readers []*runReader

func (h readers) Len() int           { return len(h) }
func (h readers) Less(i, j int) bool { return h[i].key < h[j].key }
func (h readers) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *readers) Push(r any)        { *h = append(*h, r.(*runReader)) }
func (h *readers) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}

// merge calls use for the records of all runs, by ascending key.
func merge(sources []Source, use func(record) error) error {
	var all readers
	for _, from := range sources {
		r := &runReader{from: from}
		if more, err := r.advance(); err != nil {
			return err
		} else if more {
			heap.Push(&all, r)
		}
	}
	for len(all) > 0 {
		if err := use(all[0].record); err != nil {
			return err
		}
		if more, err := all[0].advance(); err != nil {
			return err
		} else if more {
			heap.Fix(&all, 0)
		} else {
			heap.Pop(&all)
		}
	}
	return nil
}

// mergeTo makes one run of several.
func mergeTo(w *runWriter, sources []Source) error {
	if err := merge(sources, w.add); err != nil {
		return err
	}
	return w.close()
}

// Write writes the header and a line for each object of the runs.
func (l *Layout) Write(to io.Writer, sources ...Source) error {
	lines, o := table.AppendHeader(l.Frame.Append(nil), l.Columns()), l.newObject()
	var c calculator
	begun, open := false, false // o has a key; it has parts
	end := func() {
		if open {
			lines, open = l.appendLine(lines, o, &c), false
		}
	}
	err := merge(sources, func(r record) (err error) {
		if begun && r.key == o.key {
			if r.isLine || !open {
				return errPiece
			}
			return o.addPart(r.data)
		}
		end()
		if len(lines) >= linesBytes {
			if _, err := to.Write(lines); err != nil {
				return err
			}
			lines = lines[:0]
		}
		begun = true
		if r.isLine {
			o.key, lines = r.key, append(lines, r.data...)
			return nil
		}
		open = true
		o.reset(r.key)
		return o.addPart(r.data)
	})
	if err != nil {
		return err
	}
	end()
	_, err = to.Write(lines)
	return err
}

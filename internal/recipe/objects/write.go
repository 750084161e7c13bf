package objects

import (
	"io"
	"runtime"

	"halorun/internal/table"
)

const (
	// batchBytes is the size from which a batch takes no further object.
	batchBytes = 128 << 10
	// mostBatches limits how many batches become lines at the same time. More would wait for the merge.
	mostBatches = 8
)

// batch has all records of some objects, which one goroutine turns into lines.
type batch struct {
	records, lines []byte
	done           chan error // nil unless it has begun
	object         *object
	calculator     calculator
}

// Write writes the header and a line for each object of the runs.
func (l *Layout) Write(to io.Writer, sources ...Source) error {
	if _, err := to.Write(table.AppendHeader(l.Frame.Append(nil), l.Columns())); err != nil {
		return err
	}
	ring, at := make([]batch, min(runtime.GOMAXPROCS(0)+1, mostBatches)), 0
	next := func() error {
		ring[at].begin(l)
		at = (at + 1) % len(ring)
		return ring[at].end(to)
	}
	var latest uint64
	err := merge(sources, func(r record) error {
		if r.key != latest && len(ring[at].records) >= batchBytes {
			if err := next(); err != nil {
				return err
			}
		}
		latest, ring[at].records = r.key, r.appendTo(ring[at].records)
		return nil
	})
	for i := 0; i < len(ring) && err == nil; i++ {
		err = next()
	}
	return err
}

// begin starts to make the lines, if there are any records.
func (b *batch) begin(l *Layout) {
	if len(b.records) == 0 {
		return
	}
	if b.object == nil {
		b.object = l.newObject()
	}
	b.done = make(chan error, 1)
	go func() { b.done <- b.format(l) }()
}

// end writes the lines of a batch that has begun, and empties it.
func (b *batch) end(to io.Writer) error {
	if b.done == nil {
		return nil
	}
	err := <-b.done
	if err == nil {
		_, err = to.Write(b.lines)
	}
	b.records, b.lines, b.done = b.records[:0], b.lines[:0], nil
	return err
}

func (b *batch) format(l *Layout) error {
	r, o := runReader{from: func([]byte) ([]byte, error) { return nil, nil }, rest: b.records}, b.object
	more, err := r.advance()
	for more {
		first := r.record
		if first.isLine {
			b.lines = append(b.lines, first.data...)
			more, err = r.advance()
		} else {
			o.reset(first.key)
			for ; more && r.key == first.key && !r.isLine; more, err = r.advance() {
				if err := o.addPart(r.data, l.Slabs.IsVolume()); err != nil {
					return err
				}
			}
			b.lines = l.appendLine(b.lines, o, &b.calculator)
		}
		if more && r.key == first.key { // a line is the whole object
			return errPiece
		}
	}
	return err
}

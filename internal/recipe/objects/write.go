package objects

import (
	"io"
	"runtime"

	"halorun/internal/scratch"
	"halorun/internal/table"
)

const (
	// batchBytes is the size from which a batch takes no further object.
	batchBytes = 128 << 10
	// fullBatchBytes is the size from which further pixels of its last object go to a scratch file.
	fullBatchBytes = 4 * batchBytes
	// mostBatches limits how many batches become lines at the same time. More would wait for the merge.
	mostBatches = 8
)

// batch has all records of some objects, which one goroutine turns into lines.
type batch struct {
	records, lines []byte
	done           chan error // nil unless it has begun
	object         *object
	calculator     calculator

	missing float64       // Layout.missing
	file    *scratch.File // nil until an object needs it
	spilled int64         // bytes in the file
	buffer  []byte        // for whole pixels of the file
}

// Write writes the header and a line for each object of the runs.
func (l *Layout) Write(to io.Writer, sources ...Source) error {
	if _, err := to.Write(table.AppendHeader(l.Frame.Append(nil), l.Columns())); err != nil {
		return err
	}
	ring, at := make([]batch, min(runtime.GOMAXPROCS(0)+1, mostBatches)), 0
	defer func() {
		for i := range ring {
			_ = ring[i].end(io.Discard) // after an error, it may still read its file
			ring[i].file.Close()
		}
	}()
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
		latest = r.key
		return ring[at].add(l, r)
	})
	for i := 0; i < len(ring) && err == nil; i++ {
		err = next()
	}
	return err
}

func (b *batch) add(l *Layout, r record) (err error) {
	if !l.has(Median) || !r.isPlain || len(b.records) < fullBatchBytes {
		b.records = r.appendTo(b.records)
		return nil
	}
	if b.file == nil {
		size := l.keptBytes()
		b.buffer = make([]byte, (pieceBytes/size+1)*size)
		if b.file, err = scratch.New(l.Scratch); err != nil {
			return err
		}
	}
	_, err = b.file.WriteAt(r.data, b.spilled)
	b.spilled += int64(len(r.data))
	return err
}

// begin starts to make the lines, if there are any records.
func (b *batch) begin(l *Layout) {
	if len(b.records) == 0 {
		return
	}
	if b.object == nil {
		b.object = l.newObject()
		if l.has(Median) {
			b.object.medians, b.missing = make([]search, l.Bands), l.missing()
		}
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
	b.records, b.lines, b.done, b.spilled = b.records[:0], b.lines[:0], nil, 0
	return err
}

func (b *batch) format(l *Layout) error {
	r, o := runReader{from: func([]byte) ([]byte, error) { return nil, nil }, rest: b.records}, b.object
	more, err := r.advance()
	for more {
		first := r.record
		if first.isPlain && !l.has(Median) {
			b.lines = append(b.lines, first.data...)
			more, err = r.advance()
		} else {
			o.reset(first.key)
			for ; more && r.key == first.key && (!r.isPlain || l.has(Median)); more, err = r.advance() {
				if r.isPlain {
					o.pixels = append(o.pixels, r.data...)
				} else if err := o.addPart(r.data, l.Slabs.IsVolume()); err != nil {
					return err
				}
			}
			if err := b.findMedians(l, !more); err != nil {
				return err
			}
			b.lines = l.appendLine(b.lines, o, &b.calculator)
		}
		if more && r.key == first.key { // a line is the whole object
			return errPiece
		}
	}
	return err
}

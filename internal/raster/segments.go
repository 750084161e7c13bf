package raster

import (
	"cmp"
	"errors"
	"fmt"

	"halorun/internal/storage"
)

// Encoder encodes the segments of a compressed file. A segment consists of some rows. Their number
// and the encoded bytes depend only on the format, the size of the image and the options, so any
// process can encode any segment. An Encoder is safe for concurrent use.
type Encoder interface {
	// SegmentRows returns the number of rows per segment. The last segment has the remaining rows.
	SegmentRows() int
	// Bound returns the largest possible size of a segment in bytes.
	Bound() int
	// Encode appends the segment that begins at row y, a multiple of SegmentRows, to dst.
	Encode(dst []byte, y int, rows [][]byte) ([]byte, error)
}

// Joiner writes a compressed file from its segments, which arrive in order.
type Joiner interface {
	Begin() error
	WriteSegment(segment []byte) error
	Finish() error
}

// SegmentWriter is the Writer of a compressed file.
type SegmentWriter struct {
	Encoder
	Joiner
	out   Output
	to    *storage.Cursor
	order inOrder  // of the rows
	rows  [][]byte // that WriteRows collects for the next segment
	held  int      // how many rows are collected
	bytes []byte
	err   error // returned by all later calls
}

// SegmentAt returns the number of rows of the segment that begins at row y.
func (o Output) SegmentAt(e Encoder, y int) int { return min(e.SegmentRows(), o.Height-y) }

// WriteSegment writes the segment that begins at row y, which must be the next row.
func (w *SegmentWriter) WriteSegment(y int, segment []byte) error {
	switch {
	case w.err != nil:
		return w.err
	case w.held > 0 || y%w.SegmentRows() != 0:
		return fmt.Errorf("the segment at row %d was written out of order; the next row is %d", y, w.order.next)
	}
	if err := w.order.accept(y, w.out.SegmentAt(w, y)); err != nil {
		return err
	}
	return w.join(segment)
}

// Offset returns where the next segment begins in a file whose format has Parts.
func (w *SegmentWriter) Offset() int64 { return w.to.At }

// WriteRows implements Writer.
func (w *SegmentWriter) WriteRows(y int, rows [][]byte) error {
	if w.err != nil {
		return w.err
	}
	if err := w.order.accept(y, len(rows)); err != nil {
		return err
	}
	for len(rows) > 0 {
		first := y - w.held
		n := w.out.SegmentAt(w, first)
		if w.held == 0 && len(rows) >= n {
			if err := w.encode(y, rows[:n]); err != nil {
				return err
			}
			y, rows = y+n, rows[n:]
			continue
		}
		if w.held == len(w.rows) {
			w.rows = append(w.rows, make([]byte, w.out.Width*w.out.PixelBytes()))
		}
		copy(w.rows[w.held], rows[0])
		w.held++
		y, rows = y+1, rows[1:]
		if w.held == n {
			if err := w.encode(first, w.rows[:n]); err != nil {
				return err
			}
			w.held = 0
		}
	}
	return nil
}

func (w *SegmentWriter) encode(y int, rows [][]byte) (err error) {
	if w.bytes, err = w.Encode(w.bytes[:0], y, rows); err != nil {
		return err
	}
	return w.join(w.bytes)
}

func (w *SegmentWriter) join(segment []byte) error {
	w.err = w.Joiner.WriteSegment(segment)
	return w.err
}

// Finish implements Writer.
func (w *SegmentWriter) Finish() error {
	if w.err != nil {
		return w.err
	}
	if err := w.order.complete(); err != nil {
		return err
	}
	err := w.Joiner.Finish()
	w.err = cmp.Or(err, errEnded)
	return err
}

// Abort implements Writer.
func (w *SegmentWriter) Abort() { w.err = cmp.Or(w.err, errEnded) }

// errEnded is returned after Finish or Abort.
var errEnded = errors.New("the image was already finished or aborted")

package raster

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// Writer writes an image. One process calls Begin, and at the end Finish. Between them, rows are
// written: if Direct, by any number of processes and goroutines, in any order; otherwise by the
// process that called Begin, from top to bottom. The bytes of the file are always the same, however
// the rows are grouped. If the format has an Encoder, the Writer is a *SegmentWriter, which also
// takes encoded segments.
type Writer interface {
	// Begin writes the part of the file before the rows.
	Begin() error
	// WriteRows writes rows of Output.Width pixels each, beginning with row y. The
	// caller may reuse them after the call.
	WriteRows(y int, rows [][]byte) error
	// Finish writes the part of the file after the rows.
	Finish() error
	// Abort gives up. It may be called at any time.
	Abort()
}

// Destination is where a Writer puts its bytes.
type Destination struct {
	*storage.Cursor
	Stream bool // takes bytes only in order
}

// NewWriter returns a writer of the image o to f, which works until ctx ends. Output.Check must have
// accepted o. Rows may come in any order if the format allows it and f is not a stream. To a stream it
// writes the same bytes in order.
func NewWriter(ctx context.Context, f storage.Writer, o Output, stream bool) Writer {
	to := Destination{&storage.Cursor{Context: ctx, Writer: f}, stream}
	if o.IsVideo() {
		return newVideoWriter(newChunkWriter(o, to.Cursor))
	}
	if o.InChunks() {
		return newChunkWriter(o, to.Cursor)
	}
	if l := o.layout(); l != nil {
		return &plainWriter{file: to, out: o, layout: l, place: l.rows(), direct: !stream, order: inOrder{height: o.Height}}
	}
	e := o.Encoder()
	return &SegmentWriter{Encoder: e, Joiner: o.Writes().Joiner(o, e, to), out: o, to: to.Cursor, order: inOrder{height: o.Height}}
}

// plainWriter writes uncompressed formats: a header, then the rows.
type plainWriter struct {
	file   Destination
	out    Output
	layout *layout
	place  source.Rows
	direct bool
	order  inOrder // if not direct
}

func (w *plainWriter) put(rows [][]byte, at int64) error {
	return w.file.Writer.WriteAt(w.file.Context, at, rows...)
}

func (w *plainWriter) Begin() error {
	_, err := w.file.WriteAt(w.layout.header, 0)
	return err
}

func (w *plainWriter) WriteRows(y int, rows [][]byte) error {
	if !w.direct {
		if err := w.order.accept(y, len(rows)); err != nil {
			return err
		}
	}
	if w.out.storedAsIs() {
		return w.place.Adjacent(y, rows, w.put)
	}
	held := storedBuffers.Get().(*[]byte)
	defer storedBuffers.Put(held)
	for len(rows) > 0 {
		n := min(max(1, storedBytes/w.layout.rowBytes), len(rows))
		*held = w.out.appendStored((*held)[:0], rows[:n])
		all := slices.Collect(slices.Chunk(*held, w.layout.rowBytes))
		if err := w.place.Adjacent(y, all, w.put); err != nil {
			return err
		}
		y, rows = y+n, rows[n:]
	}
	return nil
}

func (w *plainWriter) Finish() error {
	if w.direct {
		return nil // only all processes together know whether every row was written
	}
	return w.order.complete()
}

func (w *plainWriter) Abort() {}

// storedBytes is how many bytes of a file are converted at a time.
const storedBytes = 256 << 10

var storedBuffers = sync.Pool{New: func() any { return new([]byte) }}

// appendStored appends rows that are not storedAsIs, in the form that the file has.
func (o Output) appendStored(dst []byte, rows [][]byte) []byte {
	if o.Type == dtype.Uint8 {
		return appendRGB(dst, rows)
	}
	for _, row := range rows {
		if !o.greyAsRGB() {
			dst = dtype.AppendSwapped16(dst, row)
			continue
		}
		for ; len(row) >= 2; row = row[2:] {
			dst = append(dst, row[1], row[0], row[1], row[0], row[1], row[0])
		}
	}
	return dst
}

// appendRGB appends grey rows, with each sample repeated three times.
func appendRGB(dst []byte, rows [][]byte) []byte {
	for _, row := range rows {
		at := len(dst)
		dst = slices.Grow(dst, 3*len(row))[:at+3*len(row)]
		out := dst[at:]
		for len(row) >= 8 {
			v := binary.LittleEndian.Uint64(row)
			// Eight samples fill three words.
			a := v&0xff*0x010101 | v>>8&0xff*0x010101<<24 | v>>16&0xff*0x0101<<48
			b := v>>16&0xff | v>>24&0xff*0x010101<<8 | v>>32&0xff*0x010101<<32 | v>>40<<56
			c := v>>40&0xff*0x0101 | v>>48&0xff*0x010101<<16 | v>>56*0x010101<<40
			binary.LittleEndian.PutUint64(out, a)
			binary.LittleEndian.PutUint64(out[8:], b)
			binary.LittleEndian.PutUint64(out[16:], c)
			row, out = row[8:], out[24:]
		}
		for x, v := range row {
			out[3*x], out[3*x+1], out[3*x+2] = v, v, v
		}
	}
	return dst
}

// inOrder checks that all rows arrive from top to bottom.
type inOrder struct{ next, height int }

func (o *inOrder) accept(y, n int) error {
	if y != o.next || n > o.height-y {
		return fmt.Errorf("rows %d to %d of %d were written out of order; the next row is %d", y, y+n-1, o.height, o.next)
	}
	o.next += n
	return nil
}

func (o *inOrder) complete() error {
	if o.next < o.height {
		return fmt.Errorf("only %d of %d rows were written", o.next, o.height)
	}
	return nil
}

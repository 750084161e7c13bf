package raster

import (
	"context"
	"fmt"
	"io"
	"slices"

	"halorun/internal/raster/cascade"
	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/kernels"
)

// FrameEncoder makes the segments of a video, for one goroutine, and keeps them in a Cascade.
type FrameEncoder struct {
	Cascade *cascade.Cascade
	Begin   func(frames kernels.Rows) (worker.Segment, error)

	segment worker.Segment // nil between segments
	next    int            // the row that it awaits
}

// Put takes the rows of whole segments, in their order. y counts through all planes. It reports
// whether they have ended a segment.
func (e *FrameEncoder) Put(y int, rows [][]byte) (ended bool, err error) {
	c := e.Cascade
	frames := c.SegmentAt(c.PlaneAt(y))
	if e.segment == nil {
		e.next = c.Top(frames.Lo)
		if e.segment, err = e.Begin(frames); err != nil {
			return false, err
		}
	}
	if y != e.next {
		return false, fmt.Errorf("internal error: row %d of the video came instead of row %d", y, e.next)
	}

	all, ok := rowbuf.Contiguous(rows, len(rows[0]))
	if !ok {
		all = slices.Concat(rows...)
	}
	e.next += len(rows)
	if err := e.segment.Write(all); err != nil || e.next < c.Top(frames.Hi) {
		return false, err
	}
	return true, e.end(frames)
}

// EncodeKept makes a segment whose frames are in the Cascade.
func (e *FrameEncoder) EncodeKept(frames kernels.Rows) (err error) {
	if e.segment, err = e.Begin(frames); err != nil {
		return err
	}
	for _, k := range e.Cascade.ChunksOf(frames) {
		if err := e.Cascade.Bytes(k.ChunkRow, e.segment.Write); err != nil {
			return err
		}
	}
	return e.end(frames)
}

func (e *FrameEncoder) end(frames kernels.Rows) error {
	encoded, err := e.segment.End()
	e.segment = nil
	if err != nil {
		return err
	}
	return e.Cascade.KeepSegment(frames, encoded)
}

// Encodes returns the FrameEncoder.Begin that uses this host's encoder until ctx ends.
func (o Output) Encodes(ctx context.Context) func(kernels.Rows) (worker.Segment, error) {
	v, _ := o.Writes().Video.Describe(o)
	return func(frames kernels.Rows) (worker.Segment, error) {
		e, err := worker.FindEncoder(ctx, o.Python)
		if err != nil {
			return nil, err
		}
		return e.Begin(ctx, v, frames)
	}
}

// videoWriter is the Writer of a video.
type videoWriter struct {
	*chunkWriter
	encoder FrameEncoder
	cancel  context.CancelFunc
}

func newVideoWriter(w *chunkWriter) *videoWriter {
	ctx, cancel := context.WithCancel(w.to.Context)
	return &videoWriter{w, FrameEncoder{Cascade: w.all, Begin: w.out.Encodes(ctx)}, cancel}
}

func (w *videoWriter) Abort() {
	w.cancel()
	w.chunkWriter.Abort()
}

func (w *videoWriter) WriteRows(y int, rows [][]byte) error {
	if w.out.InTurns() {
		return w.chunkWriter.WriteRows(y, rows)
	}
	_, err := w.encoder.Put(y, rows)
	return err
}

func (w *videoWriter) Finish() error {
	defer w.Abort()
	return w.reorder(func(to io.Writer) error {
		for _, end := range w.all.Segments[1:] {
			if err := w.writeSegment(w.all.SegmentAt(end-1), to); err != nil {
				return err
			}
		}
		return nil
	})
}

func (w *videoWriter) writeSegment(frames kernels.Rows, to io.Writer) error {
	if w.out.InTurns() {
		if err := w.encoder.EncodeKept(frames); err != nil {
			return err
		}
	}
	for page, err := range w.all.Pages(w.all.SegmentOf(frames.Lo)) {
		if err == nil {
			_, err = to.Write(page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

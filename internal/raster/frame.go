package raster

import (
	"context"

	"halorun/internal/storage"
)

// Frame is what a file has before and after its segments or chunks.
type Frame struct{ Header, Trailer []byte }

// Frame returns the Frame of a format with Encoding.Parts. sizes and notes are those of all segments, as for Skip.
func (o Output) Frame(ctx context.Context, sizes []int, notes []byte) (*Frame, error) {
	f := new(framer)
	w := NewWriter(ctx, f, o, false).(*SegmentWriter)
	err := w.Begin()
	if err == nil {
		err = w.Skip(0, sizes, notes)
	}
	f.end = w.Offset()
	if err == nil {
		err = w.Finish()
	}
	return &f.Frame, err
}

// framer collects a Frame. Joiners only write.
type framer struct {
	storage.Writer
	Frame
	end int64 // of the segments; 0 before they are skipped
}

func (f *framer) WriteAt(_ context.Context, at int64, bufs ...[]byte) error {
	to := &f.Header
	if f.end > 0 && at >= f.end {
		to, at = &f.Trailer, at-f.end
	}
	for _, b := range bufs {
		n := copy((*to)[at:], b)
		*to, at = append(*to, b[n:]...), at+int64(len(b))
	}
	return nil
}

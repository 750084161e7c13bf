package raster

import (
	"context"

	"halorun/internal/codec/pyramid"
	"halorun/internal/storage"
)

// Frame is what a file has before and after its segments or chunks.
type Frame = pyramid.Frame

// skipper is a joiner that must know of the segments that others have written.
type skipper interface {
	Skip(size int, note []byte) error
}

// Frame returns the Frame of a format with Encoding.Parts. sizes and notes are those of all segments. A size does not
// include the note.
func (o Output) Frame(ctx context.Context, sizes []int, notes []byte) (*Frame, error) {
	f, n := new(framer), o.Writes().Note
	w := NewWriter(ctx, f, o, false).(*SegmentWriter)
	if err := w.Begin(); err != nil {
		return nil, err
	}
	for i, size := range sizes {
		if s, ok := w.Joiner.(skipper); ok {
			if err := s.Skip(size, notes[i*n:][:n]); err != nil {
				return nil, err
			}
		}
		w.to.At += int64(size)
	}
	f.end = w.to.At
	return &f.Frame, w.Joiner.Finish()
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

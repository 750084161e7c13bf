package storage

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"io"
)

// MarkBytes is the length of a Mark.
const MarkBytes = 16

// Mark lets other hosts recognise a draft. Without one, a host could mistake another new file for the
// draft, because both contain only zeros. No file has the zero Mark.
type Mark struct {
	At    int64
	Bytes []byte
}

// NewMark writes random bytes to a place that will be overwritten, and syncs the draft. It returns the
// zero Mark if other hosts should not write.
func NewMark(ctx context.Context, w Writer, at int64) (Mark, error) {
	if !w.Shared() {
		return Mark{}, nil
	}
	m := Mark{at, make([]byte, MarkBytes)}
	rand.Read(m.Bytes) // never fails
	if err := w.WriteAt(ctx, at, m.Bytes); err != nil {
		return Mark{}, err
	}
	return m, w.Sync(ctx)
}

// IsIn reports whether a file has the mark.
func (m Mark) IsIn(f io.ReaderAt) bool {
	b := make([]byte, MarkBytes)
	_, err := f.ReadAt(b, m.At)
	return err == nil && hmac.Equal(b, m.Bytes)
}

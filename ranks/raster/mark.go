package raster

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"io"

	"halorun/ranks/storage"
)

// MarkBytes is the length of a mark.
const MarkBytes = 16

// Mark lets other hosts recognise f, which a direct writer has begun. It writes random bytes to the
// place of the rows from row on, and flushes them and the header so that other hosts see them.
// Without a mark, a host could mistake another new file for f, because both contain only zeros. The
// rows overwrite the mark later.
//
// Mark returns nil if other hosts should not write to the file.
func (o Output) Mark(ctx context.Context, f storage.Writer, row int) ([]byte, error) {
	at := o.markAt(row)
	if size, known := o.Size(); !known || size-at < MarkBytes {
		return nil, nil // so few bytes are quickly sent to this host
	}
	if !f.Shared() {
		return nil, nil
	}
	mark := make([]byte, MarkBytes)
	rand.Read(mark) // never fails
	if err := f.WriteAt(ctx, at, mark); err != nil {
		return nil, err
	}
	return mark, f.Sync(ctx)
}

func (o Output) markAt(row int) int64 {
	header, rowBytes := o.Layout()
	return header + int64(row)*rowBytes
}

// Marked reports whether f has the given mark at the given row.
func (o Output) Marked(f io.ReaderAt, mark []byte, row int) bool {
	b := make([]byte, MarkBytes)
	_, err := f.ReadAt(b, o.markAt(row))
	return err == nil && len(mark) == MarkBytes && hmac.Equal(b, mark)
}

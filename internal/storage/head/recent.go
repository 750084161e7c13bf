package head

import (
	"context"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Recent makes it cheap to interrupt the reading of one file. It requests a Portion at a time, and keeps the latest
// bytes for the next connection. It serves one read at a time. The zero value is ready.
type Recent struct {
	pieces  []storage.Piece // the oldest first
	kept    int
	portion Portion
}

// Over returns the file on a new connection. Recent keeps about budget bytes.
func (r *Recent) Over(file *Object, budget int) storage.Object { return recentObject{file, r, budget} }

type recentObject struct {
	*Object
	recent *Recent
	budget int
}

func (o recentObject) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	r := o.recent
	for rest := bufs; err == nil && rowbuf.Length(rest) > 0; {
		known := r.from(at + int64(done))
		if known == nil {
			known, err = o.fetch(ctx, at+int64(done), rowbuf.Length(rest))
		}
		var part [][]byte
		part, rest = cut(rest, len(known))
		for _, b := range part {
			known, done = known[copy(b, known):], done+len(b)
		}
	}
	return done, err
}

// from returns the kept bytes from an offset on, or nil.
func (r *Recent) from(at int64) []byte {
	for _, p := range r.pieces {
		if p.At <= at && at < p.At+int64(len(p.Bytes)) {
			return p.Bytes[at-p.At:]
		}
	}
	return nil
}

// fetch requests and keeps the first of n bytes.
func (o recentObject) fetch(ctx context.Context, at int64, n int) ([]byte, error) {
	r := o.recent
	n = min(n, r.portion.Bytes())

	var b []byte
	for ; len(r.pieces) > 0 && r.kept+n > o.budget; r.pieces = r.pieces[1:] {
		b, r.kept = r.pieces[0].Bytes, r.kept-cap(r.pieces[0].Bytes)
	}
	b = slices.Grow(b[:0], n)[:n]

	done := r.portion.Time(n)
	got, err := o.Object.ReadAt(ctx, at, b)
	done()
	r.pieces, r.kept = append(r.pieces, storage.Piece{At: at, Bytes: b[:got]}), r.kept+cap(b)
	return b[:got], err
}

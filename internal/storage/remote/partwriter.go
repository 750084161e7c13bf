package remote

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"runtime"
	"slices"
	"sync"

	"halorun/internal/byterange"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// pieceBytes keeps a message below 1 MiB, also in Base64.
const pieceBytes = 704 << 10

// partWriter implements storage.PartWriter.
//
// It sends complete parts to the store itself. The other parts are open: they lack bytes, or
// contain the header, which only Commit sends. The writer passes their pieces (ranges of bytes) to
// the launcher, which joins the pieces of all writers. That happens in Sync, and whenever more than
// mostOpen parts are open.
type partWriter struct {
	*assembly
	name     string // of the draft
	mostOpen int

	passing  sync.Mutex // keeps pieces in order, since those of a header may differ
	reported int64      // the end that the launcher knows
}

func (s *Store) newPartWriter(ctx context.Context, d draft, opened answer) *partWriter {
	// A thread may have a part open at each end of its rows, and its neighbours may be a step behind.
	w := &partWriter{assembly: s.newAssembly(ctx, d, opened.Limits), name: d.String(), mostOpen: 16 + 4*runtime.GOMAXPROCS(0)}
	w.tell = func(ctx context.Context, p storage.Part, tag string) error {
		_, err := w.ask(ctx, question{Verb: askTag, Need: Need{Part: p}, Tag: tag})
		return err
	}
	w.learn(opened.Stored)
	return w
}

func (w *partWriter) Share() bool            { return true }
func (w *partWriter) Limits() storage.Limits { return w.limits }
func (w *partWriter) Grid() int64            { return w.draft.grid }

func (w *partWriter) Stat(ctx context.Context) (storage.Info, error) {
	return storage.Info{Name: w.draft.name, Size: w.draft.size, Tag: w.draft.id}, context.Cause(ctx)
}

func (w *partWriter) ask(ctx context.Context, q question) (answer, error) {
	q.Draft = w.name
	return w.store.call(ctx, q)
}

func (w *partWriter) Parts(ctx context.Context) ([]storage.Part, error) {
	a, err := w.ask(ctx, question{Verb: askParts})
	return a.Parts, err
}

func (w *partWriter) Choose(ctx context.Context, parts []storage.Part) error {
	_, err := w.ask(ctx, question{Verb: askChoose, Parts: parts})
	return err
}

func (w *partWriter) PutPart(ctx context.Context, p storage.Part, content storage.Content) error {
	if err := w.checkPart(p); err != nil {
		return err
	}
	return w.putPart(ctx, p, content)
}

func (a *assembly) checkPart(p storage.Part) error {
	if l := a.limits; !l.Allow(p) {
		return fmt.Errorf("%s: part %d of %d bytes is beyond the store's %d parts of %d bytes; choose Zarr", a.draft.name, p.Number, p.Size, l.Count, l.Most)
	}
	return nil
}

func (w *partWriter) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	if err := w.write(ctx, at, bufs...); err != nil {
		return err
	}
	w.mu.Lock()
	crowded := len(w.open) > w.mostOpen
	w.mu.Unlock()
	if !crowded {
		return nil
	}
	w.passing.Lock()
	defer w.passing.Unlock()
	for {
		number, p := w.takeOldest()
		if p == nil {
			return nil
		}
		err := w.pass(w.sending.life, number, p, p.unpassed, func() bool { return true })
		p.free()
		if err != nil {
			w.sending.fail(err) // bytes of earlier calls are lost
			return err
		}
	}
}

// takeOldest removes the open part that was written least recently, if too many are open.
func (w *partWriter) takeOldest() (number int, oldest *openPart) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.open) <= w.mostOpen {
		return 0, nil
	}
	for n, p := range w.open {
		if oldest == nil || p.used < oldest.used {
			number, oldest = n, p
		}
	}
	delete(w.open, number)
	return number, oldest
}

// pass sends pieces of a part to the launcher. It stops when wanted returns false. wanted is called with w.mu held.
func (w *partWriter) pass(ctx context.Context, number int, p *openPart, pieces byterange.Set, wanted func() bool) error {
	var piece []byte
	for _, s := range pieces {
		for at := s.From; at < s.To; at += pieceBytes {
			n := min(s.To-at, pieceBytes)
			piece = rowbuf.Resized(piece, int(n))
			w.mu.Lock()
			if !wanted() {
				w.mu.Unlock()
				return nil
			}
			held, err := w.held, p.read(at, piece)
			w.mu.Unlock()
			if err == nil {
				_, err = w.ask(ctx, question{Verb: askPiece, At: w.start(number) + at, Held: held, Bytes: piece})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Sync keeps the pieces that it passes, so that this writer can still complete their parts and send them itself.
func (w *partWriter) Sync(ctx context.Context) error {
	w.passing.Lock()
	defer w.passing.Unlock()
	if err := w.sending.check(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	open, end := maps.Clone(w.open), w.end
	w.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(open)) {
		p := open[number]
		w.mu.Lock()
		pieces := p.unpassed
		p.unpassed = nil
		w.mu.Unlock()
		if err := w.pass(ctx, number, p, pieces, func() bool { return w.open[number] == p }); err != nil {
			w.mu.Lock()
			defer w.mu.Unlock()
			p.unpassed = slices.Clone(p.have) // for the next Sync
			return err
		}
	}
	if err := w.sending.wait(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	sent := w.sent
	w.sent = nil
	w.mu.Unlock()
	if len(sent) == 0 && end == w.reported {
		return nil
	}
	_, err := w.ask(ctx, question{Verb: askReport, At: end, Stored: sent})
	if err == nil {
		w.reported = end
	}
	return err
}

func (w *partWriter) Reset(ctx context.Context) error {
	w.passing.Lock()
	defer w.passing.Unlock()
	_, err := w.ask(ctx, question{Verb: askReset})
	if err == nil {
		w.reset()
		w.reported = 0
	}
	return err
}

func (w *partWriter) Close() error {
	defer w.close()
	return unlessClosed(w.Sync(w.sending.life))
}

// unlessClosed allows a second Close.
func unlessClosed(err error) error {
	if err == fs.ErrClosed {
		return nil
	}
	return err
}

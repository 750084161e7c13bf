package local

import (
	"io"
	"maps"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/byterange"
)

// pageWriter writes a file that other hosts write, too, and sends no bytes but those that it was
// given. NFS widens a write to the whole page if it has cached that page, however stale. So only
// whole pages go through the cache. Parts of a page wait for the rest, and otherwise bypass it.
//
//	pages   │       │       │       │       │
//	write        ├──┼───────────────┼────┤
//	           waits      cached     waits
type pageWriter struct {
	pageBytes int64
	cached    syncedWriter
	uncached  io.WriterAt

	mu      sync.Mutex
	partial map[int64]*partialPage // by offset

	syncing sync.Mutex
	lost    error // of the first sync that has failed; the kernel reports it only once
}

type syncedWriter interface {
	io.WriterAt
	Sync() error
}

type partialPage struct {
	bytes []byte
	given byterange.Set // within bytes
}

// maxPartialPages bounds the memory of a pageWriter.
const maxPartialPages = 512

func newPageWriter(cached syncedWriter, uncached io.WriterAt, pageBytes int) *pageWriter {
	return &pageWriter{pageBytes: int64(pageBytes), cached: cached, uncached: uncached, partial: make(map[int64]*partialPage)}
}

func (w *pageWriter) writeAt(at int64, bufs [][]byte) (err error) {
	for _, b := range bufs {
		for len(b) > 0 && err == nil {
			n := min(int64(len(b)), w.pageBytes-at%w.pageBytes)
			if n < w.pageBytes {
				err = w.hold(at, b[:n])
			} else {
				n = int64(len(b)) / w.pageBytes * w.pageBytes
				w.drop(byterange.Range{From: at, To: at + n})
				_, err = w.cached.WriteAt(b[:n], at)
			}
			at, b = at+n, b[n:]
		}
	}
	return err
}

// hold takes a part of one page, and writes that page as soon as it is whole.
func (w *pageWriter) hold(at int64, b []byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()

	inPage := at % w.pageBytes
	start := at - inPage
	page := w.partial[start]
	if page == nil {
		page = &partialPage{bytes: make([]byte, w.pageBytes)}
		w.partial[start] = page
	}
	copy(page.bytes[inPage:], b)
	page.given = page.given.With(byterange.Range{From: inPage, To: inPage + int64(len(b))})

	if page.given.Prefix() == w.pageBytes {
		if _, err := w.cached.WriteAt(page.bytes, start); err != nil {
			return err
		}
		delete(w.partial, start)
	}
	if len(w.partial) > maxPartialPages {
		return w.sendPartial()
	}
	return nil
}

// drop forgets the waiting parts of pages that are overwritten or cut off.
func (w *pageWriter) drop(pages byterange.Range) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.partial, func(at int64, _ *partialPage) bool { return pages.Has(at) })
}

// flush returns when the server has all bytes.
func (w *pageWriter) flush() error {
	// Most bytes go here, while other threads can still write.
	if err := w.sync(); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.sendPartial()
}

func (w *pageWriter) sync() error {
	w.syncing.Lock()
	defer w.syncing.Unlock()
	if w.lost == nil {
		w.lost = w.cached.Sync()
	}
	return w.lost
}

// sendPartial sends the waiting parts, after the whole pages that they may amend. w.mu must be held.
func (w *pageWriter) sendPartial() error {
	if err := w.sync(); err != nil {
		return err
	}

	const atOnce = 16 // each part is a round trip
	var g errgroup.Group
	g.SetLimit(atOnce)
	for start, page := range w.partial {
		for _, part := range page.given {
			g.Go(func() error {
				_, err := w.uncached.WriteAt(part.In(page.bytes), start+part.From)
				return err
			})
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	clear(w.partial)
	return nil
}

package remote

import (
	"slices"
	"sync"

	"halorun/internal/storage"
)

// cached is an object that is read ahead.
type cached struct {
	*storage.Ahead
	plain *object
}

func (s *Store) cached(o *object) storage.Object {
	known := append([]storage.Piece{{Bytes: o.first}}, s.headers.find(o.info)...)
	return cached{storage.Remote(o, o.info.Size, known...), o}
}

func (c cached) Close() error {
	c.plain.store.headers.keep(c.plain.info, c.Headers())
	return c.Ahead.Close()
}

// keptHeaders is the most bytes of headers that a process keeps of closed objects.
const keptHeaders = 4 << 20

// headers keeps the scattered headers of the objects that were closed last. Each page of a stack opens the file
// again, and would follow the chain of all directories with a request for each.
type headers struct {
	mu    sync.Mutex
	all   []header // the oldest first
	bytes int
}

type header struct {
	name, tag string
	pieces    []storage.Piece
	bytes     int
}

func (h *headers) find(info storage.Info) []storage.Piece {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := h.index(info); i >= 0 {
		return h.all[i].pieces
	}
	return nil
}

func (h *headers) index(info storage.Info) int {
	return slices.IndexFunc(h.all, func(o header) bool { return o.name == info.Name && o.tag == info.Tag })
}

func (h *headers) keep(info storage.Info, pieces []storage.Piece) {
	if len(pieces) < 3 { // hardly more than opening fetches
		return
	}
	// Small pieces save the most requests.
	slices.SortStableFunc(pieces, func(a, b storage.Piece) int { return len(a.Bytes) - len(b.Bytes) })
	kept := header{name: info.Name, tag: info.Tag}
	for _, p := range pieces {
		if kept.bytes+len(p.Bytes) <= keptHeaders {
			kept.pieces, kept.bytes = append(kept.pieces, p), kept.bytes+len(p.Bytes)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	remove := func(i int) { h.bytes -= h.all[i].bytes; h.all = slices.Delete(h.all, i, i+1) }
	if i := h.index(info); i >= 0 {
		remove(i)
	}
	for h.all, h.bytes = append(h.all, kept), h.bytes+kept.bytes; h.bytes > keptHeaders; {
		remove(0)
	}
}

package chunkrows

import (
	"slices"
	"sort"

	"halorun/internal/storage"
)

// If the source has Prefetch, each Reader keeps a window of requests ahead of the piece that it decodes:
//
//	decoded │ batch │ batch │ batch │ batch │ not yet requested │ rows of other readers
//
// A new plan wastes what is in a window. So a window starts small, and grows only if its reader has to wait or has
// read 16 times as much.
const (
	// WindowBytes is the memory for each Reader's window, besides that of the Cache.
	WindowBytes = 8 << 20

	leastWindow   = 512 << 10
	mostWindow    = 32 << 20
	windowBatches = 4
	windowShare   = 16
	memoryShare   = 8 // of the Cache, for windows beyond WindowBytes
)

// batch is successive pieces of a Reader, which are requested together. Its prefetch ends when all are decoded.
type batch struct {
	prefetch storage.Prefetch
	bytes    int64
	left     int // pieces that are not decoded
	last     int // index of its last chunk row
	started  bool
	window   *window // nil once it has had the chance to grow
}

// window has the batches that were requested for one Reader. size is the limit of their bytes, and
// done is the bytes of the batches that have ended.
type window struct {
	wanted     []Span // from the next piece on
	chunkRow   int    // index of the next piece's chunk row
	batches    []*batch
	size, done int64
}

func (c *Cache) newWindow(wanted []Span) *window {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := &window{wanted: wanted}
	c.windows = append(c.windows, w)
	return w
}

// advance ends the batches that a reader has left behind, and starts new ones. The reader is at row y.
func (c *Cache) advance(w *window, y int) {
	here := sort.Search(len(c.chunkRows), func(i int) bool { return c.chunkRows[i].Hi > y })
	var held int64
	w.chunkRow, w.batches = max(w.chunkRow, here), slices.DeleteFunc(w.batches, func(t *batch) bool {
		if t.left > 0 && t.last >= here {
			held += t.bytes
			return false
		}
		w.done += t.bytes
		t.prefetch.End()
		return true
	})
	w.size = min(max(w.size, leastWindow, w.done/windowShare), mostWindow, WindowBytes+c.spare/int64(len(c.windows)))
	for target := w.size / windowBatches; c.err == nil && (held+target <= w.size || len(w.batches) < 2); {
		t := c.newBatch(w, target)
		if t == nil {
			return
		}
		if w.done > 0 || len(w.batches) > 0 { // the first one is always late
			t.window = w
		}
		w.batches, held = append(w.batches, t), held+t.bytes
	}
}

// mostPieces ends a batch whose pieces need few bytes or none.
const mostPieces = 256

// newBatch requests the next pieces of a window, with about the given bytes. It returns nil if there are none.
func (c *Cache) newBatch(w *window, target int64) *batch {
	t := &batch{prefetch: storage.Prefetch{Gap: c.src.Gap}}
	for ; t.bytes < target && t.left < mostPieces && c.err == nil; t.left++ {
		b := c.unrequested(w)
		if b == nil {
			break
		}
		piece := c.pieces[len(b.batches)]
		b.batches, t.last = append(b.batches, t), w.chunkRow
		c.unlocked(func() error {
			for area := range c.src.areas(b.Span, piece) {
				c.src.Prefetch(area, &t.prefetch)
			}
			return nil
		})
		t.bytes = t.prefetch.Bytes()
	}
	if t.left == 0 {
		return nil
	}
	t.prefetch.Start()
	t.started = true
	if c.err != nil {
		t.prefetch.End()
	}
	c.changed.Broadcast()
	return t
}

// unrequested returns the first chunk row of a window with a piece that is neither requested nor begun, or nil.
func (c *Cache) unrequested(w *window) *chunkRow {
	for w.chunkRow < len(c.chunkRows) && len(w.wanted) > 0 {
		b := &c.chunkRows[w.chunkRow]
		for len(b.batches) < b.begun {
			b.batches = append(b.batches, nil)
		}
		switch {
		case w.wanted[0].Hi <= b.Lo:
			w.wanted = w.wanted[1:]
		case b.Hi <= w.wanted[0].Lo || len(b.batches) == len(c.pieces) || b.wanted == 0:
			w.chunkRow++
		default:
			return b
		}
	}
	return nil
}

// batch returns the batch of a piece, or nil.
func (b *chunkRow) batch(piece int) *batch {
	if piece < len(b.batches) {
		return b.batches[piece]
	}
	return nil
}

// enter is called before a piece of the batch is decoded, and leave afterwards. t may be nil.
func (t *batch) enter() {
	if t != nil && t.window != nil {
		if t.prefetch.Late() {
			t.window.size = min(2*t.window.size, mostWindow)
		}
		t.window = nil
	}
}

func (t *batch) leave() {
	if t != nil {
		t.left--
		if t.left == 0 {
			t.prefetch.End()
		}
	}
}

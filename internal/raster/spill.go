package raster

import (
	"container/list"
	"image"
	"io/fs"
	"math/bits"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"halorun/internal/scratch"
)

// spill keeps decoded cells until all their pixels are used, and the open sources of a mosaic. Cells that
// do not fit into memory go through a scratch file. It is safe for concurrent use.
//
// Some cells are never used up, because other ranks compute their last rows, or other layers hide them. Such a
// cell goes when the readers have moved on. All that goes can be decoded again.
type spill struct {
	memory   int64 // half for cells, half for decoders
	patience int64 // pixels that are painted before an unused cell goes
	spare    int64 // bytes of cells up to which none goes for that reason
	decoded  atomic.Int64
	damage   atomic.Int64

	mu      sync.Mutex
	cells   map[cellKey]*cell
	recent  list.List // of the cells, the one used longest ago first
	bytes   int64     // of cells in memory
	painted int64     // pixels
	heap    scratch.Heap
	parked  []parked // the oldest first
	closed  bool
}

type cellKey struct {
	source string
	at     image.Point
}

type cell struct {
	key     cellKey
	place   *list.Element // nil once it has left the spill buffer
	left    int           // uses
	used    int64         // spill.painted at the last use
	readers int
	size    int64
	spills  bool

	ready chan struct{} // closed when the fields below are set
	bytes []byte        // nil if it spills
	at    int64         // in the scratch file
	err   error
}

func newSpill(b budget, width int, aligned bool) *spill {
	// Each goroutine reads its own rows, and may pause for a row of OUTPUT's chunks.
	patience := int64(runtime.GOMAXPROCS(0)+1) * max(512*int64(width), 4<<20)
	s := &spill{memory: b.memory / 2, patience: patience, cells: map[cellKey]*cell{}, heap: scratch.Heap{Make: b.scratch}}
	if aligned { // only cells at the sides of an area stay
		s.memory = b.memory / 8
	}
	return s
}

// take returns the rows of an area in a cell, for that many of the cell's uses. They are valid until done is
// called.
func (s *spill) take(from cellSource, whole, area image.Rectangle, uses int) (rows [][]byte, done func(), err error) {
	size := from.cells().pixelBytes
	stride := whole.Dx() * size
	area = area.Sub(whole.Min)
	c, fresh := s.reserve(from, whole, uses)
	var own []byte
	done = func() {
		recycleCell(own)
		s.release(c)
	}
	if !fresh {
		<-c.ready
	}
	if fresh {
		own = cellBuffer(int(c.size))
		err = from.decode(whole, slices.Collect(slices.Chunk(own, stride)))
		if err == nil && c.spills {
			err = s.spill(c, own)
		}
		rows = within(slices.Collect(slices.Chunk(own, stride)), area, size)
		c.err = err
		if !c.spills {
			c.bytes, own = own, nil
		}
		close(c.ready)
	} else if c.err != nil {
		err = c.err
	} else if c.spills {
		own = cellBuffer(area.Dy() * stride)
		_, err = s.heap.ReadAt(own, c.at+int64(area.Min.Y*stride))
		rows = within(slices.Collect(slices.Chunk(own, stride)), area.Sub(image.Pt(0, area.Min.Y)), size)
	} else {
		rows = within(slices.Collect(slices.Chunk(c.bytes, stride)), area, size)
	}
	if err != nil {
		done()
	}
	return rows, done, err
}

// has reports whether a cell is decoded, or being decoded.
func (s *spill) has(from cellSource, whole image.Rectangle) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cells[cellKey{from.cells().key, whole.Min}] != nil
}

// reserve returns a cell, which the caller must release. If it is fresh, the caller must decode it.
func (s *spill) reserve(from cellSource, whole image.Rectangle, uses int) (c *cell, fresh bool) {
	g := from.cells()
	key := cellKey{g.key, whole.Min}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.painted += int64(uses)
	for s.recent.Len() > 0 && (s.spare == 0 || s.bytes > s.spare) {
		oldest := s.recent.Front().Value.(*cell)
		if s.painted-oldest.used <= s.patience {
			break
		}
		s.remove(oldest)
	}
	c = s.cells[key]
	if fresh = c == nil; fresh {
		c = &cell{key: key, size: int64(whole.Dx() * whole.Dy() * g.pixelBytes), at: -1, ready: make(chan struct{})}
		if !g.anyArea {
			c.left = from.uses(whole)
		}
		c.spills = c.left > uses && s.bytes+c.size > s.memory/2 && s.heap.Make != nil
		if c.left > uses && (c.spills || s.bytes+c.size <= s.memory/2) {
			s.cells[key], c.place = c, s.recent.PushBack(c)
		}
		if !c.spills {
			s.bytes += c.size
		}
	}
	c.readers, c.left, c.used = c.readers+1, c.left-uses, s.painted
	if c.place != nil {
		s.recent.MoveToBack(c.place)
	}
	return c, fresh
}

func (s *spill) release(c *cell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.readers--
	if c.place == nil || c.left <= 0 || c.err != nil {
		s.remove(c)
	}
}

// remove takes a cell from the spill buffer, and frees it unless it is being read. s.mu must be held.
func (s *spill) remove(c *cell) {
	if c.place != nil {
		delete(s.cells, c.key)
		s.recent.Remove(c.place)
		c.place = nil
	}
	switch {
	case c.readers > 0:
	case !c.spills:
		s.bytes -= c.size
		recycleCell(c.bytes)
	case c.at >= 0:
		s.heap.Free(c.at, c.size)
	}
}

func (s *spill) spill(c *cell, b []byte) (err error) {
	s.mu.Lock()
	at, err := int64(0), fs.ErrClosed
	if !s.closed {
		at, err = s.heap.Alloc(c.size)
	}
	s.mu.Unlock()
	if err == nil {
		c.at = at
		_, err = s.heap.WriteAt(b, at)
	}
	return err
}

// cellBuffers has unused memory, by the logarithm of its size.
var cellBuffers [bits.UintSize]sync.Pool

// cellBuffer returns n bytes with any content.
func cellBuffer(n int) []byte {
	if b, ok := cellBuffers[bits.Len(uint(n))].Get().(*[]byte); ok && cap(*b) >= n {
		return (*b)[:n]
	}
	return make([]byte, n)
}

func recycleCell(b []byte) {
	if b != nil {
		cellBuffers[bits.Len(uint(cap(b)))].Put(&b)
	}
}

func (s *spill) close() {
	s.mu.Lock()
	all := s.parked
	s.parked, s.closed = nil, true
	s.heap.Close()
	s.mu.Unlock()
	for _, p := range all {
		p.close()
	}
}

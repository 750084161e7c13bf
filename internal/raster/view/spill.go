package view

import (
	"image"
	"runtime"
	"sync"

	"halorun/internal/lru"
	"halorun/internal/raster/source"
	"halorun/internal/scratch"
	"halorun/internal/spill"
)

// Spill keeps the decoded areas of planes (cells) until they are used up. Each pixel of a view that
// is computed (painted) from a cell is one use, and Cells.Uses gives their number in advance. Cells
// that do not fit into memory go through a scratch file. A Spill is safe for concurrent use.
//
// Some cells are never used up, because other ranks compute their last rows, or other images of a
// mosaic hide them. Such a cell is dropped when patience pixels have been painted since its last
// use. A dropped cell is decoded again if a reader needs it.
type Spill struct {
	memory   int64 // for cells
	patience int64 // pixels that are painted before an unused cell goes
	spare    int64 // bytes of cells up to which none goes for that reason

	mu      sync.Mutex
	cells   lru.List[cellKey, *cell]
	bytes   int64           // of cells in memory
	painted int64           // pixels
	space   spill.Allocator // for the scratch file
}

type cellKey struct {
	plane string
	at    image.Point
}

type cell struct {
	key     cellKey
	listed  bool  // in Spill.cells
	left    int   // uses
	used    int64 // Spill.painted at the last use
	readers int
	size    int64
	spills  bool

	ready  chan struct{} // closed when the fields below are set
	bytes  []byte        // nil if it spills
	inFile spill.Region
	err    error
}

// NewSpill returns the spill buffer for a view of a width.
func NewSpill(b source.Budget, width int) *Spill {
	// Each goroutine reads its own rows, and may pause for a row of OUTPUT's chunks.
	patience := int64(runtime.GOMAXPROCS(0)+1) * max(512*int64(width), 4<<20)
	return &Spill{memory: b.Memory, patience: patience, space: spill.Allocator{Create: scratch.ForAllocator(b.Scratch)}}
}

// take returns the pixels of an area in a cell, for that many of the cell's uses. They are valid until done is called.
func (g *Cells) take(area image.Rectangle, uses int) (_ source.Box, done func(), err error) {
	s, whole := g.Spill, g.around(area)
	c, fresh := s.reserve(g, whole, uses)
	var own []byte
	done = func() {
		source.Recycle(own)
		s.release(c)
	}
	if fresh {
		own = source.Borrow(int(c.size))
		c.err = g.decodeCell(c, whole, own)
		if !c.spills {
			c.bytes, own = own, nil
		}
		close(c.ready)
	}
	<-c.ready
	if err = c.err; err == nil && c.spills && !fresh {
		stride, top := whole.Dx()*g.PixelBytes, area.Min.Y-whole.Min.Y
		whole.Min.Y, whole.Max.Y = area.Min.Y, area.Max.Y
		own = source.Borrow(area.Dy() * stride)
		_, err = c.inFile.Read(int64(top*stride), len(own), &own)
	}
	if err != nil {
		done()
		return source.Box{}, nil, err
	}
	pixels := c.bytes
	if c.spills {
		pixels = own
	}
	return source.BoxIn(pixels, whole, g.PixelBytes).Part(area), done, nil
}

// decodeCell never panics, since other readers wait for the cell.
func (g *Cells) decodeCell(c *cell, area image.Rectangle, memory []byte) (err error) {
	defer source.Recover(&err)
	if err := g.Decode(source.BoxIn(memory, area, g.PixelBytes)); err != nil || !c.spills {
		return err
	}
	if c.inFile, err = g.Spill.space.InFile(c.size); err != nil {
		return err
	}
	return c.inFile.Write(0, memory)
}

// has reports whether a cell is decoded, or being decoded.
func (s *Spill) has(g *Cells, whole image.Rectangle) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.cells.Has(cellKey{g.Key, whole.Min})
}

// reserve returns a cell, which the caller must release. If it is fresh, the caller must decode it.
func (s *Spill) reserve(g *Cells, whole image.Rectangle, uses int) (c *cell, fresh bool) {
	key := cellKey{g.Key, whole.Min}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.painted += int64(uses)
	for s.cells.Len() > 0 && (s.spare == 0 || s.bytes > s.spare) {
		_, oldest := s.cells.Oldest()
		if s.painted-oldest.used <= s.patience {
			break
		}
		s.remove(oldest)
	}
	c, found := s.cells.Use(key)
	if !found {
		c = &cell{key: key, size: int64(whole.Dx() * whole.Dy() * g.PixelBytes), ready: make(chan struct{})}
		if !g.AnyArea {
			c.left = g.Uses(whole)
		}
		c.spills = c.left > uses && s.bytes+c.size > s.memory && s.space.Create != nil
		if c.left > uses && (c.spills || s.bytes+c.size <= s.memory) {
			s.cells.Add(key, c, 0)
			c.listed = true
		}
		if !c.spills {
			s.bytes += c.size
		}
	}
	c.readers, c.left, c.used = c.readers+1, c.left-uses, s.painted
	return c, !found
}

func (s *Spill) release(c *cell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.readers--
	if !c.listed || c.left <= 0 || c.err != nil {
		s.remove(c)
	}
}

// remove takes a cell from the spill buffer, and frees it unless it is being read. s.mu must be held.
func (s *Spill) remove(c *cell) {
	if c.listed {
		s.cells.Remove(c.key)
		c.listed = false
	}
	switch {
	case c.readers > 0:
	case !c.spills:
		s.bytes -= c.size
		source.Recycle(c.bytes)
	default:
		s.space.Free(c.inFile)
	}
}

// Close removes the scratch file.
func (s *Spill) Close() { s.space.Close() }

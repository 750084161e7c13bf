package cascade

import (
	"slices"
	"sync"

	"halorun/internal/codec/pyramid"
	"halorun/internal/scratch"
)

// Pyramid is what a Cascade makes of a plane, or of a volume.
type Pyramid struct {
	pyramid.Container
	Shape
	pyramid.Samples
	Filter pyramid.Filter
}

// rowBytes returns the size of the longest row in a chunk row of a level.
func (p Pyramid) rowBytes(level int) int {
	width := p.Levels[level].Width
	if p.Section > 0 {
		width = min(width, p.Section+2)
	}
	return width * p.PixelBytes()
}

// thickest returns the most planes of a chunk.
func (p Pyramid) thickest() int64 { return int64(p.Slab(0, 0).Len()) }

// sheetBytes returns the size of the largest chunk row before it is encoded.
func (p Pyramid) sheetBytes() int64 {
	return p.thickest() * int64(min(p.Chunk.Height+2+p.Overhang, p.Levels[0].Height)) * int64(p.rowBytes(0))
}

// The planes of a slab are too many to be kept whole. Beyond these limits a Thread uses scratch files for them.
const mostWaiting, mostForSlab = 32 << 20, 128 << 20

// ChunkRowBytes returns the memory that a Thread should have. With flat chunks, it then needs no scratch file.
func (p Pyramid) ChunkRowBytes() int64 {
	if p.thickest() == 1 {
		return p.sheetBytes()
	}
	waiting := (p.thickest() - 1) * int64(max(0, p.Levels[0].Height-p.Chunk.Height)) * int64(p.rowBytes(0))
	return min(p.sheetBytes()+min(waiting, mostWaiting), mostForSlab)
}

// ChunkBytes returns the size of the largest chunk before it is encoded.
func (p Pyramid) ChunkBytes() int64 {
	return p.sheetBytes() / int64(p.rowBytes(0)) * int64(min(p.Chunk.Width+2+p.Overhang, p.Levels[0].Width)*p.PixelBytes())
}

// ThreadBytes returns about how much memory a Thread takes besides its chunk row: chunks before, while and after they are
// encoded, pages on their way, and rows that are reduced or kept for the next chunk row.
func (p Pyramid) ThreadBytes() int64 {
	chunk := p.ChunkBytes()
	if p.Padded {
		chunk = max(chunk, int64(p.Chunk.Width)*int64(p.Chunk.Height)*int64(p.PixelBytes()))
	}
	encoding := 2*chunk + 2*chunk/int64(max(1, p.Inner))
	if p.Overhang > 0 { // the pieces share pixels
		encoding += int64(p.Pieces) * chunk
	}
	if p.Depths != nil {
		encoding += 3 * p.sheetBytes() / p.thickest() // rims
	}
	return min(windowBytes, p.ChunkRowBytes()) + encoding + min(4*pageBytes, p.ChunkRowBytes()) + int64(12+max(0, p.Overhang))*int64(p.rowBytes(0))
}

// Cascade is one process's part of the pyramids of all planes. It is safe for concurrent use.
type Cascade struct {
	*Planes
	Items
	create    scratch.Maker
	constants constants

	mu      sync.Mutex
	todo    Todo              // without the chunk rows that a Thread has begun
	made    []ChunkRow        // since the last call of Made
	fresh   []ChunkRow        // since the last call of Fresh
	later   map[ChunkRow]bool // reduced, but not encoded; nil unless ReduceFirst holds
	threads []*Thread
}

// New returns a Cascade with nothing to do. Items take at most budget bytes of memory.
func New(p *Planes, budget int64, create scratch.Maker) *Cascade {
	return &Cascade{Planes: p, create: create, spill: scratch.NewSpill(budget, create), all: make(map[Key]*item), unsaved: make(map[Key]*item)}
}

// Follow sets what is left to do for all processes together, and drops fragments that are not needed for it. No
// Thread may be at work.
func (c *Cascade) Follow(todo Todo) {
	c.todo, c.made, c.fresh = Todo{todo.of, slices.Clone(todo.tasks)}, nil, nil
	c.later = nil
	for _, l := range c.threads {
		l.next = -1
		l.abandon()
	}
	for _, k := range c.Keys() {
		if k.IsFragment() && !todo.Wants(k.ChunkRow) {
			c.Drop(k)
		}
	}
}

// Made returns the chunk rows of reduced levels that were made since it was last called.
func (c *Cascade) Made() (made []ChunkRow) {
	c.mu.Lock()
	defer c.mu.Unlock()
	made, c.made = c.made, nil
	return made
}

// Fresh returns the chunk rows that were encoded since it was last called.
func (c *Cascade) Fresh() (fresh []ChunkRow) {
	c.mu.Lock()
	defer c.mu.Unlock()
	fresh, c.fresh = c.fresh, nil
	return fresh
}

// ReduceFirst lets Make give only the fragments, for which other processes may wait. The function
// that it returns ends this, and has the chunk rows that Make must still encode. No Thread may be
// at work during either call.
func (c *Cascade) ReduceFirst() (end func() []ChunkRow) {
	c.later = make(map[ChunkRow]bool)
	return func() (all []ChunkRow) {
		for b := range c.later {
			*c.todo.task(b) = onlyEncode
			all = append(all, b)
		}
		c.later = nil
		return all
	}
}

// putOff reports whether a chunk row is to be encoded later.
func (c *Cascade) putOff(b ChunkRow) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.later != nil {
		c.later[b] = true
	}
	return c.later != nil
}

// claim returns what the caller must do for a chunk row: nothing if another has begun it, or if a fragment is
// missing here.
func (c *Cascade) claim(b ChunkRow) (t task) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.ContainsFunc(c.Of(b.Plane).Fragments(b), func(k Key) bool { return c.find(k) == nil }) {
		t, *c.todo.task(b) = *c.todo.task(b), nothing
	}
	return t
}

func (c *Cascade) wants(b ChunkRow) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.todo.Wants(b)
}

// Forgo drops the fragments of a chunk row that another process has made, unless a Thread has begun it, too.
func (c *Cascade) Forgo(b ChunkRow) {
	c.mu.Lock()
	wanted := c.todo.Wants(b)
	*c.todo.task(b) = nothing
	c.mu.Unlock()
	if wanted {
		c.release(b)
	}
}

func (c *Cascade) release(b ChunkRow) {
	for _, k := range c.Of(b.Plane).Fragments(b) {
		c.Drop(k)
	}
}

// Close removes the scratch files.
func (c *Cascade) Close() {
	c.spill.Close()
	for _, l := range c.threads {
		l.sheet.file.Close()
		l.waiting.file.Close()
	}
}

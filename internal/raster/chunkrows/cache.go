package chunkrows

import (
	"fmt"
	"runtime"
	"slices"
	"sort"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/internal/shared"
	"halorun/internal/spill"
	"halorun/kernels"
)

// Cache decodes chunk rows and keeps their rows. It is safe for concurrent use.
type Cache struct {
	src                Source
	rowBytes, slabRows int
	pieces             []Span // columns

	mu        sync.Mutex
	changed   sync.Cond
	chunkRows []chunkRow
	idle      []*worker
	free      [][]byte // memory of slabs
	blocks    [][]byte // from which all slabs are cut
	busy      int      // calls of unlocked that run
	closed    bool
	budget    int             // how many more slabs may be allocated
	space     spill.Allocator // for the scratch file
	ahead     bool            // only Ahead decodes
	urgent    int             // the row before which readers wait for Ahead
	awaited   *chunkRow       // by the latest call of Take
	windows   []*window
	spare     int64 // memory for windows
	err       error
}

type chunkRow struct {
	Span
	slabs        []slab
	wanted       int // sum of its slabs
	begun, ended int // numbers of pieces
	spilled      bool
	inFile       spill.Region // where piece follows piece
	stored       []Span       // the columns of each piece that the scratch file has
	batches      []*batch     // of the first pieces; nil for those that were begun without one
}

type slab struct {
	wanted int // rows still to be taken, by all readers
	bytes  []byte
}

// worker is the permission and the memory to decode a piece.
type worker struct {
	rows  [][]byte
	piece []byte
}

// New returns a Cache that uses about the given memory, and at least src.Least. A row can be taken as
// many times as it occurs in wanted. If create is nil, all chunk rows stay in memory.
func New(src Source, wanted []Span, memory int64, create scratch.Maker) *Cache {
	c := &Cache{src: src, rowBytes: src.rowBytes(), slabRows: src.slabRows(), chunkRows: src.chunkRows(wanted)}
	c.space.Create = scratch.ForAllocator(create)
	c.changed.L, c.pieces = &c.mu, cut(src.Columns, src.pieceWidth(), src.Left)
	if src.Prefetch != nil {
		c.spare, memory = memory/memoryShare, memory-memory/memoryShare
		if src.Columns.Hi-src.Columns.Lo <= src.pieceWidth() {
			c.pieces = []Span{src.Columns} // and so one request
		}
	}
	for range max(1, min(int64(runtime.GOMAXPROCS(0)), memory/2/src.Least())) {
		c.idle, memory = append(c.idle, new(worker)), memory-src.Least()
	}
	c.budget = int(max(1, memory/int64(c.slabRows*c.rowBytes)))
	for _, rows := range wanted {
		c.want(rows, 1)
	}
	return c
}

// locate returns the chunk row and the slab of the first of some rows, and where the rows leave that slab. The
// chunk row is nil if the row was never wanted.
func (c *Cache) locate(rows Span) (b *chunkRow, s *slab, end int) {
	i := sort.Search(len(c.chunkRows), func(i int) bool { return c.chunkRows[i].Hi > rows.Lo })
	if i == len(c.chunkRows) || c.chunkRows[i].Lo > rows.Lo {
		return nil, nil, rows.Hi
	}
	b = &c.chunkRows[i]
	k := (rows.Lo - b.Lo) / c.slabRows
	return b, &b.slabs[k], min(rows.Hi, b.Hi, b.Lo+(k+1)*c.slabRows)
}

// want changes how often rows are wanted. c.mu must be held, as for the other unexported methods.
func (c *Cache) want(rows Span, times int) {
	for rows.Lo < rows.Hi {
		b, s, end := c.locate(rows)
		n := times * (end - rows.Lo)
		b.wanted, s.wanted, rows.Lo = b.wanted+n, s.wanted+n, end
		c.release(b, s)
	}
}

func (c *Cache) decoded(b *chunkRow) bool { return b.ended == len(c.pieces) }

// release frees a slab and its chunk row if they are no longer wanted.
func (c *Cache) release(b *chunkRow, s *slab) {
	switch {
	case !c.decoded(b):
	case s.wanted == 0 && s.bytes != nil:
		c.free, s.bytes = append(c.free, s.bytes), nil
		c.changed.Broadcast()
	case b.wanted == 0 && b.spilled:
		c.space.Free(b.inFile)
		b.spilled = false
	}
}

// Only makes the Cache leave out what is not needed: chunks without needed pixels are neither requested nor decoded,
// and readers get only needed columns. These count from Source.Columns.Lo. Only must be called before any reader.
// nil changes nothing.
func (c *Cache) Only(needed kernels.Sparse) {
	if c.src.Any() && needed != nil {
		c.src.needs = needed
	}
}

// Take copies the rows from y on to dst, for another rank. That rank waits, so readers decode its
// chunk row before their own.
func (c *Cache) Take(y int, dst [][]byte) error {
	c.mu.Lock()
	c.awaited, _, _ = c.locate(Span{y, y + 1})
	c.mu.Unlock()
	if c.src.Prefetch == nil {
		return c.take(nil, y, dst)
	}

	// No reader's window may be near, and each chunk would then be a request.
	w := c.newWindow([]Span{{y, y + len(dst)}})
	if err := c.take(w, y, dst); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.windows = slices.DeleteFunc(c.windows, func(other *window) bool { return other == w })
	return nil
}

// canHelp reports whether a reader can decode a piece for Take. It does not wait for a store.
func (c *Cache) canHelp() bool {
	b := c.awaited
	if b == nil || b.begun == len(c.pieces) || len(c.idle) == 0 || c.ahead {
		return false
	}
	t := b.batch(b.begun)
	return c.src.Prefetch == nil || (t != nil && t.started && !t.prefetch.Late())
}

// take fills dst with the rows from y on, and advances the Reader's window w, which may be nil.
func (c *Cache) take(w *window, y int, dst [][]byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(dst) > 0 && c.err == nil {
		b, s, end := c.locate(Span{y, y + len(dst)})
		if w != nil && b != nil && (!c.decoded(b) || y == b.Lo) {
			c.advance(w, y)
			if c.err != nil {
				break
			}
		}
		switch {
		case b == nil || s.wanted < end-y:
			return fmt.Errorf("row %d was requested more often than planned", y)
		case c.canHelp():
			c.decodePiece(c.awaited)
		case c.decoded(b):
			c.unlocked(func() error { return c.copyRows(b, s, y-b.Lo, dst[:end-y]) })
			c.want(Span{y, end}, -1)
			y, dst = end, dst[end-y:]
		case c.takesWhole(b, y, dst):
			c.decodeInto(b, dst[:b.Hi-y])
			y, dst = b.Hi, dst[b.Hi-y:]
		case b.batch(b.begun) != nil && !b.batch(b.begun).started:
			c.changed.Wait()
		case !c.ahead && b.begun < len(c.pieces) && len(c.idle) > 0:
			c.decodePiece(b)
		case c.ahead && c.urgent < b.Hi:
			c.urgent = b.Hi
			c.changed.Broadcast()
		default:
			c.changed.Wait()
		}
	}
	return c.err
}

// Reader returns a function that copies the rows from y on to dst. wanted must be sorted. The
// caller reads from top to bottom, and the wanted rows that it skips count as taken.
func (c *Cache) Reader(wanted []Span) func(y int, dst [][]byte) error {
	next, take := 0, c.Ranger(wanted)
	return func(y int, dst [][]byte) error {
		c.mu.Lock()
		for ; len(wanted) > 0; wanted = wanted[1:] {
			c.want(Span{max(next, wanted[0].Lo), min(y, wanted[0].Hi)}, -1)
			if y < wanted[0].Hi {
				break
			}
		}
		c.mu.Unlock()
		next = y + len(dst)
		return take(y, dst)
	}
}

// Ranger returns a function that copies the rows from y on to dst. The caller reaches the sorted
// rows of wanted from top to bottom, but may go back. Skipped rows stay in the Cache, so the caller
// must take every wanted row.
func (c *Cache) Ranger(wanted []Span) func(y int, dst [][]byte) error {
	var w *window
	if c.src.Prefetch != nil && len(wanted) > 0 {
		w = c.newWindow(wanted)
	}
	return func(y int, dst [][]byte) error { return c.take(w, y, dst) }
}

// Ahead is for a source that can only be read from top to bottom. It must be called before Take. The
// function that it returns decodes all chunk rows in order, as far ahead of the readers as there is room.
func (c *Cache) Ahead() func() error {
	c.ahead = true
	return func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for i := range c.chunkRows {
			for b := &c.chunkRows[i]; c.err == nil && !c.decoded(b); {
				if c.fits(b) || b.Lo < c.urgent {
					c.decodePiece(b)
				} else {
					c.changed.Wait()
				}
			}
		}
		return c.err
	}
}

// Close removes the scratch file. Calls that run or follow return why, which must not be nil.
func (c *Cache) Close(why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fail(why)
	c.space.Close()
	c.closed = true
	c.passOn()
	for _, w := range c.windows {
		for _, t := range w.batches {
			t.prefetch.End()
		}
	}
}

// passOn leaves the memory of a closed Cache to the next Cache, once no goroutine uses it.
func (c *Cache) passOn() {
	if c.closed && c.busy == 0 {
		leftovers.put(slices.DeleteFunc(c.blocks, shared.Put))
		c.blocks = nil
	}
}

func (c *Cache) fail(err error) {
	if c.err == nil && err != nil {
		c.err = err
		c.changed.Broadcast()
	}
}

// unlocked lets other goroutines use the Cache while do runs.
func (c *Cache) unlocked(do func() error) {
	if c.closed { // its memory may belong to another Cache
		return
	}
	var err error
	c.busy++
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		c.busy--
		c.fail(err)
		c.passOn()
	}()
	err = do()
}

func (c *Cache) fits(b *chunkRow) bool { return len(b.slabs) <= len(c.free)+c.budget }

// place gives a chunk row memory, or room in the scratch file.
func (c *Cache) place(b *chunkRow) (err error) {
	if b.spilled = !c.fits(b) && c.space.Create != nil; b.spilled {
		c.trim()
		b.stored = c.src.narrowed(b.Span, c.pieces)
		b.inFile, err = c.space.InFile(c.src.ChunkRowBytes())
		return err
	}
	if n := len(b.slabs) - len(c.free); n > 0 {
		size := c.slabRows * c.rowBytes
		get := leftovers.get
		if c.src.Shared {
			get = shared.Get
		}
		block := get(n * size)
		c.blocks = append(c.blocks, block)
		c.free = append(c.free, rowbuf.In(block, n, size)...)
		c.budget -= n
	}
	rest := len(c.free) - len(b.slabs)
	for i := range b.slabs {
		b.slabs[i].bytes = c.free[rest+i]
	}
	c.free = c.free[:rest]
	return nil
}

// trim discards the slabs of the scratch file that all readers have taken. A chunk row may stay
// there for a long time, because another rank needs a few of its rows as a halo.
func (c *Cache) trim() {
	for i := range c.chunkRows {
		b := &c.chunkRows[i]
		if !b.spilled || !c.decoded(b) {
			continue
		}
		for first := 0; first < len(b.slabs); first++ {
			end := first
			for end < len(b.slabs) && b.slabs[end].wanted == 0 {
				end++
			}
			lo, hi := first*c.slabRows, min(end*c.slabRows, b.Hi-b.Lo)
			for k := 0; k < len(c.pieces) && lo < hi; k++ {
				at, n := c.inRow(b.stored[k])
				if n > 0 {
					b.inFile.Discard(int64(at)*int64(b.Hi-b.Lo)+int64(lo)*int64(n), int64(hi-lo)*int64(n))
				}
			}
			first = end
		}
	}
}

// decodePiece decodes the next piece of a chunk row. A worker must be idle.
func (c *Cache) decodePiece(b *chunkRow) {
	if b.begun == 0 {
		c.fail(c.place(b))
		if c.err != nil {
			return
		}
	}
	w, piece := c.idle[len(c.idle)-1], c.pieces[b.begun]
	if b.spilled {
		piece = b.stored[b.begun]
	}
	t := b.batch(b.begun)
	t.enter()
	c.idle, b.begun = c.idle[:len(c.idle)-1], b.begun+1
	c.unlocked(func() error { return c.decode(w, b, piece) })
	t.leave()
	c.idle, b.ended = append(c.idle, w), b.ended+1
	for i := range b.slabs {
		c.release(b, &b.slabs[i])
	}
	c.changed.Broadcast()
}

// takesWhole reports whether a reader is the only one of a chunk row, and has shared memory for all of it.
func (c *Cache) takesWhole(b *chunkRow, y int, dst [][]byte) bool {
	isPlain := c.src.Shared && c.src.Prefetch == nil && c.src.needs == nil && !c.ahead && len(c.pieces) == 1
	isAll := y == b.Lo && b.wanted == b.Hi-y && len(dst) >= b.wanted && len(dst[0]) == c.rowBytes
	return isPlain && isAll && b.begun == 0 && shared.Joined(dst) != nil
}

// decodeInto decodes a chunk row without keeping it.
func (c *Cache) decodeInto(b *chunkRow, dst [][]byte) {
	b.begun++
	c.unlocked(func() error { return c.src.Read(c.pieces[0].Lo, b.Lo, dst) })
	b.ended++
	c.want(b.Span, -1)
}

// inRow returns the first byte of a piece in a row, and the number of its bytes.
func (c *Cache) inRow(piece Span) (at, n int) {
	return (piece.Lo - c.src.Columns.Lo) * c.src.PixelBytes, (piece.Hi - piece.Lo) * c.src.PixelBytes
}

// decode runs unlocked.
func (c *Cache) decode(w *worker, b *chunkRow, piece Span) error {
	at, n := c.inRow(piece)
	height, decoded := b.Hi-b.Lo, false
	if b.spilled {
		w.piece = rowbuf.Resized(w.piece, height*n)
	}
	for area := range c.src.areas(b.Span, piece) {
		first, size := c.inRow(Span{area.Min.X, area.Max.X})
		w.rows, decoded = w.rows[:0], true
		for y := area.Min.Y - b.Lo; y < area.Max.Y-b.Lo; y++ {
			if b.spilled {
				w.rows = append(w.rows, w.piece[y*n+first-at:][:size])
			} else {
				w.rows = append(w.rows, b.slabs[y/c.slabRows].bytes[y%c.slabRows*c.rowBytes+first:][:size])
			}
		}
		if err := c.src.Read(area.Min.X, area.Min.Y, w.rows); err != nil {
			return err
		}
	}
	if !decoded || !b.spilled {
		return nil
	}
	err := b.inFile.Write(int64(at)*int64(height), w.piece)
	return err
}

// copyRows copies rows of one slab, from row y of its chunk row on. It runs unlocked.
func (c *Cache) copyRows(b *chunkRow, s *slab, y int, dst [][]byte) error {
	needed, size := c.src.needed(Span{b.Lo + y, b.Lo + y + len(dst)}), c.src.PixelBytes
	if !b.spilled {
		for i, row := range dst {
			from := s.bytes[(y%c.slabRows+i)*c.rowBytes:][:c.rowBytes]
			for _, run := range needed {
				copy(row[run.Lo*size:], from[run.Lo*size:run.Hi*size])
			}
		}
		return nil
	}
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	for _, piece := range b.stored {
		at, n := c.inRow(piece)
		if n == 0 || !slices.ContainsFunc(needed, func(run kernels.Rows) bool { return run.Lo*size < at+n && at < run.Hi*size }) {
			continue
		}
		from := dst[0][at : at+n]
		if len(dst) > 1 { // short rows are not worth a system call each
			*buffer = rowbuf.Resized(*buffer, len(dst)*n)
			from = *buffer
		}
		if _, err := b.inFile.File.ReadAt(from, b.inFile.At+int64(at)*int64(b.Hi-b.Lo)+int64(y)*int64(n)); err != nil {
			return err
		}
		for i := 0; len(dst) > 1 && i < len(dst); i++ {
			copy(dst[i][at:at+n], from[i*n:])
		}
	}
	return nil
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

package raster

import (
	"cmp"
	"context"
	"fmt"
	"image"
	"slices"
	"sync"

	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

const (
	// Beyond these limits, a group opens its planes again for each piece.
	mostOpenPlanes, mostOpenFiles = 1 << 14, 128
	mostCursorBytes               = 32 << 20 // of the decoders of all files that are read from top to bottom

	cachedPiece   = 256 << 10 // bytes; fits into the processor's cache
	reopenedPiece = 64 << 10  // bytes that are worth opening a plane
	// restartedWork is the memory for a piece whose planes must be decoded from their tops.
	restartedWork = 24 << 20
	fewPages      = 4
)

// planeGroup reads the same pieces of many planes, for a view that combines them. It is safe for concurrent use.
type planeGroup struct {
	source  planeSource
	options Options
	// stacks has the planes of the source for each plane of the view. Page i of the group is element i of all stacks,
	// which lie in one layer.
	stacks [][]int
	runs   []planeRun
	in     Info // of each plane

	access        chunks // without functions
	prefetches    bool
	keepsOpen     bool
	depth         int // most pages of a run
	width, height int // of a piece, which consists of whole chunks of the first plane

	mu     sync.Mutex
	damage Damage // the worst so far
}

// planeRun is the pages from first on that are read together, because they share their chunks.
type planeRun struct {
	first  int
	mu     sync.Mutex
	reader *runReader // nil unless it is kept open
}

// runReader reads a planeRun.
type runReader struct {
	*layerReader
	slots []int // where each plane of the layerReader lies among the results of the run
}

// newPlaneGroup checks that the planes of the stacks, which are of one series, have the same form.
func newPlaneGroup(source planeSource, stacks [][]int, o Options) (*planeGroup, error) {
	a, pages := source.arrangement(), stacks[0]
	g := &planeGroup{source: source, options: o, stacks: stacks}
	for page, plane := range pages {
		if page == 0 || a.Layer == nil || a.Layer[plane] != a.Layer[pages[page-1]] {
			g.runs = append(g.runs, planeRun{first: page})
		}
		g.depth = max(g.depth, page+1-g.runs[len(g.runs)-1].first)
	}
	if a.Alike {
		pages = pages[:1]
	}
	var cursors, widest int64
	var inFiles bool
	for i, plane := range pages {
		h, err := g.parse(plane)
		if err != nil {
			return nil, err
		}
		r := g.readerOf(h)
		if i == 0 {
			g.in, g.prefetches, inFiles = h.Info, r.prefetcher() != nil, h.file != nil
		}
		switch own := h.chunks; {
		case own != nil && !own.inOrder:
			g.access.work, g.access.keeps = max(g.access.work, own.work), max(g.access.keeps, own.keeps)
		case own != nil:
			cursors, widest = cursors+own.work, max(widest, own.work)
			g.access.inOrder = true
		case !r.Direct():
			memory := max(h.takes.memory, h.memory, reopenedPiece)
			cursors, widest = cursors+memory, max(widest, min(memory, max(h.takes.leastMemory, h.leastMemory)))
			g.access.inOrder = true
		}
		if i == 0 && h.chunks != nil {
			g.access.Grid = h.chunks.Grid
		}
		r.release()
		if err := g.checkForm(h.Info, plane); err != nil {
			return nil, err
		}
	}
	cursors *= int64(len(stacks[0]) / len(pages))
	g.keepsOpen = len(g.runs) <= mostOpenPlanes && (!inFiles || len(g.runs) <= mostOpenFiles && cursors <= mostCursorBytes)
	if !g.keepsOpen {
		cursors = widest
	}
	g.access.work += cursors
	if a.Layer != nil {
		r, err := g.open(0)
		if err != nil {
			return nil, err
		}
		g.access.Grid, g.access.work = r.Grid, r.work
		r.release()
	}
	return g, nil
}

func (g *planeGroup) checkForm(in Info, plane int) error {
	otherNodata := in.Nodata != "" && in.Nodata != g.in.Nodata && !g.options.anyNodata
	switch first := g.stacks[0][0]; {
	case g.options.Project == "" && (in.form() != g.in.form() || otherNodata):
		return fmt.Errorf("pages %d and %d cannot be bands of one image, since they differ in size, type or nodata; "+
			"choose one with option page=N, without option keep-all", min(first, plane)+1, max(first, plane)+1)
	case in.form() != g.in.form():
		return option.Errorf("project", ": page %d has %s, but page %d has %s", plane+1, in.form(), first+1, g.in.form())
	case otherNodata:
		return option.Errorf("project", ": pages %d and %d differ in their nodata; give the value with option nodata", first+1, plane+1)
	}
	return nil
}

// form describes what the planes of a group must have in common.
func (in Info) form() string {
	text := fmt.Sprintf("%d×%d×%d samples of %v (%d bits)", in.Width, in.Height, in.Channels, in.Type, in.Depth)
	for _, p := range in.With {
		text += fmt.Sprintf(", %s with %d of %v (nodata %q)", p.Name, p.Bytes()/p.Type.Bytes(), p.Type, p.Nodata)
	}
	return text
}

func (g *planeGroup) parse(plane int) (*header, error) {
	if ctx := g.options.file.Context; ctx != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	h, err := g.source.parse(plane, g.options, true)
	if err != nil {
		return nil, fmt.Errorf("page %d: %w", plane+1, err)
	}
	return h, nil
}

// readerOf returns a Reader of a plane as it is stored, which must be released instead of closed.
func (g *planeGroup) readerOf(h *header) *Reader {
	r := &Reader{file: g.options.file, info: h.Info, access: h.access, budget: g.options.budget(), close: h.close}
	if h.file != nil {
		r.file = h.file.in
	}
	return r
}

// pagesOf returns the first page of a run, and the one after its last.
func (g *planeGroup) pagesOf(run int) (lo, hi int) {
	if run+1 < len(g.runs) {
		return g.runs[run].first, g.runs[run+1].first
	}
	return g.runs[run].first, len(g.stacks[0])
}

func (g *planeGroup) open(run int) (*runReader, error) {
	lo, hi := g.pagesOf(run)
	if g.source.arrangement().Layer == nil {
		return g.openPlane(g.stacks[0][lo])
	}
	planeAt := func(slot int) int { return g.stacks[slot%len(g.stacks)][lo+slot/len(g.stacks)] }
	slots := make([]int, (hi-lo)*len(g.stacks))
	for i := range slots {
		slots[i] = i
	}
	slices.SortFunc(slots, func(a, b int) int { return planeAt(a) - planeAt(b) })
	planes := make([]int, len(slots))
	for i, slot := range slots {
		planes[i] = planeAt(slot)
	}
	l, err := g.source.(layerSource).layer(planes, g.options)
	return &runReader{l, slots}, err
}

func (g *planeGroup) openPlane(plane int) (*runReader, error) {
	h, err := g.parse(plane)
	if err != nil {
		return nil, err
	}
	r := g.readerOf(h)
	if err := g.checkForm(h.Info, plane); err != nil {
		r.release()
		return nil, err
	}
	read := func(x, y int, dst [][][]byte) error {
		err := r.readPart(x, y, dst[0])
		if h.damage != nil {
			g.mu.Lock()
			g.damage = max(g.damage, h.damage())
			g.mu.Unlock()
		}
		if h.file != nil {
			return inFile(h.name, unlessFailed(r.file, err))
		}
		return err
	}
	return &runReader{&layerReader{read: read, prefetch: r.prefetcher(), close: r.release}, []int{0}}, nil
}

// borrow returns the reader of a run, and the function to call after its use.
func (g *planeGroup) borrow(run int) (r *runReader, done func(), err error) {
	if !g.keepsOpen {
		if r, err = g.open(run); err != nil {
			return nil, nil, err
		}
		return r, r.release, nil
	}
	own := &g.runs[run]
	own.mu.Lock()
	defer own.mu.Unlock()
	if own.reader == nil {
		if r, err = g.open(run); err != nil {
			return nil, nil, err
		}
		own.reader = r
	}
	return own.reader, func() {}, nil
}

// attach makes the group the source of a header's samples. b is the result of chunks, with a function to read.
func (g *planeGroup) attach(h *header, b *chunks) {
	h.damage = func() Damage {
		g.mu.Lock()
		defer g.mu.Unlock()
		return g.damage
	}
	h.onClose(func() {
		for i := range g.runs {
			g.runs[i].mu.Lock()
			if r := g.runs[i].reader; r != nil {
				r.release()
			}
			g.runs[i].reader = nil
			g.runs[i].mu.Unlock()
		}
	})
	h.access, h.need, h.decoded, h.name = access{}, need{}, nil, ""
	h.setChunks(b)
}

// chunks chooses pieces of at most the given pixels in each plane, unless chunks are larger. The caller needs work bytes
// for each pixel of a piece.
func (g *planeGroup) chunks(pixels, work int) *chunks {
	b, size := g.access, g.in.PixelBytes()*len(g.stacks)
	work = work*len(g.stacks) + size*g.depth
	pixels = min(pixels/len(g.stacks), cachedPiece/size)
	across, down := cmp.Or(b.Width, 1), cmp.Or(b.Height, 1)
	restarts := !g.keepsOpen && b.inOrder
	switch {
	case restarts:
		pixels = restartedWork / work
	case !g.keepsOpen:
		pixels = max(pixels, reopenedPiece/size)
	}
	if b.inOrder && !b.Any() {
		across = g.in.Width
	}
	g.width = min(g.in.Width, max(1, pixels/down/across)*across)
	g.height = min(g.in.Height, max(1, pixels/g.width/down)*down)
	if restarts {
		b.Grid = chunkrows.Grid{Width: g.width, Height: g.height}
	}
	b.work += int64(g.width) * int64(g.height) * int64(work)
	if g.prefetches {
		b.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
			// More pages would not fit into a window, and eachPiece requests them piece by piece.
			for run := 0; run < len(g.runs) && g.keepsOpen && (len(g.runs) <= fewPages || b.inOrder); run++ {
				g.prefetch(run, area, v)
			}
		}
	}
	return &b
}

// stored implements chunks.stored for a view that combines the same pixel of all planes.
func (g *planeGroup) stored() (all []image.Rectangle, known bool) {
	for _, plane := range slices.Concat(g.stacks...) {
		h, err := g.parse(plane)
		if err != nil { // reading reports it
			return nil, false
		}
		areas, known := h.chunks.storedAreas()
		h.release()
		if !known {
			return nil, false
		}
		all = append(all, areas...)
	}
	return all, true
}

// prefetch adds the bytes of an area of a run. Reading reports any errors.
func (g *planeGroup) prefetch(run int, area image.Rectangle, v *storage.Prefetch) {
	add := func(v *storage.Prefetch) {
		defer func() { _ = recover() }() // as in Reader.readPart
		r, done, err := g.borrow(run)
		if err != nil {
			return
		}
		v.AtEnd(done)
		if r.prefetch != nil {
			r.prefetch(area, v)
		}
	}
	own := &g.runs[run]
	own.mu.Lock()
	isOpen := own.reader != nil
	own.mu.Unlock()
	if isOpen || g.access.inOrder {
		add(v)
		return
	}
	lo, hi := g.pagesOf(run)
	v.Later(max(reopenedPiece, int64(area.Dx()*area.Dy()*g.in.PixelBytes()*(hi-lo)*len(g.stacks))), add)
}

// pageReader returns a piece of all planes of a page, one after the other. Pages must be read in their order, and
// each result is valid until the next call.
type pageReader func(page int) ([]byte, error)

// eachPiece calls do for the pieces of an area. buffer is memory for the results of read.
func (g *planeGroup) eachPiece(area image.Rectangle, buffer *[]byte, do func(piece image.Rectangle, read pageReader) error) error {
	ahead := runsAhead{group: g}
	for y := area.Min.Y - area.Min.Y%g.height; y < area.Max.Y; y += g.height {
		for x := area.Min.X - area.Min.X%g.width; x < area.Max.X; x += g.width {
			ahead.pieces = append(ahead.pieces, image.Rect(x, y, x+g.width, y+g.height).Intersect(area))
		}
	}
	defer ahead.end()
	for n, piece := range ahead.pieces {
		rowBytes, run := piece.Dx()*g.in.PixelBytes(), -1
		pageBytes := len(g.stacks) * piece.Dy() * rowBytes
		*buffer = rowbuf.Resized(*buffer, g.depth*pageBytes)
		rows := slices.Collect(slices.Chunk(*buffer, rowBytes))
		planes := slices.Collect(slices.Chunk(rows, piece.Dy()))
		err := do(piece, func(page int) ([]byte, error) {
			if run+1 < len(g.runs) && page == g.runs[run+1].first {
				run++
				ahead.reach(n*len(g.runs) + run)
				if err := g.readRun(run, piece.Min, planes); err != nil {
					return nil, err
				}
			}
			return (*buffer)[(page-g.runs[run].first)*pageBytes:][:pageBytes], nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *planeGroup) readRun(run int, at image.Point, planes [][][]byte) error {
	if ctx := g.options.file.Context; ctx != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r, done, err := g.borrow(run)
	if err != nil {
		return err
	}
	defer done()
	dst := make([][][]byte, len(r.slots))
	for i, slot := range r.slots {
		dst[i] = planes[slot]
	}
	return r.read(at.X, at.Y, dst)
}

// runsAhead requests the pieces of all runs before they are read. A step is one piece of one run.
type runsAhead struct {
	group       *planeGroup
	pieces      []image.Rectangle
	now, next   storage.Prefetch
	border, far int // the first step of next, and the step after its last
}

// reach is called before a step.
func (a *runsAhead) reach(step int) {
	if !a.group.prefetches || a.group.access.inOrder {
		return
	}
	runs := len(a.group.runs)
	for steps := runs * len(a.pieces); step >= a.border && a.border < steps; {
		a.now.End()
		a.now, a.next, a.border = a.next, storage.Prefetch{}, a.far
		for ; a.far < steps && a.next.Bytes() < chunkrows.WindowBytes/2; a.far++ {
			a.group.prefetch(a.far%runs, a.pieces[a.far/runs], &a.next)
		}
		a.next.Start()
		a.now.Settle()
	}
}

func (a *runsAhead) end() {
	a.next.Settle() // so that no plane is opened after the group is closed
	a.now.End()
	a.next.End()
}

package view

import (
	"cmp"
	"fmt"
	"image"
	"slices"
	"sort"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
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

// group reads the same area of many planes, for a view that combines them: a projection, or
// channels as bands. That view embeds the group, calls survey and divide, and implements Read with
// eachPiece.
//
// A stack is the planes that are combined into one plane of the view. Page i is element i of every
// stack; it is not a page of a file. A layer is the planes that are stored in the same chunks, as
// in a Zarr whose chunks extend along z. A run is the successive pages that lie in one layer, and
// is read with one call. Without layers there is one stack, and each page is a run. A piece is the
// area that is read from all pages before the group moves on.
type group struct {
	source.View // of the first plane, which only gives the header
	planes      source.Planes
	request     source.Request
	// stacks has a stack for each plane of the view. The planes of a page lie in one layer.
	stacks [][]int
	// check returns an error unless a plane can be combined with the first one.
	check func(first, other *source.Info, plane int) error

	// areas is Arrangement.Areas if a piece needs only the pages that touch it, and otherwise nil.
	areas []image.Rectangle

	runs      []int        // the first page of each run, whose pages are read together because they share their chunks
	readers   *recent      // a runReader for each run
	in        *source.Info // of each plane
	keepsOpen bool
	depth     int            // most pages of a run
	pieces    chunkrows.Grid // each consists of whole chunks of the first plane
	counter   source.Counter
}

// runReader reads a run.
type runReader struct {
	source.Source
	slots []int // where each plane of the Source lies among the results of the run
}

// survey finds the runs, checks their planes, which are of one series, and adds up what they cost.
func (g *group) survey() error {
	a, pages := g.planes.Arranged(), g.stacks[0]
	g.request.Bare, g.Cost = true, source.Chunks{}
	for page, plane := range pages {
		if page == 0 || a.Layer == nil || a.Layer[plane] != a.Layer[pages[page-1]] {
			g.runs = append(g.runs, page)
		}
		g.depth = max(g.depth, page+1-g.runs[len(g.runs)-1])
	}
	if a.Alike || g.areas != nil {
		pages = pages[:1]
	}
	// A cursor is the decoder of a plane that can only be read from top to bottom. These are the
	// bytes of all cursors, and the least bytes with which the largest one works.
	var cursors, widest int64
	for _, plane := range pages {
		s, err := g.openPlane(plane)
		if err != nil {
			return err
		}
		s.Close()
		own := s.Chunks()
		if g.in == nil {
			g.in = &s.Describe().Info
			g.Cost.Grid, g.Cost.Prefetches = own.Grid, own.Prefetches
		}
		g.Cost.Widest = max(g.Cost.Widest, own.Widest)
		if own.Width > g.Cost.Width {
			g.Cost.Widest = max(g.Cost.Widest, own.Width)
		}
		if !own.FromTop {
			g.Cost.Work, g.Cost.Keeps = max(g.Cost.Work, own.Work), max(g.Cost.Keeps, own.Keeps)
			continue
		}
		cursor := cursorMemory(own)
		cursors, widest = cursors+cursor.Full, max(widest, cursor.Least)
		g.Cost.FromTop = true
	}
	cursors *= int64(len(g.stacks[0]) / len(pages))
	fewFiles := g.Header.File.Listed == "" || len(g.runs) <= mostOpenFiles && cursors <= mostCursorBytes
	g.keepsOpen = len(g.runs) <= mostOpenPlanes && fewFiles
	g.readers = newRecent(len(g.runs), g.open)
	if !g.keepsOpen {
		cursors, g.readers.keep = widest, 0
	}
	if g.areas != nil {
		g.readers.keep = mostOpenFiles
	}
	g.Cost.Work += cursors
	if a.Layer == nil {
		return nil
	}
	r, err := g.open(0)
	if err == nil {
		g.Cost.Grid, g.Cost.Work = r.Chunks().Grid, r.Chunks().Work
		r.Close()
	}
	return err
}

// cursorMemory returns what a plane that is read from its top takes while it is open.
func cursorMemory(c source.Chunks) source.Need {
	if !c.WholeRows {
		return source.Need{Full: c.Work, Least: c.Work}
	}
	full := max(c.Memory.Full, reopenedPiece)
	return source.Need{Full: full, Least: min(full, c.Memory.Least)}
}

// pagesOf returns the first page of a run, and the one after its last.
func (g *group) pagesOf(run int) (lo, hi int) {
	if run+1 < len(g.runs) {
		return g.runs[run], g.runs[run+1]
	}
	return g.runs[run], len(g.stacks[0])
}

// open returns the runReader of a run.
func (g *group) open(run int) (source.Source, error) {
	lo, hi := g.pagesOf(run)
	if g.planes.Arranged().Layer == nil {
		s, err := g.openPlane(g.stacks[0][lo])
		return &runReader{s, []int{0}}, err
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
	l, err := g.planes.(source.Layers).OpenLayer(planes, g.request)
	return &runReader{l, slots}, err
}

func (g *group) openPlane(plane int) (source.Source, error) {
	if err := g.Header.File.Cancelled(); err != nil {
		return nil, err
	}
	s, err := g.planes.Open(plane, g.request)
	if err != nil {
		return nil, fmt.Errorf("page %d: %w", plane+1, err)
	}
	own := &s.Describe().Info
	if err := g.check(cmp.Or(g.in, own), own, plane); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Tally counts the pixels of the view.
func (g *group) Tally() source.Tally { return g.counter.Tally() }

func (g *group) Close() {
	g.Source.Close()
	if g.readers != nil {
		g.readers.close()
	}
}

// divide chooses pieces of at most the given pixels in each plane, unless chunks are larger. The caller needs work bytes
// for each pixel of a piece.
func (g *group) divide(pixels, work int) {
	b, size := &g.Cost, g.in.PixelBytes()*len(g.stacks)
	work = work*len(g.stacks) + size*g.depth
	pixels = min(pixels/len(g.stacks), cachedPiece/size)
	across, down := cmp.Or(b.Width, 1), cmp.Or(b.Height, 1)
	restarts := !g.keepsOpen && b.FromTop
	switch {
	case restarts:
		pixels = restartedWork / work
	case !g.keepsOpen:
		pixels = max(pixels, reopenedPiece/size)
	}
	if b.FromTop && !b.Any() {
		across = g.in.Width
	}
	g.pieces.Width = min(g.in.Width, max(1, pixels/down/across)*across)
	g.pieces.Height = min(g.in.Height, max(1, pixels/g.pieces.Width/down)*down)
	if restarts {
		b.Grid = g.pieces
	}
	b.Work += int64(g.pieces.Width) * int64(g.pieces.Height) * int64(work)
}

// Prefetch requests an area only if it needs few pages, or if the planes stay open and are read
// from top to bottom. The bytes of many pages would exceed chunkrows.WindowBytes, so eachPiece
// requests those while it reads.
func (g *group) Prefetch(area image.Rectangle, v *storage.Prefetch) {
	few := len(g.runs) <= fewPages || len(g.pagesAt(area)) <= fewPages
	for run := 0; run < len(g.runs) && (few || g.keepsOpen && g.Cost.FromTop); run++ {
		g.prefetch(run, area, v)
	}
}

// pagesAt returns the pages that an area needs.
func (g *group) pagesAt(area image.Rectangle) (pages []int) {
	for page := range g.stacks[0] {
		if g.touches(page, area) {
			pages = append(pages, page)
		}
	}
	return pages
}

// occupied implements Chunks.Occupied for a view that combines the same pixel of all planes.
func (g *group) occupied() (all []image.Rectangle, known bool) {
	for _, plane := range slices.Concat(g.stacks...) {
		s, err := g.openPlane(plane)
		if err != nil { // reading reports it
			return nil, false
		}
		areas, known := s.Chunks().OccupiedAreas()
		s.Close()
		if !known {
			return nil, false
		}
		all = append(all, areas...)
	}
	return all, true
}

// prefetch adds the bytes of an area of a run. Reading reports any errors.
func (g *group) prefetch(run int, area image.Rectangle, v *storage.Prefetch) {
	if !g.touches(run, area) {
		return
	}
	add := func(v *storage.Prefetch) {
		defer source.Recover(new(error))
		r, done, err := g.readers.borrow(run)
		if err != nil {
			return
		}
		v.AtEnd(done)
		if r.Chunks().Prefetches {
			r.Prefetch(area, v)
		}
	}
	if g.readers.has(run) || g.Cost.FromTop {
		add(v)
		return
	}
	lo, hi := g.pagesOf(run)
	v.Later(max(reopenedPiece, int64(area.Dx()*area.Dy()*g.in.PixelBytes()*(hi-lo)*len(g.stacks))), add)
}

// touches reports whether an area needs a page. A group with areas has no layers, so its pages are its runs.
func (g *group) touches(page int, area image.Rectangle) bool {
	return g.areas == nil || g.areas[g.stacks[0][page]].Overlaps(area)
}

// pageReader returns a piece of all planes of a page, one after the other. Pages may be left out, but must be read in
// their order. Each result is valid until the next call.
type pageReader func(page int) ([]byte, error)

// eachPiece fills a box piece by piece. buffer is memory for the results of read.
func (g *group) eachPiece(b source.Box, buffer *[]byte, fill func(piece source.Box, read pageReader) error) error {
	g.counter.Count(b)
	ahead := runsAhead{group: g, pieces: slices.Collect(g.pieces.Parts(b.Rectangle))}
	defer ahead.end()
	n := -1
	return b.Assemble(g.pieces, func(piece source.Box) error {
		n++
		rowBytes, run := piece.Dx()*g.in.PixelBytes(), -1
		pageBytes := len(g.stacks) * piece.Dy() * rowBytes
		*buffer = rowbuf.Resized(*buffer, g.depth*pageBytes)
		rows := slices.Collect(slices.Chunk(*buffer, rowBytes))
		planes := slices.Collect(slices.Chunk(rows, piece.Dy()))
		return fill(piece, func(page int) ([]byte, error) {
			if run+1 < len(g.runs) && page >= g.runs[run+1] {
				run = sort.SearchInts(g.runs, page+1) - 1
				ahead.reach(n*len(g.runs) + run)
				if err := g.readRun(run, piece.Min, planes); err != nil {
					return nil, err
				}
			}
			return (*buffer)[(page-g.runs[run])*pageBytes:][:pageBytes], nil
		})
	})
}

func (g *group) readRun(run int, at image.Point, planes [][][]byte) error {
	if err := g.Header.File.Cancelled(); err != nil {
		return err
	}
	r, done, err := g.readers.borrow(run)
	if err != nil {
		return err
	}
	defer done()
	slots := r.(*runReader).slots
	dst := make([][][]byte, len(slots))
	for i, slot := range slots {
		dst[i] = planes[slot]
	}
	err = r.Read(source.BoxAt(at.X, at.Y, g.in.PixelBytes(), dst...))
	g.counter.Add(source.Tally{Damage: r.Tally().Damage})
	return err
}

// runsAhead requests the pieces of all runs before they are read. A step is one piece of one run.
type runsAhead struct {
	group       *group
	pieces      []image.Rectangle
	now, next   storage.Prefetch
	border, far int // the first step of next, and the step after its last
}

// reach is called before a step is read. It keeps two batches of steps requested: now, which
// contains the step, and next.
func (a *runsAhead) reach(step int) {
	if !a.group.Cost.Prefetches || a.group.Cost.FromTop {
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
